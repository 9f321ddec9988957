package kafka

import (
	"io"
	"sync/atomic"
	"testing"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

//lockstep:race
func TestLacksController(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		closes int32 // connections, before the first response
		code   int16
		lacks  bool
	}{
		"a controller responds":             {},
		"a controller denies the request":   {code: kerr.ClusterAuthorizationFailed.Code},
		"the broker reaches none":           {code: kerr.RequestTimedOut.Code, lacks: true},
		"one connection is lost first":      {closes: 1, code: kerr.RequestTimedOut.Code, lacks: true},
		"a service closes every connection": {closes: 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fake := newFake(t, kfake.NumBrokers(1))
			offered, err := (&kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}).RequestWith(testContext(t), dialFake(t, fake, Options{}).Admin())
			if err != nil {
				t.Fatal(err)
			}
			offered.ApiKeys = append(offered.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.DescribeQuorum.Int16()})
			fake.ControlKey(kmsg.ApiVersions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
				resp.ApiKeys = offered.ApiKeys
				return resp, nil, true
			})
			var requests atomic.Int32
			fake.ControlKey(kmsg.DescribeQuorum.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				fake.KeepControl()
				if requests.Add(1) <= c.closes {
					return nil, io.EOF, true
				}
				resp := req.ResponseKind().(*kmsg.DescribeQuorumResponse)
				resp.ErrorCode = c.code
				return resp, nil, true
			})
			cluster := dialFake(t, fake, Options{})
			if got := cluster.LacksController(testContext(t), []int32{0}); got != c.lacks || requests.Load() == 0 {
				t.Errorf("LacksController = %t after %d requests, want %t", got, requests.Load(), c.lacks)
			}
			if c.code == kerr.ClusterAuthorizationFailed.Code && (cluster.LacksController(testContext(t), []int32{0}) || requests.Load() != 1) {
				t.Errorf("the second check finds no controller, or repeats the denied request (%d in all)", requests.Load())
			}
		})
	}
}

// A broker forwards an empty CreateTopics too, so a user without DESCRIBE on the cluster notices a missing controller.
func TestLacksController_WithoutDescribe(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, version := range []string{kafkatest.Kafka4, kafkatest.Kafka3} {
		t.Run(version, func(t *testing.T) {
			brokers := kafkatest.Start(t, kafkatest.Options{Version: version, Nodes: 2, OneController: true, Authorizer: true,
				Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{"app": "app"}}})
			c := dialConfig(t, config.Cluster{Name: "guarded", Brokers: brokers.Brokers(), SASL: &config.SASL{Mechanism: "plain", Username: "app", Password: config.NewSecret("app")}}, Options{})
			if c.MayDescribeCluster(t.Context()) || c.LacksController(t.Context(), []int32{2}) {
				t.Error("the user may describe the cluster, or a running controller is missed")
			}
			if brokers.Kill(t, 1); !c.LacksController(t.Context(), []int32{2}) {
				t.Error("a dead controller is not missed")
			}
		})
	}
}

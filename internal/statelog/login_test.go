package statelog

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/config"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
)

// The brokers get a new password before Lockstep does, and close their connections meanwhile.
//
//lockstep:race
func TestFollow_OutlivesRejectedLogins(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		fake := kafkatest.NewFake(t, kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "lockstep", "secret"))
		login := &config.SASL{Mechanism: "plain", Username: "lockstep", Password: config.NewSecret("secret")}
		c, err := kafka.Dial(config.Cluster{Name: "backup", Brokers: fake.Brokers(), SASL: login}, kafka.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		l := New(c, "dr", Options{})
		t.Cleanup(l.Close)
		if err := l.Ensure(testContext(t)); err != nil {
			t.Fatal(err)
		}
		f := follow(t, l)
		barrier(t, l)

		var renewed atomic.Bool
		fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			switch resp := req.ResponseKind().(type) {
			case *kmsg.SASLAuthenticateResponse:
				resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
				return resp, nil, !renewed.Load()
			case *kmsg.FetchResponse, *kmsg.MetadataResponse:
				return nil, errors.New("the connection is closed"), !renewed.Load()
			}
			return nil, nil, false
		})
		select {
		case err := <-f.err:
			t.Fatalf("Follow ended: %v", err)
		case <-time.After(20 * time.Second):
		}
		renewed.Store(true)
		put(t, l, Entry{Key: "a", Value: []byte("v")})
		barrier(t, l)
		equal(t, "keys", f.keys(0), []string{"a"})
	})
}

package kafkatest

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// markKey is a setting of all brokers that does nothing as long as its value is huge.
const markKey = "max.connections"

// AwaitApplied returns when every running broker has applied all acknowledged changes of topics, configs, ACLs, quotas and
// users. The controller acknowledges a change once it is in the metadata log, which brokers read a little later.
// A *Fake has nothing to wait for.
func AwaitApplied(t testing.TB, target Target) {
	t.Helper()
	c, ok := target.(*Cluster)
	if !ok {
		return
	}
	unlock, err := lockFile(filepath.Join(c.dir, "marks.lock")) // other processes may use the cluster too
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	// A broker shows a piece of the log before it acts on it, but is done with it before it shows the next one: so two marks.
	for range 2 {
		mark := strconv.Itoa(math.MaxInt32 - rand.IntN(1<<30))
		for _, step := range []func(context.Context, string) error{c.putMark, c.allShowMark} {
			Eventually(t, 30*time.Second, func() (bool, string) {
				err := step(t.Context(), mark)
				return err == nil, fmt.Sprint(err)
			})
		}
	}
}

func (c *Cluster) putMark(ctx context.Context, mark string) error {
	rs, err := c.Kadm().AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: markKey, Value: &mark}})
	if err != nil {
		return err
	}
	return rs[0].Err
}

func (c *Cluster) allShowMark(ctx context.Context, mark string) error {
	for _, n := range c.nodes {
		if n.away.Load() {
			continue
		}
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ConfigNames: []string{markKey}}}
		resp, err := req.RequestWith(ctx, Broker(c, n.id))
		if err != nil {
			return fmt.Errorf("node %d: %w", n.id, err)
		}
		if got := resp.Resources[0].Configs; len(got) != 1 || got[0].Value == nil || *got[0].Value != mark {
			return fmt.Errorf("node %d does not show %s=%s", n.id, markKey, mark)
		}
	}
	return nil
}

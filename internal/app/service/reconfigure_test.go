package service_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/test/kafkatest"
)

func TestReload_LinksFollowTheFile(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, servicetest.LinkLine("steady", "orders")+servicetest.LinkLine("moves", "x"))
		for _, topic := range []string{"orders", "x", "y"} {
			kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: topic, Partitions: 1})
			kafkatest.Produce(t, p.Src, topic, 0, kafkatest.Records(20, 1))
		}
		p.Await("steady:orders/0 copying", "moves:x/0 copying")
		was := p.Lane("steady", "orders")

		p.Reload(servicetest.LinkLine("steady", "orders") + servicetest.LinkLine("moves", "y"))
		p.Await("steady:orders/0 copying", "moves:x/0 closed", "moves:y/0 copying")
		x := p.Lane("moves", "x")
		p.Reload(servicetest.LinkLine("moves", "x,y") + servicetest.LinkLine("steady", "orders"))
		p.Await("steady:orders/0 copying", "moves:x/0 copying", "moves:y/0 copying")
		if again := p.Lane("moves", "x"); again.Term != x.Term || again.Opening != x.Opening+1 {
			t.Errorf("a topic that came back is in opening %d of term %d, was in %d of %d", again.Opening, again.Term, x.Opening, x.Term)
		}

		before := p.Lane("moves", "x")
		p.Reload(strings.Replace(servicetest.LinkLine("moves", "x,y"), "source", "isolation: read_uncommitted, source", 1) + servicetest.LinkLine("steady", "orders"))
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			l, err := p.Client.Lane(t.Context(), "moves", "x", 0)
			return err == nil && l.State == "copying" && l.Opening > before.Opening, fmt.Sprintf("%+v, %v", l, err)
		})
		if n := p.Claims("moves"); n != 1 {
			t.Errorf("a link that was only started again was claimed %d times", n)
		}
		p.Await("steady:orders/0 copying", "moves:x/0 copying", "moves:y/0 copying")

		p.Reload(servicetest.LinkLine("steady", "orders"))
		p.Await("steady:orders/0 copying")
		p.Reload(servicetest.LinkLine("steady", "orders") + "nonsense: 1\n")
		kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
			st, err := p.Client.Status(t.Context())
			return err == nil && st.Config.Failed != nil, fmt.Sprintf("%+v, %v", st.Config, err)
		})
		p.Reload(servicetest.LinkLine("steady", "orders") + servicetest.LinkLine("moves", "x"))
		p.Await("steady:orders/0 copying", "moves:x/0 copying")
		if n := p.Claims("moves"); n != 2 {
			t.Errorf("a link that was given up and came back was claimed %d times", n)
		}
		if again := p.Lane("moves", "x"); again.Term != x.Term {
			t.Errorf("a link that came back is in term %d, was in %d", again.Term, x.Term)
		}
		if now := p.Lane("steady", "orders"); now.Opening != was.Opening || now.Term != was.Term {
			t.Errorf("a lane that no change concerns was opened again: %d of term %d, was %d of %d", now.Opening, now.Term, was.Opening, was.Term)
		}
		for _, topic := range []string{"orders", "x", "y"} {
			kafkatest.MustEqual(t, p.Src, p.Dst, []kafkatest.Pair{{Src: topic, Dst: topic}})
			if src, dst := kafkatest.End(t, p.Src, topic, 0), kafkatest.End(t, p.Dst, topic, 0); src != dst {
				t.Errorf("the target of %s ends at %d, the source at %d: markers were written", topic, dst, src)
			}
		}
	})
}

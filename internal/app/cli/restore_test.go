package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

var compactedOrders = kafkatest.TopicOptions{Name: "orders", Configs: map[string]string{"cleanup.policy": "compact"}}

// recreateOrders deletes the source topic, and has a tool create it again.
func recreateOrders(t *testing.T, p *servicetest.Node) {
	t.Helper()
	if _, err := kadm.NewClient(p.Src.Admin()).DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	kafkatest.Declare(t, p.Src, compactedOrders)
}

// lostOrders returns a node whose source topic was copied and then recreated, and the values that it had.
func lostOrders(t *testing.T) (*servicetest.Node, []string) {
	t.Helper()
	p := servicetest.Start(t, servicetest.LinkLine("dr", "orders"))
	kafkatest.Declare(t, p.Src, compactedOrders)
	rs, names := numbered("old", 20)
	kafkatest.Produce(t, p.Src, "orders", 0, rs)
	p.Await("dr:orders/0 copying")
	recreateOrders(t, p)
	p.Await("dr:orders/0 stopped")
	return p, names
}

//lockstep:race
func TestRestore_IntoARecreatedCompactedTopic(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p, want := lostOrders(t)
		newer, _ := numbered("old", 1)
		kafkatest.Produce(t, p.Src, "orders", 0, newer)
		if out := lockstep(t).For(p).Want(ui.ExitOK, "failback", "plan", "dr", "--topics", "orders").Text(); !strings.Contains(out, "UNSAFE: topic orders is compacted") {
			t.Errorf("with a new record:\n%s", out)
		}
		recreateOrders(t, p)
		t.Log(lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--topics", "orders", "--yes").Text())
		holds(t, p.Src, "orders", want...)
	})
}

// A tool reverts the configs that a restore has set, and retention deletes records before their offsets are mapped.
//
//lockstep:race
func TestRestore_MirrorLosesRecordsMeanwhile(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p, want := lostOrders(t)
		p.Src.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			p.Src.DropControl()
			var before kadm.Offsets
			before.AddOffset("orders", 0, 5, -1)
			if _, err := kadm.NewClient(p.Dst.Admin()).DeleteRecords(t.Context(), before); err != nil {
				t.Error(err)
			}
			return nil, nil, false
		})
		for _, args := range [][]string{{"run", "--topics", "orders"}, {"resume"}} {
			out, errs, code := lockstep(t).Run(append(append([]string{"failback"}, args...), "dr", "--yes", "-c", p.File)...)
			if code == ui.ExitOK || !strings.Contains(strings.Join(strings.Fields(out+errs), " "), "delete topic orders on cluster a") {
				t.Fatalf("%v: exit code %d:\n%s%s", args, code, out, errs)
			}
		}
		recreateOrders(t, p)
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "resume", "dr", "--yes")
		holds(t, p.Src, "orders", want[5:]...)
	})
}

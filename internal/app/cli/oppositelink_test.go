package cli

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

// A test on b reads the mirror of bills with the group id of a job that rests on a.
func TestOppositeLink_CommitsOnlyInTopicsThatItSelects(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		topics string
		onA    int64
	}{
		"another topic":    {"include: [reports]", 20},
		"an excluded name": {`include: ['.*'], exclude: ['a\..*', bills]`, 20},
		"the same name":    {"include: ['reports|bills']", 70},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				p := servicetest.Start(t, oppositeLinks(c.topics))
				readBillsOnB(t, p, 70)
				pause.For(t.Context(), 30*time.Second) // of the simulated clock, for passes of group sync
				awaitAt(t, p.Src, "job", "bills", c.onA)
				lockstep(t).For(p).Line(ui.ExitOK, "failover run reports --planned --quiet 1s --yes")
				awaitAt(t, p.Src, "job", "bills", c.onA)
			})
		})
	}
}

// The link has stored a translation for bills while it selected that name.
func TestOppositeLink_FailsOverWithoutATopicThatItNoLongerSelects(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, oppositeLinks("include: ['reports|bills']"))
		readBillsOnB(t, p, 70)
		awaitAt(t, p.Src, "job", "bills", 70)
		p.Stop()
		deleteOffset(t, p.Src, "job", "bills", 0)
		p.WriteConfig(oppositeLinks("include: [reports]"))
		p.Dst.Close()
		lockstep(t).For(p).Line(ui.ExitOK, "failover run reports --force --yes")
		offsets, err := kadm.NewClient(p.Src.Admin()).FetchOffsets(t.Context(), "job")
		if o, committed := offsets.Lookup("bills", 0); committed || err != nil {
			t.Errorf("the job is at %d; %v", o.At, err)
		}
	})
}

func oppositeLinks(topicsOfReports string) string {
	return "  - {name: dr, source: a, target: b, topics: {include: [bills], rename: 'a.{topic}'}}\n" +
		"  - {name: reports, source: b, target: a, topics: {" + topicsOfReports + ", rename: 'b.{topic}'}}\n"
}

func readBillsOnB(t *testing.T, p *servicetest.Node, upTo int64) {
	t.Helper()
	for c, topic := range map[*kafkatest.Fake]string{p.Src: "bills", p.Dst: "reports"} {
		kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: topic})
		kafkatest.Produce(t, c, topic, 0, kafkatest.Records(100, 1))
	}
	commitOne(t, p.Src, "job", "bills", 20)
	p.Await("dr:bills/0 copying at 100", "reports:reports/0 copying at 100")
	awaitAt(t, p.Dst, "job", "a.bills", 20)
	commitOne(t, p.Dst, "job", "a.bills", upTo)
}

package changetest

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// commitPastEarlyRecord lets the group of orders commit past a record that only the standby has.
func (w *world) commitPastEarlyRecord() {
	w.writeEarly("early")
	w.src.commit(orders, kafkatest.End(w.t, w.src.Target, orders, 0))
	w.await(w.outcomeIs(1, 0))
}

// outcomeIs returns a check that the group of orders is synced, and would skip and repeat that many records in its only partition.
func (w *world) outcomeIs(skips, repeats int64) func() error {
	return func() error {
		g, err := w.node.Client.Group(w.t.Context(), w.link, groupOf(orders))
		if err != nil {
			return err
		}
		for _, o := range []*model.ReadOutcome{g.Outcome, g.Positions[0].Outcome} {
			if g.State != "synced" || o == nil || o.Skips.Records != skips || o.Repeats != repeats {
				return fmt.Errorf("the group is %s, with the outcome %+v; want %d skips and %d repeats", g.State, o, skips, repeats)
			}
		}
		return nil
	}
}

func (w *world) scrape() string {
	var text strings.Builder
	w.src.check(w.node.Client.Fetch(w.t.Context(), &text, nil, "metrics"))
	return text.String()
}

func (w *world) omits(text string, parts ...string) {
	w.t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			w.t.Errorf("%q in:\n%s", part, text)
		}
	}
}

func TestShownReads_AreZeroInAHealthyLink(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.await(w.outcomeIs(0, 0))
		w.omits(w.server().Want(0, "groups", "list", w.link).Text(), "SKIPS", "warning")
		w.says(w.must("groups", "show", w.link, groupOf(orders)), "state synced type", "would skip 0 would read again 0 age")
		w.says(w.scrape(), `lockstep_failover_skipped_records{link="dr"} 0 `, `lockstep_failover_repeated_records{link="dr"} 0 `)
		w.omits(w.scrape(), "lockstep_group_skipped_records", "lockstep_group_repeated_records", `_records{link="back"}`)
		w.says(w.must("failover", "plan", w.link), "2 groups resume at their committed offsets")
	}, orders)
}

func TestShownReads_NameASkipUntilItIsRepaired(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.commitPastEarlyRecord()
		group := groupOf(orders)
		cause, remedy := "in "+orders+"/0, it is past records that only the target has", "lockstep groups repair "+group+" --link dr"
		w.says(w.must("groups", "show", w.link, group), "synced, but it would skip records", "would skip up to 1", cause, remedy, "SKIPS REREAD", "synced 0 up to 1 0")
		w.says(w.must("groups", "show", w.link, group, "-o", "csv"), "synced,0,0,1,at_most,0")
		w.says(w.server().Want(0, "groups", "list", w.link).Text(), "SKIPS REREAD", "group "+group+" would skip up to 1 record: "+cause, remedy)
		w.says(w.scrape(), `lockstep_failover_skipped_records{link="dr"} 1 `, `lockstep_group_skipped_records{group="`+group+`",link="dr"} 1 `)

		w.must("groups", "repair", group, "--link", w.link, "--yes")
		w.await(w.outcomeIs(0, 1))
		w.says(w.must("groups", "show", w.link, group), "would skip 0 would read again 1")
		w.says(w.scrape(), `lockstep_failover_skipped_records{link="dr"} 0 `, `lockstep_failover_repeated_records{link="dr"} 1 `,
			`lockstep_group_repeated_records{group="`+group+`",link="dr"} 1 `)
		w.omits(w.scrape(), "lockstep_group_skipped_records")
	}, orders)
}

func TestShownReads_AreNotKnownWithoutAService(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.commitPastEarlyRecord()
		w.node.Stop()
		w.says(w.must("groups", "show", w.link, groupOf(orders)), "would skip not known")
		w.omits(w.must("groups", "show", w.link, groupOf(orders), "-o", "json"), `"outcome"`)
	}, orders)
}

func TestShownReads_OutlastTheFailover(t *testing.T) {
	simulate(t, func(w *world) {
		w.synced()
		w.commitPastEarlyRecord()
		group := groupOf(orders)
		remedy := "lockstep groups repair " + group + " --link dr -c "
		table := []string{"GROUP STATE SKIPS READS AGAIN DETAIL " + group + " synced 1 0", "fix: " + remedy, "1 other group resumes at its committed offsets"}
		w.says(w.must("failover", "plan", w.link), table...)
		w.says(w.must("failover", "run", w.link, "--yes", "--force"), "move them: "+remedy)
		w.says(w.must("failover", "status", w.link), table...)
		w.omits(w.must("groups", "show", w.link, group, "-o", "json"), `"outcome"`)

		w.must("failback", "run", w.link, "--quiet", "0.1", "--yes", "--export", w.t.TempDir())
		runs, err := w.node.Client.FailoverRuns(w.t.Context(), w.link)
		w.src.check(err)
		later := w.must("failover", "status", w.link, runs[len(runs)-1].ID)
		w.says(later, table[0])
		w.omits(later, "groups repair")
	}, orders)
}

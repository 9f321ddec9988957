package failback

import (
	"slices"
	"testing"

	"lockstep/failover"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

// Storing the current end offset instead would hide the exported records from the next attempt, which would duplicate them.
//
//lockstep:race
func TestFindExported_UnreadableStartIsNotOverwritten(t *testing.T) {
	t.Parallel()
	ctx, fake := t.Context(), kafkatest.NewFake(t)
	dst := linktest.Dial(t, "backup", fake)
	journal, hold := runOf(ctx, t, dst, "dr")
	stored := []string{"not an offset"}
	if err := failover.KeepAll(ctx, hold, keptExport, stored); err != nil {
		t.Fatal(err)
	}
	j := &job{Options: Options{Forth: &failover.Standby{Dst: dst, Journal: journal}}, hold: hold}
	w := &tailWriter{run: "run", topic: kafkatest.Topic(t, fake)}
	if err := j.findExported(ctx, w); err == nil {
		t.Error("an unreadable start offset is accepted")
	}
	if got, err := failover.KeptOf[string](journal, w.run, keptExport); err != nil || !slices.Equal(got, stored) {
		t.Errorf("the journal has %s, want %q", journal.Kept(w.run, keptExport), stored)
	}
}

package archive

import (
	"context"
	"strings"
	"time"

	"lockstep/config"
	"lockstep/internal/model"
)

// oncePatience is how long a commit waits for open transactions if no later one may follow. Kafka Streams aborts its own after
// ten seconds, and the coordinator looks for those as often.
const oncePatience = 20 * time.Second

func (w *Writer) makesCuts() bool { return w.cfg.Transactions == config.TransactionsWhole }

// cutPatience returns how long a commit waits for open transactions. While commits have no cut the writer reads all the time, so that
// Kafka Streams has little chance to delete unread records.
func (w *Writer) cutPatience(quick bool) time.Duration {
	interval := min(w.source.every, longestRead)
	switch {
	case quick || w.backlog && len(w.state.Again) > 0:
		return 0
	case w.registry.once:
		return oncePatience
	case w.state.Transactions != nil && !w.state.hasCut():
		return interval
	}
	return interval / 2
}

// cutProblems says why the newest cut has neither all of its own round, nor all of the commit of a time.
func (w *Writer) cutProblems(since time.Time) []string {
	switch t := w.state.Transactions; {
	case !w.makesCuts():
	case t == nil:
		return []string{"another process writes it without transactions: whole"}
	case t.HeldBy != "" && t.CutAt.Before(since):
		return []string{"its cut of whole transactions waits: " + t.HeldBy}
	}
	return nil
}

// cutAfterRepair adds a commit if the last one of a repair had no time for a cut: the cut before it needs the damaged objects.
func (w *Writer) cutAfterRepair(ctx context.Context) error {
	if !w.makesCuts() || !w.state.ByRepair || w.state.hasCut() {
		return nil
	}
	w.hurried = false
	_, err := w.step(ctx)
	return err
}

func (w *Writer) logCut(was, now *model.ArchiveCut) {
	stale := func(c *model.ArchiveCut) bool { return c != nil && c.Stale }
	uncovered := func(c *model.ArchiveCut) bool { return c != nil && len(c.Uncovered) > 0 }
	if stale(now) && !stale(was) {
		w.log.Warn("archive has no recent cut of whole transactions", "detail", now.HeldBy)
	}
	if uncovered(now) && !uncovered(was) {
		w.log.Warn("some producers' transactions may be partial in a restore", "detail", strings.Join(CutLines(now), "; "))
	}
}

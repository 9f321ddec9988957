package archive

import (
	"slices"
	"time"

	"lockstep/internal/base/bucket"
	"lockstep/internal/base/grace"
	"lockstep/internal/model"
)

// Status describes the newest commit that the writer knows, its last attempt, and a long wait for the store.
func (w *Writer) Status() model.ArchiveStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	st := w.status
	if store := w.store.Load(); store != nil {
		describeStall(&st, store.Stall())
	}
	return st
}

// describeStall reports no error, since an upload that drains slowly from a socket's buffer looks like a stall too.
func describeStall(st *model.ArchiveStatus, stall bucket.Stall) {
	if stall.Since.IsZero() || time.Since(stall.Since) < grace.Period {
		return
	}
	st.WaitingSince = stall.Since.UTC()
	if st.State != model.ArchiveFailing {
		st.State = model.ArchiveWaiting
	}
	note := "waiting for the store since " + st.WaitingSince.Format(time.RFC3339)
	if stall.Cause != nil {
		note += ": " + stall.Cause.Error()
	}
	st.Notes = slices.Concat([]string{note}, st.Notes)
}

// report updates the status, and logs what changed.
func (w *Writer) report(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	was, st := w.status, &w.status
	if w.state != nil {
		w.state.describe(st)
	}
	st.State, st.Error = model.ArchiveWriting, ""
	switch {
	case err != nil:
		st.State, st.Error = model.ArchiveFailing, err.Error()
		st.Failures++
		if st.Error != was.Error {
			w.log.Error("archive cannot commit", "error", err)
		}
	case w.standsBy():
		st.State = model.ArchiveStandingBy
		if was.State != st.State {
			w.log.Info("another process writes the archive; this one takes over if it stops")
		}
	case st.Commit > 0 && st.Topics == 0:
		st.State = model.ArchiveNoTopics
		if was.State != st.State {
			w.log.Warn("the archive selects no topic", "remedy", "check topics.include, and the ACLs on the source")
		}
	case was.State != st.State:
		w.log.Info("archiving", "url", st.URL, "commit", st.Commit, "topics", st.Topics, "partitions", st.Partitions)
	}
	w.reportSelection(was, st)
	st.ExpiryError = w.expiryError()
	if st.ExpiryError != "" && was.ExpiryError == "" {
		w.log.Warn("archive cannot expire old commits", "error", st.ExpiryError)
	}
	w.logCut(was.Transactions, st.Transactions)
	if len(st.Problems) > 0 && len(was.Problems) == 0 && w.incompleteLines.First(struct{}{}, time.Now(), time.Minute) {
		w.log.Info("commits are not complete yet", "detail", st.Problems[0])
	}
}

func (s *State) describe(st *model.ArchiveStatus) {
	problems := s.Problems()
	st.Commit, st.CommittedAt, st.CompleteAt, st.Bytes = s.Number, s.Time, s.CompleteAt, s.StoredBytes()
	st.RestorableFrom = s.RestorableFrom()
	st.Transactions = s.Cut()
	st.Topics, st.Partitions, st.Behind = len(s.Topics), len(s.Runs), len(s.Behind)
	for id := range s.Open {
		if s.Behind[id] == "" && s.Lacks(id) != "" {
			st.Behind++
		}
	}
	st.Problems, st.Notes, st.Gaps = problems[:min(len(problems), problemsShown)], s.ClockNotes(s.Time.Add(-24*time.Hour)), 0
	for _, g := range s.Gaps {
		st.Gaps += g.Ranges
	}
	for _, u := range s.Unread {
		if u.Optional {
			st.Notes = append(st.Notes, u.String())
		}
	}
}

package archive

import (
	"errors"
	"testing"
	"time"

	"lockstep/config"
)

//lockstep:race
func TestKeys_AddedKeyOpensWhatFollowsAndAllAfterARekey(t *testing.T) {
	t.Parallel()
	r, times := sixCommits(t)
	old := r.w.key
	text, recipient, err := GenerateKey()
	recovery, keyErr := ParseKey([]byte(text))
	r.must(errors.Join(err, keyErr))
	with := func(key Key) *Archive {
		a := r.reader()
		a.key = key
		return a
	}
	access := func() Access {
		s, err := with(recovery).At(t.Context(), time.Time{})
		r.must(err)
		got, err := with(recovery).Access(t.Context(), s)
		r.must(err)
		return *got
	}
	r.cfg.Recipients = []string{recipient}
	r.w = r.writer()
	added := r.step().Time
	r.must(r.src.CreateTopic("later", 1, nil))
	r.produce("later", 0, 5, 1)
	r.produce("orders", 0, 10, 9)
	r.step()
	report, err := with(recovery).Check(t.Context(), Everything, func(int64, int64) {})
	if got := r.force(with(recovery), time.Time{}); len(got.values) != 15 || !got.reported || access() != (Access{From: added}) {
		t.Errorf("%d records; reported: %t; %+v", len(got.values), got.reported, access())
	}
	if err != nil || report.Damaged > 0 || report.OtherKey != 6 || !report.NeedsOtherKey {
		t.Errorf("check: %+v, %v", report, err)
	}
	if result := r.repair(RepairOptions{Rekey: true}); result.Copied != 1 || r.repair(RepairOptions{Rekey: true}).Copied != 0 {
		t.Errorf("%+v", result)
	}
	if got := r.force(with(recovery), access().Whole); len(got.values) != 75 || got.reported {
		t.Errorf("after the repair %d records; reported: %t", len(got.values), got.reported)
	}

	r.cfg.Key, r.cfg.Recipients = config.NewSecret(text), nil // the old key is retired
	r.w = r.writer()
	for range headVoters + 1 {
		r.want(r.step(), "orders", r.held("orders"))
	}
	if got := r.force(with(old), times[2]); len(got.values) != 30 || got.reported {
		t.Errorf("the old key gets %d records of its time; reported: %t", len(got.values), got.reported)
	}
	if got := r.force(with(old), time.Time{}); len(got.values) != 75 || !got.reported {
		t.Errorf("the old key gets %d records; reported: %t", len(got.values), got.reported)
	}
	r.w = r.writer()
	r.w.key = old
	if err := r.w.Once(t.Context()); !errors.Is(err, ErrKey) {
		t.Errorf("a writer with the old key: %v", err)
	}
}

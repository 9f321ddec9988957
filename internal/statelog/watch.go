package statelog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/base/pause"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// ErrDeleted is wrapped by the error that says that the state topic was deleted, and perhaps created again, since Ensure.
var ErrDeleted = errors.New("was deleted")

// confirmAfter is the pause before a missing topic is looked up once more: one broker's metadata may lag.
const confirmAfter = time.Second

// Finding is what is wrong with a state topic that is in use.
type Finding struct {
	Detail string
	Remedy string        // "" when only deleting the topic and starting again helps
	Advice *model.Advice // Remedy as data
	// Vital says that state is lost or will be, or that the next start refuses the topic.
	Vital bool
}

// Watch checks a state topic that is in use. It is used by one goroutine at a time.
type Watch struct {
	l       *Log
	starts  []int64  // log start offsets when the topic was last seen compacted
	deletes bool     // the last check found another cleanup policy
	damage  *Finding // records were deleted; that does not heal

	rejected rejections
	repaired map[string]string // the configs that the last check set, with their values
}

// NewWatch returns a watch of the topic that Ensure has found or created.
func (l *Log) NewWatch() *Watch { return &Watch{l: l, rejected: rejections{}} }

// Deleted returns an error that wraps [ErrDeleted] if the topic is not the one that Ensure found or created. Any other error says
// that this is not known, as when another cluster responds.
func (l *Log) Deleted(ctx context.Context) error {
	_, err := l.same(ctx)
	return err
}

func (l *Log) same(ctx context.Context) (found, error) {
	was := l.ensured.Load()
	for confirmed := false; ; confirmed = true {
		t, ok, err := l.describe(ctx)
		switch {
		case err != nil:
			return t, err
		case was == nil || t.cluster != was.cluster:
			return t, l.errorf("check", errors.New("it was not opened on the cluster that responds"))
		}
		var differs string
		if ok {
			differs, err = l.differs(ctx, *was, t)
		}
		switch {
		case ok && differs == "" && (err == nil || confirmed):
			return t, err
		case confirmed && ok:
			return t, fmt.Errorf("state topic %s on cluster %s %w and created again (%s)", l.topic, l.dst.Name(), ErrDeleted, differs)
		case confirmed:
			return t, fmt.Errorf("state topic %s on cluster %s %w", l.topic, l.dst.Name(), ErrDeleted)
		}
		if !pause.For(ctx, confirmAfter) {
			return t, context.Cause(ctx)
		}
	}
}

// differs returns what shows that the topic is another one than Ensure found, "" if nothing does. Without ids that is a partition
// which ends before what was read of it, although it had no election.
func (l *Log) differs(ctx context.Context, was, now found) (string, error) {
	switch {
	case now.ID.Differs(was.ID):
		return fmt.Sprintf("topic id %s, before %s", now.ID, was.ID), nil
	case !now.ID.IsZero() && !was.ID.IsZero():
		return "", nil
	case len(now.Parts) < len(was.Parts):
		return fmt.Sprintf("%d partitions, before %d", len(now.Parts), len(was.Parts)), nil
	}
	read := l.follow.positions()
	ends, err := l.offsets(ctx, kafka.AtEnd)
	if err != nil {
		return "", l.errorf("find the end of", err)
	}
	for p := range min(len(was.Parts), Partitions) {
		if ends[p] < read[p] && now.Parts[p].Epoch <= was.Parts[p].Epoch {
			return fmt.Sprintf("partition %d ends at offset %d and was read up to %d", p, ends[p], read[p]), nil
		}
	}
	return "", nil
}

// Check repeats the checks of Ensure, repairs the topic configs if it may, and returns what is still wrong. It never creates
// the topic. The error is as that of [Log.Deleted].
func (w *Watch) Check(ctx context.Context) ([]Finding, error) {
	l := w.l
	t, err := l.same(ctx)
	if err != nil {
		return nil, err
	}
	var out []Finding
	if n := len(t.Parts); n != Partitions {
		out = append(out, Finding{Vital: true,
			Detail: fmt.Sprintf("state topic %s has %d partitions instead of %d; a restart and a failover reject it", l.topic, n, Partitions)})
	}
	is, err := l.configs(ctx)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return append(out, Finding{Detail: "the configs of state topic " + l.topic + " cannot be checked", Remedy: "allow DESCRIBE_CONFIGS on the topic"}), nil
	} else if kafka.Unsupported(err) {
		return append(out, Finding{Detail: fmt.Sprintf("the configs of state topic %s cannot be checked: %v", l.topic, err),
			Remedy: "make sure with the cluster's own tools that its cleanup.policy is compact"}), nil
	} else if err != nil {
		return nil, l.errorf("read configs of", err)
	}
	vital, lesser := t.compare(is)
	w.noteIgnored(lesser)
	out = append(out, w.repair(ctx, t, vital, true)...)
	out = append(out, w.repair(ctx, t, slices.DeleteFunc(lesser, t.blocksWrites), false)...)
	w.compareStarts(ctx, len(vital) > 0)
	if w.damage != nil {
		out = append(out, *w.damage)
	}
	return out, nil
}

// blocksWrites reports whether a repair would require more in-sync replicas than a partition has. An operator lowers
// min.insync.replicas to get through an outage.
func (t found) blocksWrites(w Wrong) bool {
	want, _ := strconv.Atoi(w.Want)
	return w.Setting == keyMinISR && slices.ContainsFunc(t.Parts, func(p kafka.PartMeta) bool { return len(p.ISR) < want })
}

// noteIgnored takes a repair that has had no effect by the next check for a rejection.
func (w *Watch) noteIgnored(lesser []Wrong) {
	for _, c := range lesser {
		if value, ok := w.repaired[c.Setting]; ok && !sameValue(value, c.Is) {
			w.rejected[configValue{c.Setting, value}] = rejection{errIgnored, time.Now()}
		}
	}
	w.repaired = make(map[string]string)
}

// repair sets topic configs, and returns them as findings if that fails. A config that the cluster forbids is a finding only if
// records depend on it.
func (w *Watch) repair(ctx context.Context, t found, wrong []Wrong, vital bool) (out []Finding) {
	for _, c := range wrong {
		known := w.rejected
		if vital {
			known = rejections{} // worth a request in every check
		}
		value, err := w.l.setBest(ctx, c, known)
		f := Finding{Vital: vital,
			Detail: fmt.Sprintf("%s of state topic %s is %s, must be %s (%s), and could not be changed: %v", c.Setting, w.l.topic, c.Is, c.Want, c.Why, err)}
		switch {
		case err == nil:
			w.l.log.Warn("repaired a config of the state topic", "setting", c.Setting, "was", c.Is, "is", value)
			w.repaired[c.Setting] = value
			continue
		case !forbidden(err):
			f.Remedy, f.Advice = alterConfig(t.address, w.l.topic, c.Setting, value).Fields()
		case vital || c.Setting == keyMinISR:
			f.Remedy = "ask the cluster's administrator to change it"
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}

// compareStarts notices records that were deleted while the topic had another cleanup policy than compact.
func (w *Watch) compareStarts(ctx context.Context, deletes bool) {
	starts, err := w.l.offsets(ctx, kafka.AtStart)
	if err != nil {
		w.deletes = w.deletes || deletes
		return
	}
	if (deletes || w.deletes) && w.starts != nil && !slices.Equal(starts, w.starts) {
		w.damage = &Finding{Vital: true, Detail: "records of state topic " + w.l.topic + " were deleted while its cleanup.policy was not compact; the stored state is incomplete"}
	}
	w.starts, w.deletes = starts, deletes
}

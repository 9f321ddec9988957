package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"

	"lockstep/internal/kafka"
	"lockstep/internal/logscan"
	"lockstep/internal/rules"
	"lockstep/offsetsync"
	"lockstep/replicator/batch"
	"lockstep/replicator/internal/logread"
)

// Rules are the filters and masks that turned a lane's source records into its copies. The zero value is for unchanged copies.
type Rules struct {
	topic     *rules.Topic // nil if no rules apply
	knownFrom int64        // copies of lower source offsets were made under unknown rules, and cannot be compared
}

// RulesOf returns the rules under which the copies in an offset map were made. They are known only if the link's current rules
// match the map's fingerprint.
func RulesOf(set *rules.Set, topic string, m *offsetsync.Map) Rules {
	if m == nil {
		return Rules{}
	}
	fingerprint, from := m.Rules()
	t, ok := set.Matching(topic, fingerprint)
	if !ok {
		from = math.MaxInt64
	}
	return Rules{t, from}
}

// ErrRegistry says that a comparison needs a schema which cannot be fetched now.
var ErrRegistry = errors.New("apply the rules to a source record")

// Digest returns the digest that the copy of a source record should have. A record that is filtered out gets the zero digest,
// which matches no copy. ok is false if the digest is unknown. That includes a record that is unreadable now (an error, or
// Dropped), since the registry may have lost its schema after the copy, and one that an earlier release may have masked
// differently (Revised).
func (c Rules) Digest(ctx context.Context, r batch.Record) (_ logscan.Digest, ok bool, err error) {
	switch {
	case r.Offset < c.knownFrom:
		return logscan.Digest{}, false, nil
	case c.topic == nil:
		return digestOf(r), true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, rules.RegistryTimeout)
	defer cancel()
	var found rules.Found
	switch out, outcome, err := c.topic.ApplyGuarded(ctx, r, &found); {
	case rules.Temporary(err):
		return logscan.Digest{}, false, fmt.Errorf("%w: %w", ErrRegistry, err)
	case err != nil, outcome == rules.Dropped, found.Revised:
		return logscan.Digest{}, false, nil
	case outcome.Copied():
		return digestOf(out), true, nil
	}
	return logscan.Digest{}, true, nil
}

func ignoreErrMarker(err error) error {
	if errors.Is(err, logread.ErrMarker) {
		return nil
	}
	return err
}

// digestOf returns the digest of a record's key, value and headers.
func digestOf(r batch.Record) logscan.Digest {
	r.Timestamp = -1 // timestamps are not compared; -1 also ensures that no record has the zero digest
	return logscan.DigestOf(r)
}

// Comparer compares the records of source partition From with their copies in target partition To. Offsets alone prove
// nothing: after an unclean leader election, the source may hold other records at offsets that were already copied. Recovery
// compares to find where the logs diverge, and to verify a recovered cursor.
type Comparer struct {
	Src, Dst logread.Cluster
	Codecs   *batch.Codecs
	From, To kafka.Part
	Rules    Rules
}

// Same reports whether dstOff holds the copy of the record at srcOff. compared is false if either record is gone, or the
// expected copy is unknown. A marker at srcOff counts as a mismatch: a record was copied from there, so the source's log
// has been rewritten.
func (c Comparer) Same(ctx context.Context, srcOff, dstOff int64) (same, compared bool, err error) {
	src, ok, err := logread.RecordAt(ctx, c.Src, c.Codecs, c.From, srcOff)
	if !ok || err != nil {
		return false, errors.Is(err, logread.ErrMarker), ignoreErrMarker(err)
	}
	want, ok, err := c.Rules.Digest(ctx, src) // only the digest is kept: the record would pin its fetch response while the target is read
	if !ok {
		return false, false, err
	}
	dst, ok, err := logread.RecordAt(ctx, c.Dst, c.Codecs, c.To, dstOff)
	if !ok || err != nil {
		return false, false, ignoreErrMarker(err) // a marker here means that the record was deleted, and its term sealed
	}
	return digestOf(dst) == want, true, nil
}

// targetDigests returns the digests of the target's records in [from, to), by offset. If the log starts inside a batch, a
// fetch still returns the whole batch. The offsets of deleted records may have been guessed, so from must not
// be below the log start offset.
func (c Comparer) targetDigests(ctx context.Context, from, to int64) (map[int64]logscan.Digest, error) {
	out := make(map[int64]logscan.Digest)
	for h, b := range logread.Batches(ctx, c.Dst, c.To, from, to) {
		if b.Err != nil {
			return out, b.Err
		}
		if h.Control() {
			continue
		}
		err := c.digestBatch(ctx, Rules{}, b.Raw, func(off int64, d logscan.Digest) {
			if from <= off && off < to {
				out[off] = d
			}
		})
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// digestBatch calls each for the records of a batch whose digest is known.
func (c Comparer) digestBatch(ctx context.Context, copyRules Rules, raw []byte, each func(int64, logscan.Digest)) error {
	return c.Codecs.Decode(raw, func(r batch.Record) error {
		d, ok, err := copyRules.Digest(ctx, r)
		if ok {
			each(r.Offset, d)
		}
		return err
	})
}

package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

// ErrNotTried is wrapped by an error of [Trials] if the target denies or does not support a request that the check needs. The
// call has created nothing, and says nothing about a failover.
var ErrNotTried = errors.New("the test could not be run")

// ErrNoSeal is wrapped by Seal's error if the target allows neither a direct seal nor one by transaction.
var ErrNoSeal = errors.New("seals are not allowed")

// resultOf classifies an error of [Trials].
func resultOf(err error) Result {
	if errors.Is(err, ErrNotTried) || errors.Is(err, context.Canceled) {
		return NotRun
	}
	return Failed
}

// Sealed reports how the scratch topic was sealed, and how long that took.
type Sealed struct {
	Partitions int
	Way        string        // direct or transaction
	Term       time.Duration // time to take the term
	Took       time.Duration // time to seal all partitions
}

func (d *drill) scratchTopic() string { return TopicPrefix + d.report.ID }

// checkWrite checks that the target accepts writes, on the scratch topic.
func (d *drill) checkWrite(ctx context.Context, f *findings) (string, error) {
	n, err := d.trials.Write(ctx, d.scratchTopic())
	d.registerForCleanup(d.scratchTopic(), err)
	switch {
	case err != nil && resultOf(err) == NotRun:
		return "", err
	case err != nil:
		f.add(Failed, "", d.scratchTopic(), err.Error())
		return "the target does not accept writes", nil
	}
	d.scratchWritten = true
	return fmt.Sprintf("%s of %s accepted a record with acks=all, and returned it in a fetch", phrase.Count(n, "partition"), d.scratchTopic()), nil
}

// checkSeal checks that the target accepts seals, on the scratch topic and in a term of the drill's own.
func (d *drill) checkSeal(ctx context.Context, f *findings) (string, error) {
	if !d.scratchWritten {
		return "", errors.New("there is no topic to seal, since nothing could be written")
	}
	s, err := d.trials.Seal(ctx, d.scratchTopic())
	switch {
	case errors.Is(err, ErrNoSeal):
		d.sealed = s
		d.noSeal = true
		f.add(Warning, "", "", err.Error())
		return "after a failover a stale process could still write to the target", nil
	case err != nil && resultOf(err) == NotRun:
		return "", err
	case err != nil:
		f.add(Failed, "", d.scratchTopic(), err.Error())
		return "not every partition could be sealed", nil
	}
	d.sealed = s
	return fmt.Sprintf("%s sealed (%s), %s each", phrase.Count(s.Partitions, "partition"), s.Way, shortTime(s.perPartition())), nil
}

func (s Sealed) perPartition() time.Duration { return s.Took / time.Duration(max(1, s.Partitions)) }

// maxLeftBehind bounds the length of Report.LeftBehind.
const maxLeftBehind = 100

// registerForCleanup marks a topic or group for deletion, unless err shows that it was never created.
func (d *drill) registerForCleanup(name string, err error) {
	if errors.Is(err, ErrNotTried) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.created = append(d.created, name)
}

// cleanup deletes the topics and groups of this drill, and the leftovers of older drills.
func (d *drill) cleanup(ctx context.Context, f *findings) (string, error) {
	var topics, groups []string
	for _, name := range d.created {
		if name == d.scratchTopic() {
			topics = append(topics, name)
		} else {
			groups = append(groups, name)
		}
	}
	own := len(d.created)
	listedTopics, listedGroups, err := d.trials.Names(ctx)
	now := time.Now()
	old := func(name string) bool { return isLeftover(name, now) }
	topics = append(topics, xslices.Filter(listedTopics, old)...)
	groups = append(groups, xslices.Filter(listedGroups, old)...)
	leftovers := len(topics) + len(groups) - own
	undeleted := d.trials.Remove(ctx, topics, groups)
	for name, err := range undeleted {
		if len(d.report.LeftBehind) < maxLeftBehind {
			d.report.LeftBehind = append(d.report.LeftBehind, truncate(name))
		}
		result := Failed
		if kafka.Unsupported(err) {
			result = Warning // an unsupported delete request says nothing about a failover
		}
		f.add(result, "", name, fmt.Sprintf("it could not be deleted from the target: %v", err))
	}
	slices.Sort(d.report.LeftBehind)
	text := fmt.Sprintf("%s that the drill had created are deleted", phrase.Count(own, "name"))
	if len(undeleted) > 0 {
		text = fmt.Sprintf("%d of %s could not be removed; the next drill tries again", len(undeleted), phrase.Count(len(topics)+len(groups), "name"))
	}
	if leftovers > 0 {
		text += fmt.Sprintf(", and %d that older drills had left behind", leftovers)
	}
	if err != nil {
		f.add(Warning, "", "", fmt.Sprintf("cannot check for leftovers of older drills: %v", err))
	}
	return text, nil
}

package statelog

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"lockstep/internal/kafka"
)

// rejectedFor is how long a value that the cluster rejected is not sent again.
const rejectedFor = time.Hour

// errIgnored means that a service accepted a config change without applying it.
var errIgnored = errors.New("the cluster accepts the change and ignores it")

// rejections are the values that a cluster has rejected lately.
type rejections map[configValue]rejection

type configValue struct{ key, value string }

type rejection struct {
	err error
	at  time.Time
}

// forbidden reports whether a repair failed because the cluster does not allow the value to any user.
func forbidden(err error) bool {
	return kafka.Rejects(err) || kafka.Unsupported(err) || errors.Is(err, errIgnored)
}

// repair sets the non-vital configs one by one, so that a rejected one does not block the others. Failures are only logged.
func (l *Log) repair(ctx context.Context, t found, lesser []Wrong) {
	for _, w := range lesser {
		value, err := l.setBest(ctx, w, rejections{})
		log := l.log.With("setting", w.Setting, "is", w.Is, "want", cmp.Or(value, w.Want))
		switch {
		case err == nil:
			log.Info("a config of the state topic was changed")
		case forbidden(err):
			log.Debug("the cluster allows no better value for a config of the state topic", "error", err)
		default:
			log.Warn("a config of the state topic differs and could not be changed", "error", err,
				"repair", alterConfig(t.address, l.topic, w.Setting, value).String())
		}
	}
}

// setBest sets a config to the wanted value, or to the first fallback that the cluster allows and that improves on the present
// value. It returns the value that was set or failed; if all are forbidden, "" and the first rejection.
func (l *Log) setBest(ctx context.Context, w Wrong, known rejections) (string, error) {
	var first error
	for n, value := range append([]string{w.Want}, w.fallbacks...) {
		if n > 0 && !lower(value, w.Is) {
			break
		}
		r, ok := known[configValue{w.Setting, value}]
		if !ok || time.Since(r.at) > rejectedFor {
			if r = (rejection{l.alter(ctx, false, w.Setting, value), time.Now()}); !forbidden(r.err) {
				return value, r.err
			}
			known[configValue{w.Setting, value}] = r
		}
		first = cmp.Or(first, r.err)
	}
	return "", first
}

func lower(a, b string) bool {
	x, errA := strconv.ParseInt(a, 10, 64)
	y, errB := strconv.ParseInt(b, 10, 64)
	return errA == nil && errB == nil && x < y
}

func (l *Log) alter(ctx context.Context, validateOnly bool, key, value string) error {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	results, err := l.dst.AlterTopics(ctx, validateOnly, kafka.TopicChange{Topic: l.topic, Configs: map[string]*string{key: &value}})
	return cmp.Or(err, withMessage(results.Failed()))
}

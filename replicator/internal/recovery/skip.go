package recovery

import (
	"context"
	"errors"

	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/replicator/internal/logread"
)

// ErrTruncated says that the source no longer has all that a lane copied.
var ErrTruncated = errors.New("the source was truncated below the lane's offset")

// SkippedEpochs returns the leader epochs for a lane that skips source offsets [at, to): history, which covers the copied
// records, and the epochs that start in the skipped range. It returns nil if the source keeps no epochs, and ErrTruncated if
// the source's log diverges from history below at.
func SkippedEpochs(ctx context.Context, src logread.Cluster, p kafka.Part, history []model.EpochStart, at, to int64) ([]model.EpochStart, error) {
	log, err := logread.EpochsAfter(ctx, src, p, logread.NewestEpoch(history))
	if err != nil || log.Leader < 0 {
		return nil, err
	}
	if len(history) > 0 {
		switch f, err := logread.FindFork(ctx, src, p, history, at); {
		case err != nil:
			return nil, err
		case f.Split:
			return nil, ErrTruncated
		case f.Leader != log.Leader:
			return nil, logread.ErrElected
		}
	}
	for _, s := range log.Starts {
		history = model.AppendEpoch(history, s.Epoch, s.Src)
	}
	return model.EpochsBelow(history, to), nil
}

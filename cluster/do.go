package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"lockstep/internal/base/pause"
)

// commandTimeout limits how long a command waits for a leader, and retryEvery is the pause between attempts.
const (
	commandTimeout = 30 * time.Second
	retryEvery     = 200 * time.Millisecond
)

// Do commits a command through the leader, from any member. It retries until the outcome is known, and the command is applied
// at most once. It fails if the command is rejected, or if no leader confirms it before ctx ends or commandTimeout passes. A
// node sends one command at a time, because duplicates are detected by sequence number.
func (n *Node) Do(ctx context.Context, c Command) error {
	ctx, cancel := context.WithTimeoutCause(ctx, commandTimeout, errors.New("no leader of the cluster was found in time"))
	defer cancel()
	select {
	case n.commandSlot <- struct{}{}:
		defer func() { <-n.commandSlot }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	n.request++
	c.By = n.o.Member.ID
	c.Boot = n.boot
	c.Request = n.request
	var last error
	for {
		rejected, err := n.tryCommand(ctx, c)
		if err == nil || rejected {
			return err
		}
		last = err
		if !pause.For(ctx, retryEvery) {
			return fmt.Errorf("%w (%w)", last, context.Cause(ctx))
		}
	}
}

// tryCommand sends a command to the leader once. rejected means that a retry would not help.
func (n *Node) tryCommand(ctx context.Context, c Command) (rejected bool, err error) {
	err = n.applyAsLeader(ctx, c)
	nl := (*notLeaderError)(nil)
	if !errors.As(err, &nl) {
		return err != nil && !errors.Is(err, raft.ErrEnqueueTimeout), err
	}
	if nl.leader == "" || nl.leader == n.o.Member.ID {
		return false, err
	}
	err = n.rpc.call(ctx, nl.leader, pathDo, c, nil)
	re := (*remoteError)(nil)
	if errors.As(err, &re) && re.Leader == "" && !isNoLeader(re) {
		return true, err
	}
	return false, err
}

func isNoLeader(e *remoteError) bool { return e.Text == (&notLeaderError{}).Error() }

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

// Do commits a command through the leader, from any member. It retries, and the command is applied at most once. It fails if
// the command is rejected, or if no leader confirms it before ctx ends or commandTimeout passes; an unconfirmed command may
// still be applied. A node sends one command at a time, because one that a higher sequence number overtook would count as a duplicate.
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

// isNoLeader reports whether the remote node knew no leader. Only the error's text tells that from a rejected command.
func isNoLeader(e *remoteError) bool { return e.Text == (&notLeaderError{}).Error() }

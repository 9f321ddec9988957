package snapshot

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"lockstep/internal/base/pause"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/quota"
)

// Write applies the changes that are not refused, reads them back, and sets Done or Error in each. It returns how many were
// read back with the written value.
func Write(ctx context.Context, c *kafka.Cluster, cs []Change) (verified int) {
	todo := make(map[Part][]*Change)
	for i := range cs {
		if cs[i].open() {
			todo[cs[i].Part] = append(todo[cs[i].Part], &cs[i])
		}
	}
	write := map[Part]func(context.Context, *kafka.Cluster, []*Change) []error{Configs: writeConfigs, ACLs: writeACLs, Quotas: writeQuotas}
	for p, some := range todo {
		for i, err := range write[p](ctx, c, some) {
			if err != nil {
				some[i].Error = err.Error()
			}
		}
	}
	verify(ctx, c, cs)
	return xslices.Count(cs, func(x Change) bool { return x.Done })
}

func writeConfigs(ctx context.Context, c *kafka.Cluster, cs []*Change) []error {
	ss := xslices.Map(cs, func(x *Change) configs.Setting { return configs.Setting{Topic: x.Topic, Key: x.Key, Value: x.Value} })
	return configs.Write(ctx, c, ss)
}

// writeACLs creates ACLs before it removes any, so that no client loses access in between, and no ALLOW without its DENYs.
func writeACLs(ctx context.Context, c *kafka.Cluster, cs []*Change) []error {
	errs := make([]error, len(cs))
	var failed []acl.Binding
	for _, step := range []struct{ create, deny bool }{{true, true}, {true, false}, {false, false}, {false, true}} {
		var bs []acl.Binding
		var at []int
		for i, x := range cs {
			b, err := x.ACL.binding()
			if (x.Value != nil) != step.create || b.Deny != step.deny {
				continue
			}
			if err == nil && step.create {
				err = acl.Withheld(b, failed)
			}
			if errs[i] = err; err == nil {
				bs, at = append(bs, b), append(at, i)
			}
		}
		send := acl.Remove
		if step.create {
			send = acl.Create
		}
		for i, err := range send(ctx, c, bs) {
			if errs[at[i]] = err; err != nil {
				failed = append(failed, bs[i])
			}
		}
	}
	return errs
}

func writeQuotas(ctx context.Context, c *kafka.Cluster, cs []*Change) []error {
	errs := make([]error, len(cs))
	var ls []quota.Limit
	var at []int
	for i, x := range cs {
		l := Quota{Of: x.Of, Key: x.Key}.limit()
		l.Value = nil
		if x.Value != nil {
			value, err := strconv.ParseFloat(*x.Value, 64)
			if errs[i] = err; err != nil {
				continue
			}
			l.Value = &value
		}
		ls, at = append(ls, l), append(at, i)
	}
	for i, err := range quota.Write(ctx, c, ls) {
		errs[at[i]] = err
	}
	return errs
}

const (
	// Brokers show a change only some moments after the controller has accepted it.
	readBacks     = 6
	readBackPause = 100 * time.Millisecond // before the second read, and twice as long before each further one
)

// verify rereads the cluster until it shows all changes, at most readBacks times, and sets Error in those that it does not show.
func verify(ctx context.Context, c *kafka.Cluster, cs []Change) {
	var err error
	for try := range readBacks {
		var now *Snapshot
		if now, err = Take(ctx, c); err == nil {
			err = confirm(cs, now)
		}
		if err == nil {
			return
		}
		if !pause.For(ctx, readBackPause<<try) {
			break
		}
	}
	for i := range cs {
		if cs[i].open() {
			cs[i].Error = fmt.Sprintf("written, but not read back: %v", err)
		}
	}
}

var errOtherwise = errors.New("the cluster still returns the old value")

// confirm sets Done in the changes that now shows. It returns an error if any remain.
func confirm(cs []Change, now *Snapshot) (err error) {
	has := now.state(Restorable())
	for i := range cs {
		c := &cs[i]
		if !c.open() {
			continue
		}
		c.Done = same(has.things[c.Part][c.String()].Value, c.Value)
		if !c.Done {
			err = errOtherwise
		}
	}
	return err
}

package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/quota"
)

// taker reads the parts of one snapshot concurrently. Each part writes only its own fields.
type taker struct {
	c *kafka.Cluster
	s *Snapshot

	mu sync.Mutex // guards s.Missing
}

// Take reads a cluster's state in few requests: with 10,000 topics and 5,000 groups it takes some seconds. It fails only if it
// gets no metadata or ctx is done. All other failures are listed in the snapshot's Missing.
func Take(ctx context.Context, c *kafka.Cluster) (*Snapshot, error) {
	began := time.Now()
	meta, err := c.Metadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("take a snapshot: %w", err)
	}
	return takeParts(ctx, c, meta, began, (*taker).users, func(t *taker, ctx context.Context) {
		t.groups(ctx)
		t.ends(ctx) // after the committed offsets, so that none is beyond its end offset
	})
}

// TakeSettings is Take for the topics of meta, without groups, offsets and users.
func TakeSettings(ctx context.Context, c *kafka.Cluster, meta kafka.Meta) (*Snapshot, error) {
	return takeParts(ctx, c, meta, time.Now())
}

func takeParts(ctx context.Context, c *kafka.Cluster, meta kafka.Meta, began time.Time, more ...func(*taker, context.Context)) (*Snapshot, error) {
	s := &Snapshot{Schema: Schema, Cluster: c.Name(), ClusterID: meta.ClusterID, TakenAt: began.UTC().Truncate(time.Millisecond), Missing: []Missing{}}
	t := &taker{c: c, s: s}
	t.topics(meta)
	var wg sync.WaitGroup
	for _, read := range append(more, (*taker).access, (*taker).acls, (*taker).quotas, (*taker).settings) {
		wg.Go(func() { read(t, ctx) })
	}
	wg.Wait()
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("take a snapshot of cluster %s: %w", c.Name(), context.Cause(ctx))
	}
	slices.SortFunc(s.Missing, func(a, b Missing) int {
		return cmp.Or(cmp.Compare(slices.Index(Parts(), a.Part), slices.Index(Parts(), b.Part)), cmp.Compare(a.Why, b.Why))
	})
	s.Seconds = time.Since(began).Round(time.Millisecond).Seconds()
	return s, nil
}

// lacks adds an entry to the snapshot's Missing, unless it is a duplicate.
func (t *taker) lacks(p Part, lasting bool, format string, args ...any) {
	m := Missing{Part: p, Why: fmt.Sprintf(format, args...), Lasting: lasting}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.s.Missing, m) {
		t.s.Missing = append(t.s.Missing, m)
	}
}

// failed notes an error about a whole part, and reports whether there is one.
func (t *taker) failed(p Part, err error) bool {
	if err != nil {
		t.lacks(p, lasting(err), "%v", err)
	}
	return err != nil
}

// lasting reports whether err will recur until the cluster's ACLs or version change.
func lasting(err error) bool { return drift.Denied(err) || drift.Unsupported(err) }

// some records the errors of individual items as one Missing entry, which names the first.
func (t *taker) some(p Part, what string, errs map[string]error) {
	if len(errs) == 0 {
		return
	}
	names := slices.Sorted(maps.Keys(errs))
	all, more := true, ""
	for _, err := range errs {
		all = all && lasting(err)
	}
	if n := len(names) - 1; n > 0 {
		more = fmt.Sprintf(", and %d more", n)
	}
	t.lacks(p, all, "%s %s: %v%s", what, names[0], errs[names[0]], more)
}

// access marks topics or groups as incomplete unless the user may describe all of them. Brokers silently omit the others, so a
// partial list would seem complete.
func (t *taker) access(ctx context.Context) {
	all := grants.Name{Text: "*"}
	needed := []grants.Grant{{Resource: grants.Topic, Name: all, Operation: grants.Describe}, {Resource: grants.Group, Name: all, Operation: grants.Describe}}
	got, err := grants.Look(ctx, t.c, needed, nil)
	if t.failed(Topics, err) {
		return
	}
	parts := map[grants.Resource]Part{grants.Topic: Topics, grants.Group: Groups}
	for _, g := range got.Missing {
		t.lacks(parts[g.Resource], true, "only those that the user may see: %s is missing", g)
	}
	for _, g := range got.Unknown {
		t.lacks(parts[g.Resource], true, "perhaps only those that the user may see: the cluster does not report whether the user has %s", g)
	}
}

func (t *taker) acls(ctx context.Context) {
	has, err := acl.Read(ctx, t.c)
	t.s.Authorizer = !unguarded(err)
	if !t.s.Authorizer {
		t.s.ACLs = []ACL{}
		return
	}
	if t.failed(ACLs, err) {
		return
	}
	t.s.ACLs = xslices.Map(has, aclOf)
}

func (t *taker) quotas(ctx context.Context) {
	has, err := quota.Read(ctx, t.c)
	if t.failed(Quotas, err) {
		return
	}
	t.s.Quotas = xslices.Map(has, quotaOf)
}

func (t *taker) users(ctx context.Context) {
	has, err := quota.ReadUsers(ctx, t.c)
	if t.failed(Users, err) {
		return
	}
	t.s.Users = xslices.Map(slices.Sorted(maps.Keys(has)), func(name string) User { return User{Name: name, Mechanisms: has[name]} })
}

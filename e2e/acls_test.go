package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/kafkatest"
)

// After a failover applications work on the target as their own users, and no user may do there what the source did not allow.
// One topic fails over first, while the link runs; then the source dies.
func TestACLs_ApplicationsWorkAfterFailover(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	o := kafkatest.Options{Authorizer: true, HeapMB: 400, Security: kafkatest.Security{SASL: "PLAIN", Users: map[string]string{}},
		Properties: map[string]string{"super.users": "User:ANONYMOUS;User:admin"}}
	for _, user := range []string{"admin", "billing", "audit", "shop", "ledger", "stranger"} {
		o.Security.Users[user] = user
	}
	cs := kafkatest.StartAll(t, o, o)
	src, dst := cs[0], cs[1]
	prefix := kafkatest.TopicName(t) + "."
	orders, payments, local := prefix+"orders", prefix+"payments", kafkatest.Topic(t, dst, kafkatest.TopicOptions{Name: "local"})
	for _, topic := range []string{orders, payments} {
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic})
		kafkatest.Produce(t, src, topic, 0, sequel()(100))
	}
	commitAt(t, src, "app-billing", orders, 0, 40)
	commitAt(t, dst, "app-local", local, 0, 0)
	prefixed := func() *kadm.ACLBuilder { return kadm.NewACLs().ResourcePatternType(kadm.ACLPatternPrefixed) }
	for _, b := range []*kadm.ACLBuilder{
		prefixed().Topics(prefix).Groups("app-", "job-").Allow("User:billing").Operations(kadm.OpRead),
		aclOf().Groups("app-local").Allow("User:billing").Operations(kadm.OpRead),
		aclOf().Topics("*").Groups("*").Allow("User:audit").Operations(kadm.OpRead),
		prefixed().Topics(prefix).Allow("User:shop", "User:ledger").Operations(kadm.OpWrite),
		prefixed().TransactionalIDs("ledger-").Allow("User:ledger").Operations(kadm.OpWrite),
	} {
		grant(t, src, b.AllowHosts("*"))
	}
	c := linkBetween(src, dst, nil, "acls: {sync: true}")
	c.links[0].include, c.primaryMore, c.backupUser = []string{beginning(prefix)}, sasl("admin"), "admin"
	s := newService(t, c).start()
	s.equal(src, dst, orders, payments)
	awaitCommitted(t, dst, "app-billing", orders, 0, 40, groupPatience)
	syncACLs := func() {
		s.command("topics", "sync", s.link(), "--kinds", "acls", "--yes").want(t, 0)
		kafkatest.AwaitApplied(t, dst)
	}
	syncACLs()
	is := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	is("shop writes to a mirror", produceAs(t, dst, "shop", orders, ""), kerr.TopicAuthorizationFailed)

	s.command("failover", "run", s.link(), "--topics", payments, "--planned", "--quiet", "1", "--yes").want(t, 0).show(t)
	kafkatest.AwaitApplied(t, dst)
	is("shop writes to a mirror after another topic's failover", produceAs(t, dst, "shop", orders, ""), kerr.TopicAuthorizationFailed)
	syncACLs()
	is("shop writes to the topic that failed over", produceAs(t, dst, "shop", payments, ""), nil)
	is("ledger writes to the topic that failed over", produceAs(t, dst, "ledger", payments, "ledger-1"), nil)
	_, err := consumeAs(t, dst, "audit", payments, "app-billing")
	is("audit reads the topic that failed over", err, nil)

	src.Kill(t, 1)
	s.command("failover", "run", s.link(), "--yes").want(t, 0).show(t)
	kafkatest.AwaitApplied(t, dst)
	for _, r := range []struct {
		user, group string
		next        int64
		err         error
	}{
		{"billing", "app-billing", 40, nil},
		{"audit", "app-billing", 40, nil},
		{"billing", "job-tonight", 0, nil},
		{"billing", "app-local", 0, kerr.GroupAuthorizationFailed},
		{"audit", "app-local", 0, kerr.GroupAuthorizationFailed},
		{"billing", "other", 0, kerr.GroupAuthorizationFailed},
	} {
		next, err := consumeAs(t, dst, r.user, orders, r.group)
		is(r.user+" reads in group "+r.group, err, r.err)
		if err == nil && next != r.next {
			t.Errorf("%s reads offset %d first in group %s, want %d", r.user, next, r.group, r.next)
		}
	}
	if _, err := consumeAs(t, dst, "stranger", orders, "app-billing"); !errors.Is(err, kerr.TopicAuthorizationFailed) && !errors.Is(err, kerr.GroupAuthorizationFailed) {
		t.Errorf("a stranger reads: %v", err)
	}
	_, err = consumeAs(t, dst, "audit", local, "app-billing")
	is("audit reads a topic that only the target has", err, kerr.TopicAuthorizationFailed)
	is("shop writes", produceAs(t, dst, "shop", orders, ""), nil)
	is("ledger writes in a transaction", produceAs(t, dst, "ledger", orders, "ledger-1"), nil)
	is("shop takes ledger's transactional id", produceAs(t, dst, "shop", orders, "ledger-1"), kerr.TransactionalIDAuthorizationFailed)
	is("a reader writes", produceAs(t, dst, "billing", orders, ""), kerr.TopicAuthorizationFailed)
	is("a stranger writes", produceAs(t, dst, "stranger", orders, ""), kerr.TopicAuthorizationFailed)
	if n := len(kafkatest.Read(t, dst, orders, 0, true)); n != 102 {
		t.Errorf("%d records, want 100 copies and one of each producer", n)
	}
}

// consumeAs joins a group as a user, and returns the offset of the first record that it gets. It commits nothing.
func consumeAs(t *testing.T, c *kafkatest.Cluster, user, topic, group string) (int64, error) {
	t.Helper()
	cl, err := kgo.NewClient(append(c.ClientOpts(user), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group), kgo.DisableAutoCommit(),
		kgo.FetchMaxWait(100*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	// The client hides a topic that it may not describe, and waits for it.
	topics, err := kadm.NewClient(cl).ListTopics(ctx, topic)
	if err = errors.Join(err, topics[topic].Err); err != nil {
		return 0, err
	}
	fetches := cl.PollRecords(ctx, 1)
	if records := fetches.Records(); len(records) > 0 {
		return records[0].Offset, nil
	}
	return 0, fmt.Errorf("no record: %w", fetches.Err())
}

// produceAs writes one record as a user: in a transaction if it has a transactional id.
func produceAs(t *testing.T, c *kafkatest.Cluster, user, topic, transactionalID string) error {
	t.Helper()
	opts := append(c.ClientOpts(user), kgo.DefaultProduceTopic(topic))
	if transactionalID != "" {
		opts = append(opts, kgo.TransactionalID(transactionalID))
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if transactionalID != "" {
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
	}
	err = cl.ProduceSync(ctx, kgo.StringRecord(user)).FirstErr()
	if errors.Is(err, kerr.ClusterAuthorizationFailed) { // a user who may write to no topic gets no producer id
		return errors.Join(err, kerr.TopicAuthorizationFailed)
	}
	if err != nil || transactionalID == "" {
		return err
	}
	return cl.EndTransaction(ctx, kgo.TryCommit)
}

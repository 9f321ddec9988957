package changetest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/test/kafkatest"
)

// Each topic has one application, whose group, user and transactional id are named after the topic.

func groupOf(topic string) string { return "reads-" + topic }

// application is all that an application has on one cluster. It is read without any code of Lockstep.
type application struct {
	Records  [][]string // by partition
	Segment  string     // segment.ms
	Offset   int64
	Metadata string
	ACLs     []string
	Quota    float64
}

func (c *cluster) application(topic string) application {
	c.t.Helper()
	commit := c.commitOf(topic)
	a := application{Offset: commit.At, Metadata: commit.Metadata, ACLs: c.acls(topic), Quota: c.quota(topic)}
	for p := range c.topics()[topic] {
		a.Records = append(a.Records, c.values(topic, p, 0))
	}
	if a.Records != nil {
		a.Segment = c.config(topic, "segment.ms")
	}
	return a
}

// commit commits an offset in partition 0 with metadata, as franz-go and Kafka Streams do.
func (c *cluster) commit(topic string, at int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: at, LeaderEpoch: -1, Metadata: fmt.Sprintf("member%x", kafkatest.Nonce(4))})
	c.check(c.admin.CommitAllOffsets(c.t.Context(), groupOf(topic), offsets))
}

// commitOf returns the commit of the topic's group in partition 0. Its offset is -1 if there is none.
func (c *cluster) commitOf(topic string) kadm.Offset {
	c.t.Helper()
	var got kadm.OffsetResponses
	var err error
	kafkatest.Eventually(c.t, patience, func() (bool, string) { // a new cluster creates its offsets topic on demand
		got, err = c.admin.FetchOffsets(c.t.Context(), groupOf(topic))
		return !errors.Is(err, kerr.CoordinatorNotAvailable), "no coordinator"
	})
	if !errors.Is(err, kerr.GroupIDNotFound) {
		c.check(err)
	}
	if o, ok := got.Lookup(topic, 0); ok {
		return o.Offset
	}
	return kadm.Offset{At: -1}
}

func (c *cluster) committed(topic string) int64 { return c.commitOf(topic).At }

func (c *cluster) deleteGroup(topic string) {
	c.t.Helper()
	if _, err := c.admin.DeleteGroup(c.t.Context(), groupOf(topic)); !errors.Is(err, kerr.GroupIDNotFound) {
		c.check(err)
	}
}

func aclsOn(b *kadm.ACLBuilder, ops ...kadm.ACLOperation) *kadm.ACLBuilder {
	return b.ResourcePatternType(kadm.ACLPatternLiteral).Operations(ops...)
}

func allowing(topic string) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + topic).AllowHosts("*")
}

// acls returns the ACLs of the application's user, in order.
func (c *cluster) acls(topic string) (out []string) {
	c.t.Helper()
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	req.Principal, req.Operation, req.PermissionType = new("User:"+topic), kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(c.t.Context(), c.Admin())
	c.check(err)
	c.check(kerr.ErrorForCode(resp.ErrorCode))
	for _, r := range resp.Resources {
		for _, acl := range r.ACLs {
			out = append(out, fmt.Sprint(acl.PermissionType, " ", acl.Operation, " ", r.ResourceType))
		}
	}
	slices.Sort(out)
	return out
}

func (c *cluster) granted(topic string) bool {
	return slices.Contains(c.acls(topic), "ALLOW READ TOPIC")
}

// grantOrRevoke gives the application all ACLs that it needs, or removes them.
func (c *cluster) grantOrRevoke(topic string) {
	c.t.Helper()
	was := c.granted(topic)
	for _, acls := range []*kadm.ACLBuilder{
		aclsOn(allowing(topic).Groups(groupOf(topic)), kadm.OpRead),
		aclsOn(allowing(topic).TransactionalIDs("writes-"+topic), kadm.OpDescribe, kadm.OpWrite),
		aclsOn(allowing(topic).Topics(topic), kadm.OpWrite, kadm.OpRead),
	} {
		var err error
		if was {
			_, err = c.admin.DeleteACLs(c.t.Context(), acls)
		} else {
			_, err = c.admin.CreateACLs(c.t.Context(), acls)
		}
		c.check(err)
	}
	kafkatest.Eventually(c.t, patience, func() (bool, string) { return c.granted(topic) != was, "the ACL has not changed" })
}

// deny keeps the application from its topic and its group.
func (c *cluster) deny(topic string) {
	c.t.Helper()
	_, err := c.admin.CreateACLs(c.t.Context(), aclsOn(kadm.NewACLs().Deny("User:"+topic).DenyHosts("*").Topics(topic).Groups(groupOf(topic)), kadm.OpRead))
	c.check(err)
}

// quota returns the producer_byte_rate of the application's user, or 0.
func (c *cluster) quota(topic string) float64 {
	c.t.Helper()
	got, err := c.admin.DescribeClientQuotas(c.t.Context(), true, []kadm.DescribeClientQuotaComponent{{Type: "user", MatchName: &topic}})
	c.check(err)
	if len(got) == 0 || len(got[0].Values) == 0 {
		return 0
	}
	return got[0].Values[0].Value
}

// setQuota sets the quota, or with 0 removes it.
func (c *cluster) setQuota(topic string, rate float64) {
	c.t.Helper()
	got, err := c.admin.AlterClientQuotas(c.t.Context(), []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &topic}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: rate, Remove: rate == 0}}}})
	c.check(err)
	c.check(got[0].Err)
	kafkatest.Eventually(c.t, patience, func() (bool, string) { return c.quota(topic) == rate, "the quota has not changed" })
}

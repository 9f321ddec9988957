package failover

import (
	"cmp"
	"context"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/linkstate"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/drift"
	"lockstep/topicsync/quota"
)

// Evidence is what applications have on the source, and no sync gives them on the target. The zero value says that nothing is known.
type Evidence struct {
	// ACLs counts the ACLs that the target lacks; nil if that is not known. Principals are whom they are for.
	ACLs       *int     `json:"acls,omitempty"`
	Principals []string `json:"principals,omitempty"`
	Users      []string `json:"users,omitempty"`  // the SCRAM users that the target lacks, each with a mechanism
	Framed     []string `json:"framed,omitempty"` // the topics with schema ids that no registry is known to have
}

// maxNames bounds each list of Evidence, so that its record stays below a megabyte.
const maxNames = 1000

// Survey returns new evidence for a node to store. framed is nil if the registries are known. It is optional work.
func (s *Standby) Survey(ctx context.Context, framed *schemas.Framed) Evidence {
	e, mirrors := s.Inventory.Stored().Evidence, s.mirrorNames(s.newScope(nil))
	before := e.Framed
	e.Framed = nil
	if framed != nil && !s.Src.IsArchive() {
		found := framed.Find(ctx, s.Src, s.Link, mirrors, before)
		e.Framed = found[:min(len(found), maxNames)]
	}
	return s.compareAccess(ctx, s.newScope(nil), e)
}

// compareAccess returns e with the ACLs and users that the target lacks now. After a failure other than a denial, they stay as in e.
func (s *Standby) compareAccess(ctx context.Context, scope linkstate.Scope, e Evidence) Evidence {
	topics, groups, moved := s.mirrorNames(scope), make(map[string]string), s.HandedOver()
	maps.DeleteFunc(topics, func(topic, _ string) bool { return moved[topic] })
	if len(topics) == 0 || s.Src.IsArchive() {
		return e
	}
	for group, bases := range s.Bases.All() {
		for k, b := range bases {
			if topics[k.Topic] != "" {
				groups[group] = cmp.Or(b.DstGroup, group)
			}
		}
	}
	ctx, done := waiting.Optional(ctx, sourceLimit(ctx, sourceTimeout))
	defer done()
	lacking, uses, err := acl.Lacking(ctx, s.Src, s.Dst, map[kmsg.ACLResourceType]map[string]string{kmsg.ACLResourceTypeTopic: topics, kmsg.ACLResourceTypeGroup: groups})
	if err == nil {
		principals := xslices.SortedKeys(lacking, func(b acl.Binding) string { return b.Principal })
		e.ACLs, e.Principals = new(len(lacking)), principals[:min(len(principals), maxNames)]
	} else if drift.Denied(err) {
		e.ACLs, e.Principals = nil, nil
	}
	if users, ok := quota.LackingUsers(ctx, s.Src, s.Dst, uses); ok {
		e.Users = users[:min(len(users), maxNames)]
	}
	return e
}

// scramSubject returns the subject of a user's name, which its mechanism follows after a space.
func scramSubject(user string) model.Subject {
	i := max(0, strings.LastIndexByte(user, ' '))
	return model.Subject{Principal: "User:" + user[:i], Name: strings.TrimSpace(user[i:]), Text: user}
}

// checkEvidence warns of what applications would miss on the target.
func (v *verdict) checkEvidence() {
	e := v.Inventory.Evidence
	switch {
	case v.Promotes[drift.ACL].Condition != drift.Off:
	case e.ACLs == nil:
		v.Put(finding.ACLsOff.New("acls.sync is false: no ACL of the source is on the target, so applications need their own there if the target has an authorizer", nil))
	case *e.ACLs > 0:
		v.Put(finding.ACLsOff.At(model.LevelWarning).About("acls.sync is false, and the target lacks "+phrase.Count(*e.ACLs, "ACL")+" of the link's topics and groups, for "+phrase.ListUpTo(namedItems, e.Principals),
			model.Say("create them on the target, or set acls.sync: true"), xslices.Map(e.Principals, func(name string) model.Subject { return model.Subject{Principal: name} })...))
	}
	if v.Promotes[drift.User].Condition != drift.OK { // otherwise a node's sync has named them
		for _, user := range e.Users {
			v.Add(finding.Draft{Kind: finding.UsersDiffer.For(string(drift.Missing)), Noun: "SCRAM user", Text: "missing on the target",
				Remedy: model.Say("create them there; passwords cannot be read from a broker")}, scramSubject(user))
		}
	}
	for _, topic := range xslices.Filter(e.Framed, v.covers) {
		v.Add(finding.Draft{Kind: finding.SchemasUnchecked.For("no_registry"), Text: "with schema ids that consumers may be unable to resolve after a failover",
			Remedy: model.Say("set schema_registry on both clusters, with the same url if one registry serves both; for another kind, such as AWS Glue, add TOPIC-value to schemas.exclude")}, model.OfTopic(topic))
	}
}

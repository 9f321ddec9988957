package validate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/pending"
	"lockstep/internal/kafka"
	"lockstep/internal/statelog"
	"lockstep/replicator/probe"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
)

// guarantee says whether a link's clusters give one of Lockstep's guarantees. It does not affect the exit code.
type guarantee struct {
	Link   string `json:"link"`
	Name   string `json:"name"`
	Result string `json:"result"` // yes, weaker, no or unknown
	Detail string `json:"detail"`
}

const (
	givenYes     = "yes"
	givenWeaker  = "weaker"
	givenNo      = "no"
	givenUnknown = "unknown"
)

// pair is a link's two clusters, and what the checks have found out about them.
type pair struct {
	link     config.Link
	src, dst *kafka.Cluster

	unchecked       bool                          // a cluster did not respond
	refused         bool                          // run would not start the link
	idle            bool                          // a reverse link that no failback has released
	warnedOfMarkers bool                          // libraries has added its finding
	seals           kafka.Seals                   // that the target offers
	acls            map[grants.Side]grants.Report // a side is missing if its ACLs could not be checked
	limited         []string                      // topics for whose new mirrors the target rejects unlimited retention
}

// guarantees returns the link's rows of the table.
func (p *pair) guarantees(ctx context.Context) (out []guarantee) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	for _, row := range []struct {
		name  string
		judge func(context.Context) (result, detail string)
	}{{"exactly-once", p.exactlyOnce}, {"seal", p.seal}, {"re-creation detection", p.recreation}, {"trimming", p.trimming}, {"ACLs", p.aclSync}} {
		g := guarantee{Link: p.link.Name, Name: row.name}
		switch {
		case p.refused:
			g.Result, g.Detail = givenNo, "the link would not start"
		case p.unchecked:
			g.Result, g.Detail = givenUnknown, "a cluster did not respond"
		default:
			g.Result, g.Detail = row.judge(ctx)
		}
		out = append(out, g)
	}
	return out
}

func (p *pair) exactlyOnce(ctx context.Context) (result, detail string) {
	if p.granted(grants.Source, grants.Topic, grants.Read) == givenNo || p.granted(grants.Target, grants.Topic, grants.Write) == givenNo {
		return givenNo, "records are not copied without the missing ACLs"
	}
	switch seal, _ := p.seal(ctx); seal {
	case givenYes:
		if len(p.link.Repartition) > 0 {
			return givenWeaker, "records of repartitioned topics can be written twice after a crash"
		}
		return givenYes, "each record is copied once and in order, also after a crash"
	case givenUnknown:
		return givenUnknown, "after a crash it depends on the seal"
	}
	return givenWeaker, "without a reliable seal, a batch that a crashed or frozen process delivers late can be written twice"
}

func (p *pair) seal(context.Context) (result, detail string) {
	if !p.link.WritesMarkers() {
		return givenNo, kafka.ErrMarkersOff.Error()
	}
	if !p.seals.Any() {
		return givenNo, fmt.Sprintf("cluster %s does not offer WriteTxnMarkers: %s", p.link.Target, kafka.WithoutSeal)
	}
	direct, needs := givenNo, "ALTER"
	if !p.seals.ByAlter {
		needs = "CLUSTER_ACTION"
	}
	if r, checked := p.acls[grants.Target]; p.seals.ByAlter || p.seals.Direct && checked && !r.Authorizer {
		direct = p.granted(grants.Target, grants.Cluster, grants.Alter)
	} else if p.seals.Direct {
		direct = givenUnknown // no check finds out whether CLUSTER_ACTION is granted
	}
	transaction := givenNo
	if p.seals.Transaction {
		transaction = p.granted(grants.Target, grants.TransactionalID, grants.Write)
	}
	switch {
	case direct == givenYes:
		return givenYes, "direct"
	case transaction == givenYes && p.seals.Direct:
		return givenYes, "by transaction; direct and faster with " + needs + " on the cluster"
	case transaction == givenYes:
		return givenWeaker, "by transaction, as seal_by_transaction allows; the target is not Apache Kafka, so that may not fence older producers"
	case direct == givenUnknown || transaction == givenUnknown:
		return givenUnknown, "the ACLs for it could not be checked; lockstep validate --probe tries it"
	}
	return givenNo, "the target's ACLs allow neither a direct seal nor one by transaction"
}

func (p *pair) recreation(ctx context.Context) (result, detail string) {
	var without []string
	for _, c := range []*kafka.Cluster{p.src, p.dst} {
		has, err := c.HasTopicIDs(ctx)
		if err != nil {
			return givenUnknown, err.Error()
		}
		if !has {
			without = append(without, c.Name())
		}
	}
	if len(without) == 0 {
		return givenYes, "by topic id"
	}
	return givenWeaker, "no topic ids on " + strings.Join(without, " and ") +
		": records are compared instead, so a recreated topic goes unnoticed if none is left to compare"
}

func (p *pair) trimming(ctx context.Context) (result, detail string) {
	switch {
	case !p.link.Configs.Sync:
		return givenNo, "configs.sync is false"
	case p.link.Configs.Retention != "open":
		return givenNo, "configs.retention is source, so mirrors expire records by themselves"
	case !p.link.Configs.Trims():
		return givenNo, "configs.exclude names a retention config, so mirrors expire records by themselves"
	}
	if err := configs.Trimming(ctx, p.dst); err != nil {
		return givenNo, err.Error()
	}
	switch granted := p.granted(grants.Target, grants.Topic, grants.Delete); {
	case granted == givenNo:
		return givenNo, "DELETE on the mirrors is missing, so they get the source's retention"
	case granted == givenUnknown:
		return givenUnknown, "DELETE on the mirrors could not be checked"
	case len(p.limited) > 0:
		return givenWeaker, "the target rejects unlimited retention for " + phrase.List(p.limited) + ", so it can delete records before the source does"
	}
	return givenYes, "mirrors delete only what the source has deleted"
}

func (p *pair) aclSync(ctx context.Context) (result, detail string) {
	if !p.link.ACLs.Sync {
		return givenNo, "acls.sync is false"
	}
	if err := acl.Check(ctx, p.src, p.dst); err != nil {
		return givenNo, err.Error()
	}
	switch p.granted(grants.Target, grants.Cluster, grants.Alter) {
	case givenNo:
		return givenNo, "ALTER on cluster " + p.link.Target + " is missing"
	case givenUnknown:
		return givenUnknown, "ALTER on cluster " + p.link.Target + " could not be checked"
	}
	return givenYes, "synced in mode " + p.link.ACLs.Mode
}

// granted reports whether the link's user has an operation on all resources of a kind that it needs it for. What only drills,
// probes, cuts and links remove need does not count.
func (p *pair) granted(side grants.Side, resource grants.Resource, op grants.Operation) string {
	r, checked := p.acls[side]
	is := func(g grants.Grant) bool { return g.Resource == resource && g.Operation == op && !p.besideCopy(g) }
	switch {
	case slices.ContainsFunc(r.Missing, is), slices.ContainsFunc(r.Options, is):
		return givenNo
	case !checked, slices.ContainsFunc(r.Unknown, is):
		return givenUnknown
	}
	return givenYes
}

func (p *pair) besideCopy(g grants.Grant) bool {
	switch g.Name.Text {
	case cut.OffsetsTopic, pending.Topic(p.link.Name):
		return true
	case statelog.Topic(p.link.Name):
		return g.Operation == grants.Delete
	}
	return strings.HasPrefix(g.Name.Text, config.DrillTopics) || strings.HasPrefix(g.Name.Text, probe.TopicPrefix)
}

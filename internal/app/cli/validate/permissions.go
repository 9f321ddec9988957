package validate

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/checkpoint/mm2"
	"lockstep/config"
	"lockstep/failover/failback"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/cut"
	"lockstep/internal/feature/pending"
	"lockstep/internal/statelog"
	"lockstep/replicator/probe"
	"lockstep/replicator/term"
)

// permissions checks that the link's users have the ACLs that its configuration needs, on both clusters.
func (v *validator) permissions(ctx context.Context, p *pair) {
	l := p.link
	var src, dst []string
	for name, t := range v.metas[l.Source].Topics {
		if ok, _ := l.Selects(name); ok && !t.Internal {
			src, dst = append(src, name), append(dst, l.TargetTopic(name))
		}
	}
	slices.Sort(src)
	slices.Sort(dst)
	v.permissionsOn(ctx, p, grants.Source, l.Source, v.sourceOwn(l, src))
	own := v.targetOwn(ctx, l, dst)
	if !p.unchecked && !p.seals.Any() {
		own.TransactionalID = ""
	}
	v.permissionsOn(ctx, p, grants.Target, l.Target, own)
	if _, err := failback.Reverse(v.cfg.Links, l); err == nil && p.acls[grants.Target].Authorizer {
		v.failbackPermissions(ctx, l, grants.Needed(l, grants.Target, own))
	}
}

// failbackPermissions warns of the ACLs that only a failback needs on the link's target. The link copies without them.
func (v *validator) failbackPermissions(ctx context.Context, l config.Link, ofLink []grants.Grant) {
	tail := failback.TailTopic(l.Name)
	_, exists := v.metas[l.Target].Topics[tail]
	needed := grants.NeededByFailback(tail, exists, ofLink)
	if len(needed) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	f, _ := v.checkGrants(ctx, l.Target, "a failback of link "+l.Name, "link", needed, nil)
	if f.Result == resultFailed {
		f.Result, f.Detail = resultWarning, f.Detail+": a failback cannot export records that were never copied"
	}
	v.found = append(v.found, f)
}

// sourceOwn returns the link's resources on the source: the given topics, and those for readers of MirrorMaker 2.
func (v *validator) sourceOwn(l config.Link, topics []string) grants.Own {
	own, names := grants.Own{Existing: topics, Read: v.copiedHeartbeats(l)}, mm2.NamesOf(l)
	if l.MirrorMaker.Writes(config.OffsetSyncs) && l.MirrorMaker.OffsetSyncs == "source" {
		own.Kept = []string{names.OffsetSyncs(true)}
	}
	if l.MirrorMaker.Writes(config.SourceHeartbeats) {
		own.Offered = []string{names.Heartbeats()}
	}
	return own
}

// copiedHeartbeats returns the source's heartbeats topics that the link copies. The first may not exist yet.
func (v *validator) copiedHeartbeats(l config.Link) []string {
	topics := slices.AppendSeq([]string{mm2.NamesOf(l).Heartbeats()}, maps.Keys(v.metas[l.Source].Topics))
	return slices.DeleteFunc(topics, func(t string) bool { return !l.CopiesHeartbeats(t) })
}

func (v *validator) targetOwn(ctx context.Context, l config.Link, topics []string) grants.Own {
	own := grants.Own{Existing: topics, State: statelog.Topic(l.Name), TransactionalID: term.TransactionalID(l.Name), Old: v.old(ctx, l.Target)}
	if l.KeepsTransactions() {
		own.Pending = pending.Topic(l.Name)
	}
	if v.probes {
		own.Scratch = probe.TopicPrefix
	}
	m, names := l.MirrorMaker, mm2.NamesOf(l)
	if m.Writes(config.Heartbeats) {
		own.Written = append(own.Written, names.Heartbeats())
	}
	if m.Writes(config.HeartbeatCopies) && !m.HasPolicy() {
		own.Written = append(own.Written, names.RemoteHeartbeats())
	}
	for _, topic := range v.copiedHeartbeats(l) {
		own.Written = append(own.Written, l.TargetTopic(topic))
	}
	if m.Writes(config.Checkpoints) {
		own.Kept = append(own.Kept, names.Checkpoints())
	}
	if m.Writes(config.OffsetSyncs) && m.OffsetSyncs != "source" {
		own.Kept = append(own.Kept, names.OffsetSyncs(false))
	}
	return own
}

// old reports whether a cluster has brokers before Kafka 2.8, which know no DescribeCluster.
func (v *validator) old(ctx context.Context, cluster string) bool {
	caps, err := v.clusters[cluster].Capabilities(ctx)
	return err == nil && !caps.Offers(kmsg.DescribeCluster)
}

func (v *validator) permissionsOn(ctx context.Context, p *pair, side grants.Side, cluster string, own grants.Own) {
	l := p.link
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	own.Snapshots = v.cfg.Snapshots.Every > 0 && slices.Contains(v.cfg.SnapshotClusters(), cluster)
	needed := grants.Needed(l, side, own)
	checked := own.Existing
	if l.KeepsTransactions() && side == grants.Source {
		checked = append(slices.Clone(checked), cut.OffsetsTopic) // a grant for all topics may exclude it
	}
	f, r := v.checkGrants(ctx, cluster, "link "+l.Name, "link", needed, checked)
	if r != nil {
		p.acls[side] = *r
	}
	v.found = append(v.found, f)
}

// checkGrants returns the finding on the ACLs that a link or an archive needs on a cluster, and their report, or nil if they cannot be read.
func (v *validator) checkGrants(ctx context.Context, cluster, purpose, user string, needed []grants.Grant, topics []string) (f finding, report *grants.Report) {
	f = finding{What: fmt.Sprintf("permissions on cluster %s for %s", cluster, purpose), Result: resultOK}
	r, err := grants.Look(ctx, v.clusters[cluster], needed, topics)
	if err == nil {
		report = &r
		err = f.permissions(user, r, v.admin(cluster))
	}
	if err != nil {
		f.Result, f.Detail = resultWarning, "not checked: "+err.Error()
	}
	return f, report
}

// admin returns a function that gives the brokers and principal for the printed kafka-acls.sh commands. That function fails if
// the principal cannot be determined.
func (v *validator) admin(cluster string) func() (grants.Admin, error) {
	c := v.cfg.Clusters[cluster]
	return func() (grants.Admin, error) {
		who, err := v.clusters[cluster].Principal()
		return grants.Admin{Bootstrap: strings.Join(c.Brokers, ","), Principal: who}, err
	}
}

// permissions fills the finding from a check of a cluster's ACLs. user is "link" or "archive".
func (f *finding) permissions(user string, r grants.Report, admin func() (grants.Admin, error)) error {
	if !r.Authorizer {
		f.Detail = "none needed (the cluster has no authorizer)"
		return nil
	}
	a, err := admin()
	if err != nil {
		return err
	}
	var parts []string
	say := func(result, format string, gs []grants.Grant) {
		if len(gs) > 0 {
			f.Result = worse(f.Result, result)
			parts = append(parts, fmt.Sprintf(format, phrase.GroupedCount(len(gs), "grant")))
		}
	}
	configured := xslices.Filter(r.Options, func(g grants.Grant) bool { return g.Configured })
	r.Options = xslices.Filter(r.Options, func(g grants.Grant) bool { return !g.Configured })
	say(resultFailed, "%s missing", r.Missing)
	say(resultWarning, "%s not found, without which the link copies, but not as configured", configured)
	say(resultWarning, "%s granted for the existing topics, but not for future ones", r.Later)
	say(resultWarning, "%s could not be checked: the cluster does not report them", r.Unknown)
	for _, b := range r.Barred {
		f.Result = resultFailed
		parts = append(parts, fmt.Sprintf("%s is granted, but a deny ACL overrides it on %s", b.Grant, phrase.List(b.Topics)))
		f.Remedy = "kafka-acls.sh --list --topic NAME shows the ACLs of a topic, and --remove --deny-principal removes one. If the topic has no deny ACL, " +
			"its first ACL has ended allow.everyone.if.no.acl.found: grant the operation on that topic"
	}
	if len(parts) == 0 {
		parts = append(parts, "everything that the "+user+"'s configuration needs")
	}
	if n := len(r.Options); n > 0 {
		parts = append(parts, phrase.GroupedCount(n, "grant")+" missing, but optional")
	}
	f.Detail, f.Grants, f.Options = strings.Join(parts, "; "), grants.Lines(a, slices.Concat(r.Missing, configured, r.Later)), grants.Lines(a, slices.Concat(r.Unknown, r.Options))
	for _, l := range f.Grants {
		f.Commands = append(f.Commands, l.Command)
	}
	return nil
}

func worse(a, b string) string {
	if a == resultFailed || b == resultOK {
		return a
	}
	return b
}

// printGrants prints the commands that grant the missing ACLs, below the table and on their own lines, so that they can be copied.
func (a *app) printGrants(found []finding) error {
	var b strings.Builder
	show := func(title string, lines []grants.Line) {
		if len(lines) > 0 {
			fmt.Fprintf(&b, "\n%s:\n", title)
		}
		for _, l := range lines {
			fmt.Fprintf(&b, "\n# %s\n%s\n", l.For, l.Command)
		}
	}
	for _, f := range found {
		show("missing "+f.What+", to be granted by an administrator", f.Grants)
		show("options, "+f.What, f.Options)
	}
	_, err := fmt.Fprint(a.Stdout, ui.Harmless(b.String()))
	return err
}

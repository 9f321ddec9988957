package diagnosis

import (
	"cmp"
	"errors"
	"net"
	"strings"
	"time"

	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
)

// The kinds of causes for a cluster that does not respond, or that rejects Lockstep's connections.
var (
	sourceDown, sourceLogin = finding.SourceDown.Name, finding.SourceLogin.Name
	targetDown, targetLogin = finding.TargetDown.Name, finding.SourceLogin.Of("target").Name
)

// Outage is a cluster whose metadata cannot be read.
type Outage struct {
	Since time.Time
	Err   error // nil if it is not known
}

// detail returns the part of the error that names the broker.
func (o *Outage) detail() string {
	if e, ok := errors.AsType[*kafka.ConnectError](o.Err); ok && e.Remedy == "" {
		return e.Cause
	} else if ok {
		return e.Error()
	}
	if e, ok := errors.AsType[*net.OpError](o.Err); ok {
		return e.Error()
	}
	if o.Err == nil {
		return ""
	}
	return o.Err.Error()
}

// rejected adds the cause for a cluster that is up, but whose TLS handshake or login fails. That is no reason for a failover.
func (d *diagnosis) rejected(o *Outage, kind, cluster string) bool {
	e, ok := errors.AsType[*kafka.ConnectError](o.Err)
	if !ok || !e.Rejected() {
		return false
	}
	d.add(finding.Named(kind), model.Cause{Summary: "Lockstep cannot log in to " + cluster, Since: o.Since, Detail: e.Cause,
		Cost: "copying stops, though the cluster's applications may be working", Next: []model.NextStep{{Text: e.Remedy}}})
	return true
}

func (d *diagnosis) sourceOutage() {
	o, link := d.Source, &d.Link
	if o == nil || d.rejected(o, sourceLogin, link.Source) {
		return
	}
	c := d.add(finding.SourceDown.At(model.LevelUnsafe), model.Cause{Summary: "the source, " + link.Source + ", does not respond",
		Since: o.Since, Detail: o.detail(), Cost: lossText(link.SafeToFailOver.SourceDown)})
	if link.Staging {
		c.Cost, c.Runbook = "nothing is copied until it responds", finding.LaneBlocked.Runbook
		c.Next = []model.NextStep{checkBrokers("check its brokers and the network", link.SourceBrokers)}
		return
	}
	if d.ActiveActive {
		c.Cost = "its newest records reach " + link.Target + " only when it returns"
		c.Next = []model.NextStep{checkBrokers("check it from its own network", link.SourceBrokers),
			{Text: "the clusters are active/active, so do not fail over: only move the clients to " + link.Target}}
		return
	}
	c.Next = []model.NextStep{checkBrokers("a network cut looks the same. Before you fail over, check the source from its own network", link.SourceBrokers)}
	if !d.plan {
		c.Next = append(c.Next, model.NextStep{Text: "if that fails too, and you cannot wait", Command: model.CmdFailoverPlan.With(link.Name, "").Line})
	}
	if d.Renames {
		c.Next = append(c.Next, model.NextStep{Text: "if the clusters are active/active, do not fail over: only move the clients"})
	}
}

func lossText(down *api.SourceDown) string {
	switch {
	case down == nil || down.Records == nil:
		return "nothing is copied, and how many records the target lacks is not known"
	case *down.Records == 0:
		return "the loss is not known yet; everything seen until then is copied"
	}
	return "what a failover loses " + NotKnownYet(*down.Records)
}

func (d *diagnosis) targetOutage() {
	o, link := d.Target, &d.Link
	if o == nil || d.rejected(o, targetLogin, link.Target) {
		return
	}
	c := d.add(finding.TargetDown, model.Cause{Summary: "the target, " + link.Target + ", does not respond",
		Since: o.Since, Detail: o.detail(),
		Cost: "there is no standby, and records that expire on " + link.Source + " meanwhile are never copied",
		Next: []model.NextStep{checkBrokers("repair it or the network to it. Copying resumes once this works", link.TargetBrokers)}})
	switch {
	case link.State == api.LinkStateFailedOver:
		c.Cost, c.Next[0].Text = "it is the only cluster with the records written since the failover", "check it from its own network"
	case link.Staging:
		c.Cost = "nothing is copied until it responds"
	case d.find(sourceDown) != nil:
		c.Next[0].Text = "neither cluster responds, so check this node's network first"
		source := d.find(sourceDown)
		source.Next = source.Next[:1] // a failover needs the target
	}
}

// checkBrokers returns a step with Kafka's own connection test.
func checkBrokers(text string, brokers []string) model.NextStep {
	if len(brokers) == 0 {
		return model.NextStep{Text: text}
	}
	const enough = 3
	return model.NextStep{Text: text, Command: "kafka-broker-api-versions.sh --bootstrap-server " + phrase.ShellWord(strings.Join(brokers[:min(len(brokers), enough)], ","))}
}

// outage returns the cause for a cluster that cannot be used, the target's before the source's; nil if both can.
func (d *diagnosis) outage() *model.Cause {
	return cmp.Or(d.find(targetDown, targetLogin), d.find(sourceDown, sourceLogin))
}

// IsOutage reports whether a cause is a cluster that does not respond.
func IsOutage(c model.Cause) bool { return c.Kind == sourceDown || c.Kind == targetDown }

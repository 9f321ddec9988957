package validate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/config"
	"lockstep/internal/app/apitls"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/replicator/probe"
)

// finding is the result of one check.
type finding struct {
	What   string `json:"what"`
	Result string `json:"result"` // ok, warning or failed
	Detail string `json:"detail"`
	Remedy string `json:"remedy,omitempty"`
	// RoundTripSeconds is set in the finding of a cluster whose round trip was measured.
	RoundTripSeconds float64 `json:"round_trip_seconds,omitempty"`
	// Commands grant the missing ACLs, and Grants adds the purpose of each. Options are the ACLs that Lockstep can do without, or
	// that may exist already.
	Commands []string      `json:"commands,omitempty"`
	Grants   []grants.Line `json:"-"`
	Options  []grants.Line `json:"options,omitempty"`

	main bool // it is printed without --verbose even if it is ok
}

const (
	resultOK      = "ok"
	resultWarning = "warning"
	resultFailed  = "failed"
)

// app holds the commands of this package.
type app struct {
	*command.Env
	verbose bool
}

// Command returns lockstep validate.
func Command(e *command.Env, sampling Sampling) *cobra.Command {
	a := &app{Env: e}
	var tries bool
	c := &cobra.Command{
		Use:   "validate",
		Short: "Check the configuration and both clusters",
		Long: `Check the configuration and what it needs from both clusters. Missing ACLs are printed as
kafka-acls.sh commands. Each topic that would not be copied is named with its remedy. For a link
that has run, it prints whether a failover would be safe now. The configs of a missing state topic
and of missing mirrors are tried in validate-only requests. Masks are tried on a few recent records
and on the registry's schemas, to name those that need optional: true or cannot search a field. It
names the entries of allow that are not strict. For an archive, it checks the store, the key, the
topics and the ACLs.

It also says what each link's clusters give: no duplicates after a crash, seal, re-creation
detection, trimming and ACLs. Each is yes, weaker, no or unknown, and none changes the exit code.

It warns if the brokers' socket buffers limit a partition to less than about 10 MB/s at the
measured round trip. Warnings do not change the exit code.

Only --probe changes anything: it tests sequences, epochs, markers and deletions on a scratch
topic of each target, and deletes that topic. The topic and its transactional ids start with
"lockstep.probe.". Exit code 3 means that a guarantee does not hold on these brokers.`,
		Example: `  lockstep validate
  lockstep validate -c lockstep.yaml --probe`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.CheckOutput("table", "json", "csv"); err != nil {
				return err
			}
			cfg, err := a.LoadAsService(cmd)
			if err != nil {
				return err
			}
			for _, w := range cfg.Warnings {
				ui.Printf(a.Stderr, "warning: %s\n", w)
			}
			if t := cfg.API.TLS; t != nil {
				if _, err := apitls.Load(t.CertFile, t.KeyFile, nil); err != nil {
					return ui.Usage(fmt.Errorf("api.tls: %w", err))
				}
			}
			if tries && a.Output == "csv" {
				return ui.Usage(errors.New("--probe prints table, json"))
			}
			found, err := validate(cmd.Context(), cfg, tries, sampling, command.NewLogger(a.Stderr, config.Log{Level: "error"}))
			if err != nil {
				return err
			}
			if tries {
				return a.conclude(found, a.probeAndPrint(cmd.Context(), cfg, found))
			}
			return a.conclude(found, errors.Join(a.printReport(found), failedChecks(found.Checks)))
		},
	}
	c.Flags().BoolVar(&tries, "probe", false, "test each target's brokers on a scratch topic")
	c.Flags().BoolVar(&a.verbose, "verbose", false, "also print each check that passed")
	config.AddFlags(c.Flags())
	return c
}

// report is the output of validate.
type report struct {
	Checks     []finding      `json:"checks"`
	Guarantees []guarantee    `json:"guarantees"`
	Probes     []probe.Report `json:"probes,omitempty"`
	Schema     int            `json:"schema"`

	hasRun bool // a link has a state topic
}

func (a *app) printReport(r report) error {
	if a.Output != "table" {
		return a.Print(r, csvTable(r))
	}
	writeChecks(a.Stdout, r.Checks, a.verbose)
	writeGuarantees(a.Stdout, r.Guarantees, a.verbose)
	return errors.Join(a.printGrants(r.Checks), a.printProbes(r.Probes))
}

// probeAndPrint probes even if checks have failed, because the brokers may allow more than the checks could see.
func (a *app) probeAndPrint(ctx context.Context, cfg *config.Config, r report) (err error) {
	r.Probes, err = a.probeTargets(ctx, cfg)
	if err = errors.Join(a.printReport(r), failedChecks(r.Checks), err); err != nil {
		return err
	}
	return brokenPromises(r.Probes)
}

// csvTable has the guarantees as further rows of the checks.
func csvTable(r report) *ui.Table {
	t := &ui.Table{Head: []string{"CHECK", "RESULT", "DETAIL"}}
	for _, f := range r.Checks {
		t.Add(f.What, f.Result, ui.OneLine(f.Detail))
		if f.Remedy != "" {
			t.Add("", "what to do", f.Remedy)
		}
		for _, line := range f.Commands {
			t.Add("", "what to do", line)
		}
	}
	for _, g := range r.Guarantees {
		t.Add("link "+g.Link+" guarantee "+g.Name, g.Result, ui.OneLine(g.Detail))
	}
	return t
}

// validate checks every cluster, link and archive; with probes, also the ACLs that --probe needs. An error means that no check
// could run.
func validate(ctx context.Context, cfg *config.Config, probes bool, sampling Sampling, log *slog.Logger) (report, error) {
	all := standby.NewClusters(cfg, log)
	defer all.Close()
	clusters, err := dialAll(all)
	if err != nil {
		return report{}, err
	}
	v := &validator{cfg: cfg, clusters: clusters, probes: probes, metas: make(map[string]kafka.Meta), unsupported: make(map[string]bool),
		found: []finding{{What: "configuration", Result: resultOK, Detail: phrase.GroupedCount(len(cfg.Clusters), "cluster") + ", " + phrase.GroupedCount(len(cfg.Links), "link")}}}
	for _, name := range command.SortedKeys(clusters) {
		v.cluster(ctx, name)
		v.registry(ctx, name)
	}
	var guarantees []guarantee
	hasRun := false
	for _, l := range cfg.Links {
		dst, err := all.Target(l)
		if err != nil {
			return report{}, fmt.Errorf("cluster %s: %w", l.Target, err)
		}
		p := &pair{link: l, src: clusters[l.Source], dst: dst, acls: make(map[grants.Side]grants.Report)}
		v.link(ctx, p)
		v.schemas(ctx, l)
		v.masks(ctx, l, sampling.Masks)
		v.keys(ctx, l, sampling.Keys)
		guarantees = append(guarantees, p.guarantees(ctx)...)
		_, ran := v.metas[l.Target].Topics[statelog.Topic(l.Name)]
		hasRun = hasRun || ran
		if ran && l.Allows().Failover && !p.idle {
			v.found = append(v.found, verdictChecks(ctx, cfg, p, log)...)
		}
	}
	for _, a := range cfg.Archives {
		v.archive(ctx, a, log)
	}
	v.collisions()
	return report{Schema: 1, Checks: v.found, Guarantees: guarantees, hasRun: hasRun}, nil
}

// dialAll prepares the clients of all clusters.
func dialAll(all standby.Clusters) (map[string]*kafka.Cluster, error) {
	out := make(map[string]*kafka.Cluster)
	for name := range all.Config.Clusters {
		k, err := all.Named(name)
		if err != nil {
			return nil, fmt.Errorf("cluster %s: %w", name, err)
		}
		out[name] = k
	}
	return out, nil
}

type validator struct {
	cfg      *config.Config
	clusters map[string]*kafka.Cluster
	probes   bool
	metas    map[string]kafka.Meta
	found    []finding

	unsupported map[string]bool // clusters that do not offer Metadata
}

func (v *validator) add(what, result, detail, remedy string) {
	v.found = append(v.found, finding{What: what, Result: result, Detail: detail, Remedy: remedy})
}

func (v *validator) cluster(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	meta, err := v.clusters[name].Metadata(ctx)
	v.unsupported[name] = kafka.Unsupported(err)
	if v.unsupported[name] {
		return // its links report that
	}
	if err != nil {
		detail, remedy := connectFinding(err, name)
		v.add("cluster "+name, resultFailed, detail, remedy)
		return
	}
	v.metas[name] = meta
	for _, err := range v.clusters[name].Unreachable(ctx, meta) {
		v.add("cluster "+name+" brokers", resultWarning, err.Error(), "start that broker, or check its advertised.listeners and the network to it")
	}
	if all, _ := v.clusters[name].AllBrokers(ctx); len(all.Down()) > 0 {
		v.add("cluster "+name+" brokers", resultWarning, kafka.BrokersAre(all.Down(), "down"), kafka.UnregisterAdvice.String())
	}
	for _, wrong := range v.clusters[name].WrongAddresses(ctx) {
		result := resultFailed
		if wrong.Unproven {
			result = resultWarning
		}
		v.add("cluster "+name+" addresses", result, wrong.Error(), kafka.AddressRemedy)
	}
	detail := fmt.Sprintf("id %s, %s, %s visible", meta.ClusterID, phrase.GroupedCount(len(meta.Brokers), "broker"), phrase.GroupedCount(len(meta.Topics), "topic"))
	v.found = append(v.found, v.distance(ctx, name, finding{What: "cluster " + name, Result: resultOK, Detail: detail, main: true})...)
}

// requests adds a finding for each request that a cluster of the link lacks, if that stops the link or weakens a promise.
func (v *validator) requests(ctx context.Context, p *pair, side kafka.Side, c *kafka.Cluster) {
	if _, reachable := v.metas[c.Name()]; !reachable && !v.unsupported[c.Name()] {
		p.unchecked = true
		return
	}
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	what := "link " + p.link.Name + " requests"
	lacks, err := c.CheckRequests(ctx, side, p.link)
	if err == nil && side == kafka.Target {
		var caps kafka.Capabilities
		caps, err = c.Capabilities(ctx)
		p.seals = caps.Seals()
	}
	if err != nil {
		_, refused := errors.AsType[*kafka.UnsupportedBrokerError](err)
		p.refused, p.unchecked = p.refused || refused, true
		v.add("cluster "+c.Name()+" versions", resultFailed, err.Error(), "")
	}
	for _, lack := range lacks {
		if lack.Effect == kafka.Weaker && (!lack.Off || p.link.ReverseOf == "") { // the key is the forward link's
			v.add(what, resultWarning, lack.String(), "")
		}
	}
}

// connectFinding returns the cause of a failed connection, and the remedy.
func connectFinding(err error, name string) (detail, remedy string) {
	if known, ok := errors.AsType[*kafka.ConnectError](err); ok && known.Remedy != "" {
		return known.Cause, known.Remedy
	}
	if _, reason := kafka.Classify(err); reason == model.ReasonNotAuthorized {
		return err.Error(), "check clusters." + name + ".tls and sasl, and the user's ACLs"
	}
	return err.Error(), "check clusters." + name + ".brokers, and that every address the brokers advertise is reachable from here"
}

func (v *validator) link(ctx context.Context, p *pair) {
	l := p.link
	v.requests(ctx, p, kafka.Source, p.src)
	if v.requests(ctx, p, kafka.Target, p.dst); p.refused {
		return
	}
	src, okSrc := v.metas[l.Source]
	dst, okDst := v.metas[l.Target]
	if !okSrc || !okDst {
		v.add("link "+l.Name, resultFailed, "not checked: a cluster is unreachable", "")
		return
	}
	p.refused = src.ClusterID == dst.ClusterID
	if p.refused {
		same := kafka.ExplainSameID(l.Source, l.Target, src, dst)
		v.add("link "+l.Name, resultFailed, same.Cause, same.Remedy)
		return
	}
	v.topics(l, src, dst)
	v.patterns("link "+l.Name+" topics", l, command.SortedKeys(src.Topics))
	v.slice(ctx, l, src)
	v.linkTransactions(ctx, p)
	before := len(v.found)
	if v.stateTopic(ctx, l) {
		v.mirrors(ctx, p)
	} else {
		p.refused = failedChecks(v.found[before:]) != nil
	}
	v.permissions(ctx, p)
}

// patterns warns of topic patterns that probably do not select what was meant.
func (v *validator) patterns(what string, l config.Link, topics []string) {
	for _, w := range l.SelectionWarnings(topics) {
		if !strings.HasPrefix(w, "no topic is selected") { // the caller has said so
			v.add(what, resultWarning, w, "")
		}
	}
	for _, u := range l.Unmatched(topics) {
		if l.ReverseOf != "" { // its topics exist only once the other link has run
			break
		}
		v.add(what, resultWarning, fmt.Sprintf("topics.include %q matches no topic of %s", u.Pattern, l.Source), u.Hint)
	}
}

const noTopicsRemedy = "check topics.include and topics.exclude, and that the user may describe the topics on "

func (v *validator) topics(l config.Link, src, dst kafka.Meta) {
	selected, missing, partitions := 0, 0, 0
	for name, t := range src.Topics {
		if ok, _ := l.Selects(name); !ok || t.Internal {
			continue
		}
		selected++
		partitions += len(t.Parts)
		if _, ok := dst.Topics[l.TargetTopic(name)]; !ok {
			missing++
		}
	}
	detail := fmt.Sprintf("selected: %s with %s; not yet on %s: %s", phrase.GroupedCount(selected, "topic"), phrase.GroupedCount(partitions, "partition"), l.Target, phrase.GroupedCount(missing, "topic"))
	if selected == 0 && l.ReverseOf == "" {
		v.add("link "+l.Name+" topics", resultWarning, detail, noTopicsRemedy+l.Source)
		return
	}
	v.found = append(v.found, finding{What: "link " + l.Name + " topics", Result: resultOK, Detail: detail, main: l.ReverseOf == ""})
}

// stateTopic checks the state topic without creating or changing it. It reports whether a link would start with it.
func (v *validator) stateTopic(ctx context.Context, l config.Link) (usable bool) {
	ctx, cancel := context.WithTimeout(ctx, standby.RequestTimeout)
	defer cancel()
	log := statelog.New(v.clusters[l.Target], l.Name, statelog.Options{})
	defer log.Close()
	what := "link " + l.Name + " state topic"
	exists, err := log.Exists(ctx)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		v.add(what, resultWarning, "not checked: "+log.Topic()+" may not be described", "see the missing permissions on cluster "+l.Target)
		return false
	case err != nil:
		v.add(what, resultFailed, err.Error(), "")
		return false
	case !exists:
		return v.newStateTopic(ctx, what, l, log)
	}
	var wrong *statelog.SettingsError
	switch err := cmp.Or(log.Check(ctx), log.CheckWritable(ctx)); {
	case errors.Is(err, kafka.ErrBrokersDown):
		v.add(what, resultFailed, err.Error(), "")
	case errors.As(err, &wrong):
		for _, w := range wrong.Wrong {
			v.add(what, resultFailed, fmt.Sprintf("%s is %s, must be %s (%s)", w.Setting, w.Is, w.Want, w.Why), w.Repair.String())
		}
	case err != nil:
		v.add(what, resultWarning, err.Error(), "")
	default:
		v.add(what, resultOK, log.Topic()+" has the right settings", "")
		return true
	}
	return false
}

func (v *validator) collisions() {
	topics := make(map[string][]string)
	for name, m := range v.metas {
		topics[name] = command.SortedKeys(m.Topics)
	}
	for _, c := range config.Collisions(v.cfg.Links, topics) {
		v.add("topic names", resultFailed, c.String(), "")
	}
}

// Package restore restores an archive into a cluster. It serves one commit as the source cluster of a link, runs that link
// once, verifies the copy, and promotes the topics by a failover, unless staging rules apply. It owns that link's state topic
// on the target, which holds all progress. Read plan.go first, then run.go.
//
// A commit is the archive's state at one time, not a committed offset. An archive.Run is the archived log of one partition. To
// place a group is to commit its translated offsets on the target.
package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"lockstep/checkpoint"
	"lockstep/config"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/archive/serve"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/schemas"
	"lockstep/internal/when"
)

// Options are the flags of lockstep restore.
type Options struct {
	Archive *archive.Archive
	Target  config.Cluster
	At      when.Moment // zero is the newest commit

	Topics, Groups       []string // names or patterns; empty is all
	Rename, RenameGroups string
	Configs              []Config // later ones win
	NoGroups             bool
	ACLs, Quotas         bool
	Skips                []Skip
	IncludeExpired       bool
	Offsets              string // map or preserve, as in a link; empty is map
	Reserve              *int64 // as in model.FailoverOptions
	Transactions         string // see CheckTransactions
	ReplicationFactor    int
	NoVerify, Force      bool
	Reason               string
	Log                  *slog.Logger

	NoSchemas                  bool
	RewriteKeys, RewriteValues []string     // topics whose records get the ids that the target's registry chooses
	Rules                      *config.Link // a staging link whose rules apply; nil is none
	NamesOfLink                bool         // use topics.rename and topics.renames of the Rules link in place of Rename
	// Staging are the staging links whose rules a restore without Rules must not bypass.
	Staging []StagingLink
}

// ErrOptions is wrapped by the errors about invalid options.
var ErrOptions = errors.New("invalid flag")

// Restore is a planned restore. The caller closes it.
type Restore struct {
	Plan Plan

	o      Options
	dst    *kafka.Cluster
	state  *archive.State
	server *serve.Server
	cfg    *config.Config

	recordOptions string          // see Options.describeRecordOptions
	notWhole      string          // see ApplyCut
	schemas       *schemas.Backup // nil if the archive has none
	stopSchemas   func()

	oldestTimestamp map[string]int64                             // by non-empty topic, in ms: at most the timestamp of any partition's first batch
	groupPartitions map[string][]checkpoint.Key                  // partitions with a committed offset, by group; all named as on the target
	staleLinks      []string                                     // earlier restores without records, whose state topics are to be deleted
	flagConfigs     map[string]map[string]string                 // Options.Configs by topic and key
	relaxed         atomic.Pointer[map[string]map[string]string] // lenient configs by topic; see relaxConfigs
	progress        atomic.Pointer[func() Progress]
}

// New plans a restore, and changes nothing.
func New(ctx context.Context, o Options) (*Restore, error) {
	if err := cmp.Or(o.checkOffsets(), CheckTransactions(o.Transactions)); err != nil {
		return nil, err
	}
	if o.Rules != nil && o.NamesOfLink {
		o.Rename = cmp.Or(o.Rules.Topics.Rename, "{topic}")
	}
	recordOptions, err := o.describeRecordOptions()
	if err != nil {
		return nil, err
	}
	dst, err := kafka.Dial(o.Target, kafka.Options{Logger: o.Log})
	if err != nil {
		return nil, err
	}
	r := &Restore{o: o, dst: dst, recordOptions: recordOptions}
	if err := r.plan(ctx); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Close closes the clients and the server.
func (r *Restore) Close() {
	r.dst.Close()
	if r.server != nil {
		r.server.Close()
	}
	if r.stopSchemas != nil {
		r.stopSchemas()
	}
}

// linkPrefix is the same for all restores that differ only in their time, or in options that do not affect records.
func (r *Restore) linkPrefix() string { return r.linkPrefixOf(r.state.IsCut()) }

func (r *Restore) linkPrefixOf(atCut bool) string {
	options := r.recordOptions
	if atCut {
		options += " transactions whole"
	}
	hash := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %t%s", r.state.Archive, slices.Sorted(slices.Values(r.o.Topics)), r.o.Rename, r.o.IncludeExpired, options))
	return fmt.Sprintf("restore-%x-", hash[:4])
}

// linkTemplate gets its values as JSON, which is YAML too. The clusters are replaced after it is loaded.
const linkTemplate = `
clusters:
  archive: {brokers: ["archive.invalid:9092"], schema_registry: {url: "http://archive.invalid"}}
  target: {brokers: ["target.invalid:9092"], schema_registry: {url: "http://target.invalid"}}
limits: {buffer_bytes: 64MiB}
links:
  - name: %s
    source: archive
    target: target
    replication_factor: %d
    offsets: %s
    topics: {include: %s, exclude: %s, rename: %s, renames: %s}
    groups: {sync: %t, include: %s, exclude: [], rename: %s, connect_sinks: false}
    configs: {force: true}
    acls: {sync: %t}
    quotas: {sync: %t}
    schemas: {sync: %t, rewrite_keys: %s, rewrite_values: %s}
`

var flagOfKey = map[string]string{
	"links[0].topics.rename": "--rename", "links[0].groups.rename": "--rename-groups", "links[0].groups.include": "--groups",
	"links[0].replication_factor": "--replication-factor", "links[0].schemas.rewrite_keys": "--rewrite-keys",
	"links[0].schemas.rewrite_values": "--rewrite-values", "links[0].schemas.sync": "--topics",
}

// configure builds the configuration of the link. Its clusters are placeholders until serve replaces them.
func (r *Restore) configure(topics []string) (err error) {
	o := r.o
	all := config.Archive{Topics: config.ArchiveTopics{Include: []string{".*"}}}.Selection()
	var include, exclude []string
	if len(o.Topics) == 0 && o.Rules != nil { // the staging link's patterns also keep other topics' schema subjects out of staging
		include, exclude = slices.Clone(o.Rules.Topics.Include), slices.Clone(o.Rules.Topics.Exclude)
	} else if len(o.Topics) == 0 {
		include = append(include, ".*")
	}
	if r.Plan.Schemas != nil && !slices.Contains(topics, schemasTopic) {
		exclude = append(exclude, schemasTopic)
	}
	for _, topic := range topics {
		if selected, _ := all.Selects(topic); !selected || len(o.Topics) > 0 {
			include = append(include, regexp.QuoteMeta(topic))
		}
	}
	if len(o.Groups) == 0 {
		o.Groups = []string{".*"}
	}
	r.cfg, err = config.Load(config.Source{Client: true, Text: fmt.Appendf(nil, linkTemplate, r.Plan.Link, o.ReplicationFactor, cmp.Or(o.Offsets, "map"),
		quoteList(include), quoteList(exclude), quote(o.Rename), quote(o.renames()), !o.NoGroups, quoteList(o.Groups), quote(o.RenameGroups), o.ACLs, o.Quotas,
		r.Plan.Schemas != nil, quoteList(o.RewriteKeys), quoteList(o.RewriteValues))})
	if faults, ok := errors.AsType[*config.Errors](err); ok {
		f := faults.Faults[0]
		for key, flag := range flagOfKey {
			if strings.HasPrefix(f.Key, key) {
				return fmt.Errorf("%w %s: %s; allowed: %s", ErrOptions, flag, f.What, f.Allowed)
			}
		}
	}
	if err != nil {
		return err
	}
	if o.Rules != nil {
		link := r.link().WithRulesOf(*o.Rules)
		link.Schemas.Include, link.Schemas.Exclude = o.Rules.Schemas.Include, o.Rules.Schemas.Exclude
		r.cfg.Links[0] = link
	}
	r.cfg.Links[0].ChosenMinISR = r.chosenMinISR()
	return nil
}

func quoteList(list []string) []byte { return quote(append([]string{}, list...)) }

func quote[T string | []string | []config.TopicRename](v T) []byte {
	text, _ := json.Marshal(v) // strings always encode
	return text
}

func (r *Restore) link() config.Link { return r.cfg.Links[0] }

// startOffset returns the first offset of a run to restore.
func (r *Restore) startOffset(run *archive.Run) int64 {
	if r.o.IncludeExpired {
		return run.From
	}
	return run.Start
}

func refusedf(format string, args ...any) error { return model.Refused(fmt.Errorf(format, args...)) }

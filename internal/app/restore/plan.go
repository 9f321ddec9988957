package restore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/checkpoint"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/archive/serve"
	"lockstep/internal/statelog"
	"lockstep/snapshot"
)

// Plan describes a restore before it runs.
type Plan struct {
	Link    string    `json:"link"`
	Target  string    `json:"target"`
	Commit  int64     `json:"commit"`
	At      time.Time `json:"at"` // of the commit
	Resumes bool      `json:"resumes"`
	Topics  []Topic   `json:"topics"`
	Groups  []string  `json:"groups"` // as they are named on the target
	Notes   []string  `json:"notes"`
	// Lacks lists the data that the source had at that time and the archive does not. Any entry makes the restore incomplete.
	Lacks []string `json:"lacks"`

	Ended *Ended `json:"ended_earlier,omitempty"` // nil unless an earlier run has finished this restore; Resumes is then set too

	Changes []Change          `json:"changes,omitempty"`
	Skipped []archive.Skipped `json:"skipped,omitempty"`
	Schemas *Schemas          `json:"schemas,omitempty"` // nil if none are restored
	Rules   string            `json:"rules,omitempty"`   // the staging link whose rules apply

	Transactions *Transactions `json:"transactions,omitempty"` // nil for a commit without transactions: whole
	Reserve      *Reserve      `json:"reserve,omitempty"`      // nil if offsets are mapped
}

// Topic is a topic that is restored.
type Topic struct {
	Name       string `json:"name"`
	As         string `json:"as"`
	Partitions int    `json:"partitions"`
	Offsets    int64  `json:"offsets"` // the number of offsets to restore, including transaction markers and compaction holes
	// Unlimited has the archived values of the retention configs that become -1, because they would delete restored records.
	Unlimited map[string]string `json:"unlimited,omitempty"`
	Ruled     bool              `json:"ruled,omitempty"` // a rule filters or masks its records
}

// plan selects the commit, topics and groups, starts serving the commit as a cluster, and checks the target. It fills in r.Plan
// and writes nothing to the target.
func (r *Restore) plan(ctx context.Context) (err error) {
	var requested time.Time
	if !r.o.At.IsZero() {
		requested = r.o.At.From(time.Now())
	}
	r.state, err = r.o.Archive.Salvage(ctx, requested)
	if err != nil {
		return err
	}
	t, err := r.readTarget(ctx)
	if err != nil {
		return err
	}
	resumed, err := r.selectCommit(ctx, t)
	if err != nil {
		return err
	}
	if resumed {
		requested = time.Time{}
	}
	r.Plan = Plan{Link: fmt.Sprint(r.linkPrefix(), r.state.Time.UnixMilli()), Target: r.o.Target.Name, Commit: r.state.Number, At: r.state.Time,
		Groups: []string{}, Notes: []string{}, Lacks: []string{}}
	topics, matched, err := r.selectTopics()
	err = cmp.Or(r.checkUnusableCommits(topics), err)
	if err == nil {
		err = r.refuseUnmasked(t.meta, topics)
	}
	if err == nil {
		topics, err = r.selectStagingTopics(topics)
	}
	if err == nil {
		topics, err = r.readSchemas(ctx, topics)
	}
	if err == nil {
		err = cmp.Or(r.selectRecords(ctx, topics), r.planConfigs(topics))
	}
	if err != nil {
		return err
	}
	if err := r.configure(topics); err != nil {
		return err
	}
	if err := r.serve(ctx, topics); err != nil {
		return err
	}
	if err := cmp.Or(r.planTopics(topics), r.planGroups(topics), r.planRules()); err != nil {
		return err
	}
	r.planLacks(topics, requested)
	r.planTransactions(ctx, topics)
	r.planOffsets(ctx, t)
	if t.meta.ClusterID == r.state.ClusterID && r.o.Rules == nil {
		r.notef("keep the topic %s until the archive's next commit, or exports repeat the restored records", statelog.Topic(r.Plan.Link))
	}
	r.planAbsent(matched)
	if err := r.checkCoordinators(ctx, t.meta); err != nil {
		return err
	}
	if err := cmp.Or(r.checkTarget(ctx, t), r.checkConfigs(ctx)); err != nil {
		return err
	}
	return r.checkSchemas(ctx)
}

// checkUnusableCommits fails a restore that needs an unusable commit before anything is written, unless it is forced.
func (r *Restore) checkUnusableCommits(topics []string) error {
	loss := r.state.Loss()
	if loss == nil {
		return nil
	}
	intact := !slices.ContainsFunc(topics, func(topic string) bool { return !r.state.Intact(topic) })
	switch r.o.onLoss(len(topics), len(r.state.Topics), intact) {
	case lossUnaffected:
		r.notef("these topics were created after a commit that is unusable, so the brokers' defaults for their configs may be missing: %v", loss)
	case lossAccepted:
		r.lackf("the records, committed offsets, configs and topics that some commits changed: %v", loss)
	case lossLeavesNothing:
		return fmt.Errorf("no such topic is known without an unusable commit: %w", loss)
	case lossNeedsForce:
		return fmt.Errorf("%w; --force restores all the rest", loss)
	}
	return nil
}

// lossVerdict says how an unusable commit affects a restore.
type lossVerdict int

const (
	lossUnaffected    lossVerdict = iota // the selected topics do not need the commit
	lossAccepted                         // the restore runs, and is incomplete
	lossLeavesNothing                    // no topic can be restored, even with --force
	lossNeedsForce
)

// onLoss decides how an unusable commit affects a restore. selected and known count the topics to restore and all topics in the
// usable commits. intact says that no selected topic needs an unusable commit.
func (o Options) onLoss(selected, known int, intact bool) lossVerdict {
	wantsSchemas := o.Target.SchemaRegistry != nil && !o.NoSchemas
	needsAllCommits := selected == 0 || len(o.Topics) == 0 || o.ACLs || o.Quotas || wantsSchemas
	switch {
	case !needsAllCommits && intact:
		return lossUnaffected
	case o.Force && selected > 0:
		return lossAccepted
	case o.Force || known == 0:
		return lossLeavesNothing
	}
	return lossNeedsForce
}

// selectTopics returns the topics that --topics matches in the commit, and those that it matches in any period up to it.
func (r *Restore) selectTopics() (selected, matched []string, _ error) {
	patterns := r.o.Topics
	all := slices.Sorted(maps.Keys(r.state.Periods))
	if len(patterns) == 0 {
		patterns = []string{".*"}
	}
	for _, pattern := range patterns {
		found, err := input.Matching(pattern, all)
		if err != nil {
			return nil, nil, fmt.Errorf("%w --topics %s: %w", ErrOptions, pattern, err)
		}
		if _, isName := r.state.Periods[pattern]; isName { // dots in an exact topic name are not wildcards
			found = []string{pattern}
		}
		matched = append(matched, found...)
		present := xslices.Filter(found, func(name string) bool { _, ok := r.state.Topics[name]; return ok })
		if len(present) == 0 {
			return nil, nil, refusedf("no topic matches %q in the commit of %s; %s", pattern, archive.TimeText(r.state.Time), r.whereToLook(found))
		}
		selected = append(selected, present...)
	}
	slices.Sort(matched)
	slices.Sort(selected)
	return slices.Compact(selected), slices.Compact(matched), nil
}

// whereToLook advises on topics that the commit does not have.
func (r *Restore) whereToLook(topics []string) string {
	if absent := r.state.Absent(topics); len(absent) > 0 {
		return strings.Join(absent[:min(len(absent), 3)], "; ")
	}
	if r.state != r.state.Selected() {
		return "that is the last commit with a cut, and --transactions all restores the later ones"
	}
	return "lockstep archive list shows the topics and their times"
}

// planAbsent names the topics that were asked for, and that only earlier commits have.
func (r *Restore) planAbsent(matched []string) {
	if r.o.Rules != nil {
		matched = xslices.Filter(matched, func(name string) bool { ok, _ := r.o.Rules.Selects(name); return ok })
	}
	const shown = 10
	lines := r.state.Absent(matched)
	for _, line := range lines[:min(len(lines), shown)] {
		r.notef("not restored: %s", line)
	}
	if len(lines) > shown {
		r.notef("not restored: further topics that ended earlier, which lockstep archive list shows")
	}
}

func (r *Restore) serve(ctx context.Context, topics []string) error {
	reader, err := r.o.Archive.NewReader(ctx, r.state, topics)
	if err == nil {
		err = r.readOldestTimestamps(ctx, reader, topics)
	}
	if err != nil {
		return err
	}
	if r.o.NoGroups { // a link reads the groups on the target even if it does not sync them
		clear(r.state.Offsets)
	}
	r.server = serve.New(ctx, serve.Options{Reader: reader, State: r.state, Topics: topics, Start: r.startOffset, Overrides: r.overrides, SkipDamaged: r.o.Force, Log: r.o.Log})
	r.cfg.Clusters[r.link().Source] = r.server.Cluster(r.link().Source)
	return r.serveSchemas()
}

func (r *Restore) planTopics(topics []string) error {
	var expired []string
	restarted := make(map[string][]string) // by what happened
	for _, name := range topics {
		if ok, why := r.link().Selects(name); !ok {
			return refusedf("topic %s cannot be restored: %s", name, why)
		}
		runs := r.state.Topics[name].Runs
		t := Topic{Name: name, As: r.link().TargetTopic(name), Partitions: len(runs), Unlimited: r.harmfulRetention(name)}
		for _, id := range runs {
			run := r.state.Runs[id]
			t.Offsets += run.Next - r.startOffset(run)
			if run.From < r.startOffset(run) {
				expired = append(expired, name)
			}
		}
		r.Plan.Topics = append(r.Plan.Topics, t)
		if len(r.state.Periods[name]) > 1 {
			what := cmp.Or(r.state.LastPeriod(name).BeganBy.Text(), "recreated or truncated")
			restarted[what] = append(restarted[what], name)
		}
	}
	if len(expired) > 0 {
		r.notef("the archive has older records of %s, which the source had deleted by then; --include-expired adds them", phrase.List(slices.Compact(expired)))
	}
	for _, what := range slices.Sorted(maps.Keys(restarted)) {
		r.notef("%s before that time: %s; lockstep archive list shows the earlier times", what, phrase.List(restarted[what]))
	}
	return nil
}

func (r *Restore) planGroups(topics []string) error {
	filter, err := r.link().Groups.Filter()
	if err != nil || r.o.NoGroups {
		return err
	}
	r.groupPartitions = make(map[string][]checkpoint.Key)
	for k := range r.state.Offsets {
		if _, selected := slices.BinarySearch(topics, k.Topic); selected && filter.Excludes(k.Group) == "" {
			group := filter.Target(k.Group)
			r.groupPartitions[group] = append(r.groupPartitions[group], checkpoint.Key{Topic: r.link().TargetTopic(k.Topic), Partition: k.Partition})
		}
	}
	r.Plan.Groups = append(r.Plan.Groups, slices.Sorted(maps.Keys(r.groupPartitions))...)
	if len(r.groupPartitions) == 0 && len(r.o.Groups) > 0 {
		return refusedf("--groups matches no group that had committed offsets in these topics at %s", archive.TimeText(r.state.Time))
	}
	return nil
}

// planLacks adds the data that the commit is missing to the plan. requested is the time of --at; zero skips the check of the commit's age.
func (r *Restore) planLacks(topics []string, requested time.Time) {
	s := r.state
	if early := requested.Sub(s.Selected().Time); early > s.Tolerance() {
		r.lackf("there is no commit in the %s before %s; to accept that, give --at %s", early.Round(time.Second), archive.TimeText(requested), archive.TimeText(s.Selected().Time))
	}
	if g, ok := s.Unnamed(); ok && r.o.IncludeExpired {
		r.lackf("%s", g)
	}
	if twin := s.Twin(); !twin.IsZero() {
		r.lackf("the writer's clock was set back, so that time came twice; give --at %s for the first, or --at %s for the second", archive.TimeText(s.Time), archive.TimeText(twin))
	}
	if at := s.ExpiresAt(); !at.IsZero() && time.Until(at) < min(at.Sub(s.Time)/4, minRecordLifetime) {
		r.notef("this time is about to expire, and a running writer then deletes what the restore needs; set keep_for: 0 for the archive and reload, until the restore is done")
	}
	for _, t := range r.Plan.Topics {
		r.Plan.Notes = append(r.Plan.Notes, s.Waiting(t.Name)...)
		if r.acceptsOldCut() {
			r.Plan.Notes = append(r.Plan.Notes, s.Lacking(t.Name)...)
		} else {
			r.Plan.Lacks = append(r.Plan.Lacks, s.Lacking(t.Name)...)
		}
		if s.Topics[t.Name].Configs == nil {
			r.lackf("%s: its configs were never read, so it gets the target's defaults and unlimited retention", t.Name)
		}
	}
	for _, g := range s.GapsOf(topics) {
		if g.To > r.startOffset(s.Runs[g.Run]) {
			r.lackf("%s", g)
		} else {
			r.notef("gap before the restored records: %s", g)
		}
	}
	r.planUnreadParts()
	if len(r.Plan.Lacks) > 0 && !s.CompleteAt.IsZero() && s.CompleteAt.Before(s.Time) {
		r.notef("the last complete commit before this one is of %s", archive.TimeText(s.CompleteAt))
	}
}

func (r *Restore) planUnreadParts() {
	needed := map[snapshot.Part]bool{snapshot.Groups: !r.o.NoGroups, snapshot.Topics: len(r.o.Topics) == 0, snapshot.Configs: true,
		snapshot.ACLs: r.o.ACLs, snapshot.Quotas: r.o.Quotas}
	for _, u := range r.state.Unread {
		switch {
		case !needed[u.Part]:
		case u.Optional && (u.Part == snapshot.Groups || u.Part == snapshot.Topics):
			r.notef("archived %s", u)
		default:
			r.lackf("not read for this commit: %s", u)
		}
	}
	if n := len(r.state.Settings.ACLs); n > 0 && !r.o.ACLs {
		r.notef("the archive has %s; --acls restores those of these topics and groups", phrase.Count(n, "ACL"))
	}
	if n := len(r.state.Settings.Quotas); n > 0 && !r.o.Quotas {
		r.notef("the archive has %s; --quotas restores them", phrase.Count(n, "quota"))
	}
}

func (r *Restore) notef(format string, args ...any) {
	r.Plan.Notes = append(r.Plan.Notes, fmt.Sprintf(format, args...))
}

func (r *Restore) lackf(format string, args ...any) {
	r.Plan.Lacks = append(r.Plan.Lacks, fmt.Sprintf(format, args...))
}

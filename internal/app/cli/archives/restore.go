package archives

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/restore"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/internal/when"
)

// restoreTimeout has to outlast the restart of a broker.
const restoreTimeout = 10 * time.Minute

const transactionsUsage = "`mode`: whole ends at the commit's cut, all has every archived record (default: as the archive was written)"

type restoreFlags struct {
	options        restore.Options
	consent        ui.Consent
	at, to         string
	configs, skips []string

	registry, rules string
	unmasked        bool
}

// RestoreCommand returns lockstep restore.
func RestoreCommand(e *command.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "restore ARCHIVE --to CLUSTER",
		Short: "Restore topics and groups from an archive, as they were at a time",
		Long: `Print the plan, prompt, import the schemas, copy the records, verify them, and put back committed
offsets and topic configs. ARCHIVE is a name in the configuration, or a URL or directory with --key.
Neither the source nor a running service is needed. The same command resumes an interrupted restore,
and only checks one that has ended. Exit codes: 0 complete; 3 refused, as for a topic that has other
records or a schema id that is taken; 5 incomplete.`,
		Example: `  lockstep restore s3://bucket/kafka --key vault.key --to backup
  lockstep restore vault --to primary --at -2h --topics orders
  lockstep restore /mnt/vault --key vault.key --to staging --rules staging`,
	}
	r := restoreFlags{consent: ui.Consent{Timeout: restoreTimeout}}
	f, o := cmd.Flags(), &r.options
	f.StringVar(&r.to, "to", "", "`cluster` of the configuration, or host:port without a login")
	f.StringVar(&r.at, "at", "", "`time`, as 2026-12-24T09:00:00Z or -2h (default: the newest commit)")
	f.Var((*command.Patterns)(&o.Topics), "topics", "only these topics: names or regular expressions")
	f.Var((*command.Patterns)(&o.Groups), "groups", "only these groups: names or regular expressions")
	f.StringVar(&o.Rename, "rename", "{topic}", "`template` for the names of the restored topics")
	f.StringVar(&o.RenameGroups, "rename-groups", "{group}", "`template` for the names of the restored groups")
	f.BoolVar(&o.NoGroups, "no-groups", false, "restore no committed offsets")
	f.BoolVar(&o.ACLs, "acls", false, "restore the ACLs of these topics and groups")
	f.BoolVar(&o.Quotas, "quotas", false, "restore client quotas")
	f.StringVar(&r.registry, "schema-registry", "", "`URL` of the target's registry, without a login (default: the cluster's schema_registry)")
	f.BoolVar(&o.NoSchemas, "no-schemas", false, "restore no schemas")
	f.Var((*command.Patterns)(&o.RewriteValues), "rewrite-values", "topics whose values get the schema ids that the target's registry chooses")
	f.Var((*command.Patterns)(&o.RewriteKeys), "rewrite-keys", "topics whose keys get the schema ids that the target's registry chooses")
	f.StringVar(&r.rules, "rules", "", "staging `link` of the configuration whose topics, names, filters and masks apply")
	f.BoolVar(&r.unmasked, "unmasked", false, "restore every field in clear although a staging link writes to that cluster")
	f.StringArrayVar(&r.skips, "skip", nil, "leave out the records that were archived in `FROM..TO`; may be repeated")
	f.BoolVar(&o.IncludeExpired, "include-expired", false, "add the records that the source had deleted by that time")
	f.StringVar(&o.Offsets, "offsets", "map", "`mode`: map gives records new offsets, preserve keeps theirs where possible")
	f.Var(command.Reserve{N: &o.Reserve}, "reserve", "with --offsets preserve, fill `N` offsets beyond each partition's newest archived end; 0 for none (default: by its rate)")
	f.StringVar(&o.Transactions, "transactions", "", transactionsUsage)
	f.StringArrayVar(&r.configs, "topic-config", nil, "`[TOPICS:]key=value` that replaces an archived config; may be repeated")
	f.IntVar(&o.ReplicationFactor, "replication-factor", 0, "replicas of new topics (default: as archived, and at least the target's default)")
	f.BoolVar(&o.NoVerify, "no-verify", false, "do not read the records again to compare them")
	f.BoolVar(&o.Force, "force", false, "skip damaged and unreadable objects and finish despite problems, with exit code 5")
	r.consent.AddFlags(cmd)
	f.Lookup(command.TimeoutFlag).Usage = "how long to wait without progress"
	return command.TrackItself(app{e}.reading(cmd, func(cmd *cobra.Command, from *archive.Archive) error {
		o.Archive = from
		return e.Waiting(cmd, r.consent.Timeout, func() error { return app{e}.restore(cmd, r) })
	}))
}

func (a app) restore(cmd *cobra.Command, f restoreFlags) error {
	if err := a.completeOptions(cmd, &f); err != nil {
		return err
	}
	ctx, show := cmd.Context(), ui.NewProgress(a.Stderr)
	f.options.Log = slog.New(withoutStops{slog.NewTextHandler(show.LogWriter(), &slog.HandlerOptions{Level: slog.LevelWarn, ReplaceAttr: withoutLink})})
	r, err := restore.New(ctx, f.options)
	if errors.Is(err, restore.ErrOptions) {
		return ui.Usage(err)
	} else if err != nil {
		return err
	}
	defer r.Close()
	if f.consent.DryRun {
		return a.showPlan(r.Plan)
	}
	if err := writePlan(a.Stderr, r.Plan); err != nil {
		return err
	}
	// Proceed would apply --timeout to the whole restore, which may take days.
	if err := a.Proceed(waiting.Untracked(ctx), &f.consent, r.Recheck, func(context.Context) error { return nil }); err != nil {
		return err
	}
	res, err := runWatched(ctx, r, show)
	if err != nil {
		ui.WriteNext(a.Stderr, "the restore is not finished; the same command resumes it", "")
		return err
	}
	again := func(topics []string) string { return a.commandFor(cmd, r, topics) }
	if err := a.showResult(r.Plan, res, f.options.Target, again); err != nil || res.Complete {
		return err
	}
	return model.Partial(errors.New("the restore is incomplete"))
}

// withoutLink removes from the log what applies only to a configured link: no command can address that of a restore.
func withoutLink(_ []string, a slog.Attr) slog.Attr {
	if a.Key == "link" || a.Key == "remedy" && strings.Contains(a.Value.String(), "lockstep ") {
		return slog.Attr{}
	}
	return a
}

// withoutStops drops the stops that the restore may overcome with other configs. Its result reports those that it does not.
type withoutStops struct{ slog.Handler }

func (h withoutStops) Handle(ctx context.Context, r slog.Record) error {
	drop := r.Message == "link stopped"
	r.Attrs(func(a slog.Attr) bool {
		drop = drop || a.Key == "reason" && restore.Overcomes(model.Reason(a.Value.String()))
		return !drop
	})
	if drop {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (h withoutStops) WithAttrs(attrs []slog.Attr) slog.Handler {
	return withoutStops{h.Handler.WithAttrs(attrs)}
}

func (a app) completeOptions(cmd *cobra.Command, f *restoreFlags) (err error) {
	o := &f.options
	if err := rejectEmpty(cmd, map[string]string{"at": f.at, "topics": strings.Join(o.Topics, ""), "groups": strings.Join(o.Groups, ""),
		"rename": o.Rename, "rename-groups": o.RenameGroups, "offsets": o.Offsets, "transactions": o.Transactions, "rules": f.rules, "schema-registry": f.registry}); err != nil {
		return err
	}
	for _, text := range f.configs {
		c, err := parseConfig(text)
		if err != nil {
			return ui.Usage(err)
		}
		o.Configs = append(o.Configs, c)
	}
	for _, text := range f.skips {
		skip, err := restore.ParseSkip(text, time.Now())
		if err != nil {
			return ui.Usage(fmt.Errorf("--skip: %w", err))
		}
		o.Skips = append(o.Skips, skip)
	}
	if f.at != "" {
		o.At, err = when.ParseMoment(f.at, time.Now())
		if err != nil {
			return ui.Usage(fmt.Errorf("--at: %w", err))
		}
	}
	load := func() (*config.Config, error) { return a.LoadPartly(cmd) }
	o.Target, err = restoreTarget(f.to, load)
	if err != nil {
		return err
	}
	if err := completeSchemasAndRules(cmd, f, load); err != nil {
		return err
	}
	o.Reason = f.consent.Reason
	return a.CheckConsent(&f.consent)
}

func parseConfig(text string) (c restore.Config, err error) {
	c.Key, c.Value, _ = strings.Cut(text, "=")
	i := strings.LastIndexByte(c.Key, ':')
	if i >= 0 {
		err = (*command.Patterns)(&c.Topics).Set(c.Key[:i])
		c.Key = c.Key[i+1:]
	}
	if err != nil || c.Key == "" || c.Value == "" || slices.Contains(c.Topics, "") {
		return c, fmt.Errorf("--topic-config %q is neither key=value nor TOPICS:key=value", text)
	}
	return c, nil
}

func completeSchemasAndRules(cmd *cobra.Command, f *restoreFlags, load func() (*config.Config, error)) error {
	o := &f.options
	if o.NoSchemas && (f.registry != "" || len(o.RewriteKeys)+len(o.RewriteValues) > 0) {
		return ui.Usage(errors.New("--no-schemas cannot be combined with --schema-registry, --rewrite-keys or --rewrite-values"))
	}
	if f.registry != "" {
		c, err := plainCluster("--schema-registry", o.Target.Brokers[0], "LOCKSTEP_CLUSTERS__TARGET__SCHEMA_REGISTRY__URL="+f.registry)
		if err != nil {
			return err
		}
		o.Target.SchemaRegistry = c.SchemaRegistry
	}
	if f.unmasked && f.rules != "" {
		return ui.Usage(errors.New("--unmasked cannot be combined with --rules"))
	}
	if f.unmasked {
		return nil
	}
	cfg, err := load()
	if f.rules == "" {
		o.Staging = stagingLinks(cfg, err == nil)
		return nil
	}
	onlyElsewhere := cfg.Invalid.Err() != nil && cfg.Invalid.Of(config.LinkPart(f.rules)) == nil
	if err != nil && !onlyElsewhere {
		return err
	}
	link, ok := cfg.Link(f.rules)
	if !ok {
		return ui.Usage(fmt.Errorf("--rules: the configuration has no link %q", f.rules))
	}
	o.Rules, o.NamesOfLink = &link, !cmd.Flags().Changed("rename")
	return nil
}

// stagingLinks returns the links that are meant for staging. In a file with errors their rules may be missing, so they name no topic.
func stagingLinks(cfg *config.Config, valid bool) (links []restore.StagingLink) {
	for _, l := range cfg.Links {
		if !l.Staging() && !l.HasRules() {
			continue
		}
		if !valid {
			l = config.Link{Name: l.Name, Purpose: config.PurposeStaging, Target: l.Target}
		}
		links = append(links, restore.StagingLink{Link: l, Brokers: cfg.Clusters[l.Target].Brokers})
	}
	return links
}

func restoreTarget(to string, load func() (*config.Config, error)) (config.Cluster, error) {
	if to == "" {
		return config.Cluster{}, ui.Usage(errors.New("name the target with --to: a cluster of the configuration, or host:port"))
	}
	if strings.Contains(to, ":") {
		return plainCluster("--to", to)
	}
	cfg, err := load()
	if err := onlyFaults(err, func(key string) bool { return concernsCluster(cfg, to, key) }); err != nil {
		return config.Cluster{}, err
	}
	c, ok := cfg.Clusters[to]
	if !ok {
		return c, ui.Usage(fmt.Errorf("--to: the configuration has no cluster %q, only %s", to, phrase.List(command.SortedKeys(cfg.Clusters))))
	}
	return c, nil
}

// plainCluster returns the cluster of a list of brokers, with the defaults of the configuration.
func plainCluster(flag, brokers string, env ...string) (config.Cluster, error) {
	cfg, err := config.Load(config.Source{Env: append(env, "LOCKSTEP_CLUSTERS__TARGET__BROKERS="+brokers), Client: true, ClustersOnly: true})
	if faults, ok := errors.AsType[*config.Errors](err); ok {
		err = errors.New(faults.Faults[0].What)
	}
	if err != nil {
		return config.Cluster{}, ui.Usage(fmt.Errorf("%s: %w", flag, err))
	}
	c := cfg.Clusters["target"]
	c.Name = c.Brokers[0]
	return c, nil
}

// runWatched shows the progress of a restore, and counts it as a wait while there is none.
func runWatched(ctx context.Context, r *restore.Restore, show *ui.Progress) (restore.Result, error) {
	defer show.Start(ctx, func() ui.Work {
		p := r.Progress()
		return ui.Work{Label: p.Step, Unit: "offsets", Done: p.Done, Total: p.Total, Bytes: p.Bytes, Note: p.Padding.Text}
	})()
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watching.Go(func() {
		wait := waiting.Begin(ctx, "the restore to advance", func(context.Context) string { return r.Progress().Waits })
		defer wait.End(ctx)
		for last := r.Progress(); pause.For(ctx, time.Second); {
			if now := r.Progress(); now.Step != last.Step || now.Done != last.Done || now.Bytes != last.Bytes || now.Padding != last.Padding {
				wait.Progress()
				last = now
			}
		}
	})
	return r.Run(ctx)
}

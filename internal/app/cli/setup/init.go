// Package setup is the init command, which writes a first configuration.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/kafka"
)

// cluster is what the user says about the source or the target.
type cluster struct {
	Role, Name          string
	Servers, Properties string
}

func (c cluster) given() bool { return c.Servers != "" || c.Properties != "" }

type options struct {
	clusters [2]cluster
	topics   command.Patterns
	offsets  string
	noCheck  bool
}

// Command returns the init command.
func Command(e *command.Env) *cobra.Command {
	o := options{clusters: [2]cluster{{Role: "source", Name: "primary"}, {Role: "target", Name: "backup"}}}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a configuration for two clusters",
		Long: `Connect to two clusters and write lockstep.yaml, or the file that -c names, with a link and its
reverse link. On a terminal it prompts for a cluster that no flag gives. It overwrites no file
and changes nothing on the clusters.

For TLS or a login, give the cluster's client.properties, as for Kafka's own tools. The
configuration refers to that file and holds none of its secrets.`,
		Example: `  lockstep init
  lockstep init --source kafka-a:9092 --target kafka-b:9092
  lockstep init --source-properties client.properties --target kafka-b:9092`,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context(), e) },
	}
	f := cmd.Flags()
	for i := range o.clusters {
		c := &o.clusters[i]
		f.StringVar(&c.Servers, c.Role, "", "the "+c.Role+"'s bootstrap servers, as `host:port`, separated by commas")
		f.StringVar(&c.Properties, c.Role+"-properties", "", "the "+c.Role+"'s client.properties `file`")
	}
	f.Var(&o.topics, "topics", "topics to copy, as names or regular expressions (default: all)")
	f.StringVar(&o.offsets, "offsets", "", "`mode` of both links: preserve gives records their source offsets, for Flink and Spark (default: map)")
	f.BoolVar(&o.noCheck, "no-check", false, "write the file without connecting to the clusters")
	return cmd
}

func (o *options) run(ctx context.Context, e *command.Env) error {
	file := cmp.Or(e.ConfigFile, command.DefaultConfigFile)
	if err := checkDestination(e, file); err != nil {
		return err
	}
	if err := o.prompt(ctx, e); err != nil {
		return err
	}
	text, err := o.render(file)
	if err != nil {
		return err
	}
	cfg, err := load(file, text)
	if err != nil {
		return err
	}
	for _, w := range cfg.Warnings {
		ui.Printf(e.Stderr, "warning: %s\n", w)
	}
	if !o.noCheck {
		if err := o.check(ctx, e.Stdout, cfg); err != nil {
			return err
		}
	}
	if err := command.WriteNewFile(file, func(w io.Writer) error { _, err := w.Write(text); return err }); err != nil {
		return fmt.Errorf("write the configuration: %w", err)
	}
	ui.Printf(e.Stdout, "Wrote %s, with the link dr and its reverse link dr-back.\n\n"+
		"Next, check the ACLs and topics, then start copying:\n  lockstep validate%s\n  lockstep run%[2]s\n", ui.Printable(file), e.ConfigFlags())
	return nil
}

// checkDestination fails before the user has answered any prompt.
func checkDestination(e *command.Env, file string) error {
	switch {
	case len(e.MM2Files) > 0:
		return ui.Usage(errors.New("init does not read --mm2: convert that file with lockstep import mm2 FILE"))
	case input.Exists(file):
		return ui.Refused(fmt.Errorf("%s already exists: edit it, or name a new file with -c", ui.Printable(file)))
	case !input.Exists(filepath.Dir(file)):
		return ui.Usage(fmt.Errorf("-c: there is no directory %s", ui.Printable(filepath.Dir(file))))
	}
	return e.CheckOutput("table")
}

// check connects to both clusters, and makes sure that they are two.
func (o *options) check(ctx context.Context, w io.Writer, cfg *config.Config) error {
	var metas []kafka.Meta
	var failed error
	for _, c := range o.clusters {
		meta, err := describe(ctx, cfg.Clusters[c.Name])
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", c.Role, err))
			continue
		}
		metas = append(metas, meta)
		ui.Printf(w, "The %s responds: cluster id %s, %s, %s.\n", c.Role, ui.Printable(meta.ClusterID),
			phrase.GroupedCount(len(meta.Brokers), "broker"), phrase.GroupedCount(len(meta.Topics), "topic"))
	}
	switch {
	case ctx.Err() != nil && failed != nil:
		return failed
	case failed != nil:
		return fmt.Errorf("%w\nNothing was written. TLS and logins need the cluster's client.properties; --no-check writes the file without connecting", failed)
	case metas[0].ClusterID != "" && metas[0].ClusterID == metas[1].ClusterID:
		return ui.Usage(fmt.Errorf("%w. Nothing was written", kafka.ExplainSameID("the source", "the target", metas[0], metas[1])))
	}
	return nil
}

func describe(ctx context.Context, cfg config.Cluster) (kafka.Meta, error) {
	c, err := kafka.Dial(cfg, kafka.Options{})
	if err != nil {
		return kafka.Meta{}, err
	}
	defer c.Close()
	return c.Metadata(ctx)
}

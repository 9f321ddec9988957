package archives

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/restore"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/feature/archive"
	"lockstep/internal/feature/archive/serve"
	"lockstep/internal/model"
)

type serveFlags struct {
	listen, at     string
	transactions   string
	topics         command.Patterns
	includeExpired bool
}

// served is what archive serve prints once clients can connect.
type served struct {
	Schema  int       `json:"schema"`
	Address string    `json:"address"`
	Commit  int64     `json:"commit"`
	At      time.Time `json:"at"`
	Topics  []string  `json:"topics"`
	Lacks   []string  `json:"lacks"`
	Notes   []string  `json:"notes,omitempty"`

	Transactions *restore.Transactions `json:"transactions,omitempty"`
}

func (a app) serveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "serve ARCHIVE",
		Short: "Let consumers on this machine read an archive as a Kafka cluster",
		Long: `Serve the topics as they were at a time, as a read-only Kafka broker, until interrupted. Consumers
must use assign(), and cannot commit offsets. There is no login: every user of this machine can read
the records, and --listen takes only a loopback address.`,
		Example: `  lockstep archive serve vault
  lockstep archive serve /mnt/vault --key vault.key --at -2h --topics orders`,
	}
	var s serveFlags
	f := cmd.Flags()
	f.StringVar(&s.listen, "listen", "127.0.0.1:19092", "loopback `address`; port 0 takes a free one")
	f.StringVar(&s.at, "at", "", "`time`, as 2026-12-24T09:00:00Z or -2h (default: the newest commit)")
	f.Var(&s.topics, "topics", "only these topics: names or regular expressions")
	f.BoolVar(&s.includeExpired, "include-expired", false, "add the records that the source had deleted by that time")
	f.StringVar(&s.transactions, "transactions", "", transactionsUsage)
	return a.reading(cmd, func(cmd *cobra.Command, from *archive.Archive) error {
		if err := errors.Join(a.CheckOutput("table", "json"), rejectEmpty(cmd, map[string]string{"at": s.at, "transactions": s.transactions, "topics": strings.Join(s.topics, "")})); err != nil {
			return err
		}
		if err := restore.CheckTransactions(s.transactions); err != nil {
			return ui.Usage(err)
		}
		address, err := serve.ParseLoopback(s.listen)
		if err != nil {
			return ui.Usage(fmt.Errorf("--listen: %w", err))
		}
		state, notWhole, err := s.state(cmd.Context(), from)
		if err != nil {
			return err
		}
		o, err := s.options(cmd.Context(), from, state)
		if err != nil {
			return err
		}
		o.Log = slog.New(slog.NewTextHandler(a.Stderr, nil))
		server := serve.New(waiting.Untracked(cmd.Context()), o) // clients retry while the store is unreachable
		defer server.Close()
		if err := server.Listen(cmd.Context(), address, func(address string) error { return a.showServed(address, o, notWhole, s.absent(state)) }); err != nil {
			return fmt.Errorf("--listen: %w", err)
		}
		if damage := server.Damage(); len(damage) > 0 {
			return model.Partial(fmt.Errorf("some records could not be served: %s", phrase.List(xslices.Map(damage, error.Error))))
		}
		return nil
	})
}

func (f serveFlags) state(ctx context.Context, from *archive.Archive) (_ *archive.State, notWhole string, _ error) {
	at, err := parseAt(f.at)
	if err != nil {
		return nil, "", err
	}
	s, err := from.Salvage(ctx, at)
	if err != nil {
		return nil, "", err
	}
	return restore.ApplyCut(ctx, from, s, f.transactions)
}

func (f serveFlags) options(ctx context.Context, from *archive.Archive, s *archive.State) (o serve.Options, err error) {
	o.State = s
	o.Topics, err = matchTopics(f.topics, command.SortedKeys(o.State.Topics), "the commit of "+archive.TimeText(o.State.Time))
	if absent := f.absent(s); err != nil && len(absent) > 0 {
		return o, fmt.Errorf("%w; %s", err, absent[0])
	} else if err != nil {
		return o, err
	}
	o.Start = func(r *archive.Run) int64 { return max(r.Start, r.From) }
	if f.includeExpired {
		o.Start = func(r *archive.Run) int64 { return r.From }
		if err := from.History(ctx, o.State); err != nil {
			return o, err
		}
	}
	o.Reader, err = from.NewReader(ctx, o.State, o.Topics)
	return o, err
}

// absent describes the topics that are asked for, and that only earlier commits have.
func (f serveFlags) absent(s *archive.State) []string {
	asked, _ := matchTopics(f.topics, command.SortedKeys(s.Periods), "") // options reports a bad pattern
	return s.Absent(asked)
}

func (a app) showServed(address string, o serve.Options, notWhole string, absent []string) error {
	s := served{api.Schema, address, o.State.Number, o.State.Time, append([]string{}, o.Topics...), []string{}, absent, restore.DescribeCut(o.State, o.Topics, notWhole)}
	if err := o.State.Loss(); err != nil {
		s.Lacks = append(s.Lacks, lossText(err))
	}
	for _, topic := range o.Topics {
		s.Lacks = slices.Concat(s.Lacks, o.State.Lacking(topic), o.State.Waiting(topic))
	}
	for _, g := range o.State.GapsOf(o.Topics) {
		if g.To > o.Start(o.State.Runs[g.Run]) {
			s.Lacks = append(s.Lacks, g.String())
			s.Transactions.Deny("the records have a gap")
		}
	}
	if a.Output == "json" {
		return a.Print(s, nil)
	}
	writeTransactions(a.Stdout, s.Transactions)
	writeLines(a.Stdout, "not served", s.Notes)
	writeLines(a.Stdout, "incomplete", s.Lacks)
	ui.WriteResult(a.Stdout, fmt.Sprintf("serving %s at %s, as of %s; Ctrl-C stops", phrase.GroupedCount(len(s.Topics), "topic"), address, timeAndAge(s.At)))
	if len(s.Topics) > 0 {
		ui.WriteNext(a.Stdout, "read with assign(), or with", fmt.Sprintf("kafka-console-consumer.sh --bootstrap-server %s --topic %s --partition 0 --offset earliest", address, s.Topics[0]))
	}
	return nil
}

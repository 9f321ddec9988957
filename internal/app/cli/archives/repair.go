package archives

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/service"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/bucket"
	"lockstep/internal/base/phrase"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
)

func (a app) repairCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "repair [NAME]",
		Short: "Archive the records of damaged objects again",
		Long: `Check an archive of the configuration, and read from its source what damaged objects held. It only
adds objects, and a service may keep running. NAME is needed if there are several archives. The exit
code is 5 if the source no longer has something that an earlier time needs.`,
		Example: `  lockstep archive repair vault
  lockstep archive repair vault --quick --rekey`,
		Args: cobra.MaximumNArgs(1),
	}
	quick := cmd.Flags().Bool("quick", false, "repair only what a check without --read-data finds")
	rekey := cmd.Flags().Bool("rekey", false, "also archive again, for the present keys, what still needs older ones")
	cmd.Flags().String("key", "", "") // as the other commands take it; without this, the parser suggests --rekey
	cmd.Flags().Lookup("key").Hidden = true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("key") {
			return ui.Usage(errors.New("a repair takes the key and the source from the writer's configuration: leave out --key, and give that with -c"))
		}
		if err := a.CheckOutput("table", "json"); err != nil {
			return err
		}
		cfg, err := a.Load(cmd)
		if err != nil {
			return err
		}
		chosen, err := chooseArchive(slices.Concat(cfg.Archives, cfg.Invalid.Archives), args)
		if err != nil {
			return ui.Usage(err)
		}
		if err := cfg.Invalid.Of(config.ArchivePart(chosen.Name)); err != nil {
			return err
		}
		var work atomic.Pointer[ui.Work]
		work.Store(&ui.Work{})
		o := archive.RepairOptions{Rekey: *rekey, Progress: func(step, unit string, done, total int64) {
			work.Store(&ui.Work{Label: step, Unit: unit, Done: done, Total: total})
		}}
		if !*quick {
			o.Share = archive.Everything
		}
		show := ui.NewProgress(a.Stderr)
		stop := show.Start(cmd.Context(), func() ui.Work { return *work.Load() })
		r, err := service.RepairArchive(cmd.Context(), cfg, chosen, o, slog.New(slog.NewTextHandler(show.LogWriter(), &slog.HandlerOptions{Level: slog.LevelWarn})))
		if stop(); err != nil {
			return fmt.Errorf("archive %s: %w", chosen.Name, err)
		}
		if err := a.showRepair(r); err != nil || len(r.Lost) == 0 {
			return err
		}
		return model.Partial(errors.New("the newest commit is whole again, but some earlier times are not"))
	}
	return cmd
}

// chooseArchive also takes a URL, as the other commands do. It does not repeat one, which may hold a password.
func chooseArchive(archives []config.Archive, args []string) (config.Archive, error) {
	var names []string
	for _, a := range archives {
		if len(args) == 0 && len(archives) == 1 || len(args) > 0 && (args[0] == a.Name || bucket.Describe(args[0]) == bucket.Describe(a.URL)) {
			return a, nil
		}
		names = append(names, a.Name)
	}
	if len(names) == 0 {
		return config.Archive{}, errors.New("the configuration has no archives: give that of the writer with -c")
	}
	return config.Archive{}, fmt.Errorf("name one of the configuration's archives: %s", phrase.List(names))
}

func (a app) showRepair(r archive.RepairResult) error {
	if a.Output == "json" {
		return a.Print(struct {
			Schema int `json:"schema"`
			archive.RepairResult
		}{api.Schema, r}, nil)
	}
	writeLines(a.Stdout, "fault", r.Faults)
	writeLines(a.Stdout, "lost", r.Lost)
	text := "nothing needs a repair"
	if r.Repaired+r.Copied > 0 {
		text = fmt.Sprintf("repaired %s; archived %s and %s again", phrase.GroupedCount(r.Repaired, "object"),
			phrase.GroupedCount(r.Patched, "offset"), phrase.GroupedCount(r.Copied, "whole partition"))
	}
	ui.WriteResult(a.Stdout, text)
	return nil
}

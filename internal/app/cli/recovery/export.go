package recovery

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/failover/failback"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

func addExport(cmd *cobra.Command, of *standby.RunOptions) {
	of.Kind = model.KindFailback
	cmd.Flags().StringVar(&of.Export, "export", standby.ExportName,
		"file or directory for the records that were never copied; %s is the run's ID. Without it, node.data_dir is used if the current directory is not writable")
}

// placeExport completes where a failback exports to. In a container the data directory is usually the only writable one.
func placeExport(cmd *cobra.Command, of standby.RunOptions, cfg *config.Config) standby.RunOptions {
	if !cmd.Flags().Changed("export") {
		of.Fallback = cfg.Node.DataDir
	} else if info, err := os.Stat(of.Export); err == nil && info.IsDir() {
		of.Export = filepath.Join(of.Export, standby.ExportName)
	}
	return of
}

func (a *app) failbackExportCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "export LINK",
		Short: "Print the uncopied records that the latest failback exported",
		Long: `Print the file that the latest failback or discard exported, as JSON lines. Run it where that ran.
It gets the file out of a container, where kubectl cp fails because the image has no tar.`,
		Example: `  lockstep failback export dr > tail.jsonl`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := a.Load(cmd)
			if err != nil {
				return err
			}
			dirs := []string{".", cfg.Node.DataDir}
			if dir != "" {
				dirs = []string{dir}
			}
			return a.withRuns(cmd, func(_ api.FailoverKeeper, runs []model.FailoverRun) error {
				return a.printExport(command.Link(cmd), runs, dirs)
			})
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "", "the directory that the run's --export named (default: the current one, then node.data_dir)")
	return a.NamedLink(cmd)
}

// printExport prints the export of the first failback in runs. An earlier one's records may have been applied long ago.
func (a *app) printExport(link string, runs []model.FailoverRun, dirs []string) error {
	i := slices.IndexFunc(runs, func(r model.FailoverRun) bool {
		return r.Plan.Kind != model.KindFailover && r.Step(failback.StepExport) != nil // a restore of topics has no such step
	})
	if i < 0 {
		return ui.Refused(fmt.Errorf("no failback of link %s has exported records", link))
	}
	name := strings.Replace(standby.ExportName, "%s", runs[i].ID, 1)
	files := exportFiles(dirs, name) // earlier releases gave a discard's file this name too
	if runs[i].Plan.Kind == model.KindDiscard {
		name = standby.DiscardExport(name)
		files = append(files, exportFiles(dirs, name)...)
	}
	if step := runs[i].Step(failback.StepExport); len(files) == 0 && step.State == model.RunDone {
		return ui.Refused(fmt.Errorf("%s is not in %q on this machine; %s %s exported %s", name, dirs, runs[i].Plan.Kind, runs[i].ID, step.Detail))
	} else if len(files) == 0 {
		return ui.Refused(fmt.Errorf("%s %s of link %s has exported no records: its export step is %s", runs[i].Plan.Kind, runs[i].ID, link, step.State))
	}
	for _, file := range files {
		ui.Printf(a.Stderr, "%s %s: %s\n", runs[i].Plan.Kind, runs[i].ID, file)
		if err := copyFile(a.Stdout, file); err != nil {
			return err
		}
	}
	return nil
}

// exportFiles returns the complete files of an export in the first directory that has any. A resumed --tail rebuild writes
// further ones, with the time after the name.
func exportFiles(dirs []string, name string) (files []string) {
	for _, dir := range dirs {
		entries, _ := os.ReadDir(dir) // the next directory may have the file
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), name) && !strings.HasSuffix(e.Name(), ".part") {
				files = append(files, filepath.Join(dir, e.Name()))
			}
		}
		if len(files) > 0 {
			break
		}
	}
	return files
}

func copyFile(w io.Writer, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}

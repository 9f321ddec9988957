package cli

import (
	"runtime"

	"github.com/spf13/cobra"

	"lockstep/internal/app/ui"
)

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: `  lockstep version -o json`,
		RunE: func(*cobra.Command, []string) error {
			if err := a.CheckOutput("table", "json"); err != nil {
				return err
			}
			v := map[string]any{"schema": 1, "version": a.Version, "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH}
			t := &ui.Table{Head: []string{"VERSION", "GO", "PLATFORM"}}
			t.Add(a.Version, runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH)
			return a.Print(v, t)
		},
	}
}

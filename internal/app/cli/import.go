package cli

import (
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/mm2config"
)

func (a *app) importCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "import",
		Short:   "Convert the configuration of MirrorMaker 2",
		Example: `  lockstep import mm2 mm2.properties`,
	}
	c.AddCommand(&cobra.Command{
		Use:   "mm2 FILE...",
		Short: "Print MirrorMaker 2's configuration as Lockstep's YAML",
		Long: `Print MirrorMaker 2's configuration as Lockstep's YAML, with a comment on each key: mapped, without
effect here, or refused and why. The exit code is 2 if a key is refused. Running the YAML equals
running the files with --mm2, and keeps the links' state.

A file holds properties, Strimzi's KafkaMirrorMaker2, or connectors in JSON; the connectors of a
flow may be in several files. Secrets are not printed: the YAML names a variable or a file for
each. The keys of a Kubernetes Secret are read from /etc/lockstep/secrets/SECRET/KEY, or from the
directory that LOCKSTEP_SECRETS_DIR names.

A flow from A to B is the link A-to-B. With LOCKSTEP_MM2_FAILBACK=true each link also gets the idle
reverse link that a failback needs, and with it a state topic on its source. Otherwise that link
is printed as a comment.`,
		Example: `  lockstep import mm2 mm2.properties > lockstep.yaml
  lockstep import mm2 source.json checkpoint.json`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			var warnings []config.Fault
			var refused error
			text, err := input.Await(cmd.Context(), func() (text string, _ error) {
				text, warnings, refused = config.ImportMM2(files, os.Environ())
				return text, nil
			})
			if err != nil {
				return err
			}
			_, err = io.WriteString(a.Stdout, text)
			for _, w := range warnings {
				ui.Printf(a.Stderr, "warning: %s\n", w)
			}
			if refused == nil && !mm2config.WantsFailback(os.LookupEnv) {
				ui.Printf(a.Stderr, "note: to be able to fail back, uncomment the reverse link at the end of the YAML, or set %s=true and import again\n",
					mm2config.FailbackVariable)
			}
			return errors.Join(err, refused)
		},
	})
	return c
}

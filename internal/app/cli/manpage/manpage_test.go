package manpage

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"
)

func TestCommand_KeepsHelpTextsAsTheyAre(t *testing.T) {
	t.Parallel()
	root := &cobra.Command{Use: "lockstep", Short: "Replicate"}
	root.PersistentFlags().String("server", "", "a service at http://host:port, or <none>")
	run := &cobra.Command{
		Use:     "run LINK [TOPIC...]",
		Short:   "Copy __.* and lockstep_*",
		Long:    "Copy topics such as shop\\..* and *_old_* to <target>.\n\nExit codes:\n  0  done\n  3  rejected",
		Example: `  lockstep run dr --topics 'shop\..*'`,
		Run:     func(*cobra.Command, []string) {},
	}
	root.AddCommand(run, Command("v1.2.3"))
	dir := filepath.Join(t.TempDir(), "man", "man1")
	root.SetArgs([]string{"man", dir})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}

	pages, _ := filepath.Glob(filepath.Join(dir, "lockstep-[^c]*")) // without cobra's completion commands
	if diff := cmp.Diff([]string{filepath.Join(dir, "lockstep-run.1")}, pages); diff != "" {
		t.Fatalf("-want +got:\n%s", diff)
	}
	roff, err := os.ReadFile(pages[0])
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer(`\\`, `\`, `\&`, "").Replace(string(roff))
	for _, want := range []string{
		"Lockstep v1.2.3",
		"lockstep-run - Copy __.* and lockstep_*",
		"lockstep run LINK [TOPIC...]",
		`Copy topics such as shop\..* and *_old_* to <target>.`,
		".EX\nExit codes:\n  0  done\n  3  rejected\n.EE",
		"a service at http://host:port, or <none>",
		`lockstep run dr --topics 'shop\..*'`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, text)
		}
	}
}

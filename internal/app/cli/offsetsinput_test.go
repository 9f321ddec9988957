package cli

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/app/ui"
	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestOffsets_EveryCommandReadsAPastedFile(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	file := w.write("pasted", "\ufeff$ cat offsets.csv\r\nGROUP;TOPIC;PARTITION;OFFSET\r\nbilling ;orders;0;07\r\n#billing;orders;1;8\r\n;;;\r\n")
	for _, args := range [][]string{{"import", file}, {"reset", "--from-file", file}} {
		w.commit(w.dst, "billing", "orders", 1, 1)
		_, errs := w.lockstep(0, append(args, "--link", "dr", "--yes")...)
		mustContain(t, errs, "warning: "+file+": line 4 starts with #")
		w.wantPositions(w.dst, "billing", "orders/0=7 orders/1=1:m1")
	}
}

func TestOffsets_LinkIsAnArgumentAFlagOrTheOnlyOne(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := fakeOffsetsWorld(t)
		file := w.write("offsets.csv", "g,orders,0,7\n")
		for _, link := range [][]string{{"dr"}, {"--link", "dr"}, nil} {
			with := func(command string, args ...string) []string { return slices.Concat([]string{command}, link, args) }
			w.commit(w.dst, "g", "orders", 1)
			done, _ := w.lockstep(0, with("import", file, "--yes")...)
			if out, _ := w.lockstep(0, with("export", "--group", "g")...); out != "orders,0,7\n" {
				t.Errorf("%q: exported %q", link, out)
			}
			w.lockstep(0, with("list", "--group", "g")...)
			w.lockstep(0, with("undo", "--list")...)
			w.lockstep(0, with("undo", undoID(t, done), "--yes")...)
			w.wantPositions(w.dst, "g", "orders/0=1:m1")
		}
	})
}

func TestOffsetsReset_UndoCommandQuotesThePath(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	spaced := filepath.Join(w.dir, "my clusters.yaml")
	if err := os.Rename(w.file, spaced); err != nil {
		t.Fatal(err)
	}
	w.file = spaced
	out, _ := w.lockstep(0, "reset", "--group", "g", "--topic", "orders", "--to-earliest", "--yes")
	mustContain(t, out, "to undo: lockstep offsets undo --link dr -c '"+spaced+"' ")
}

func TestOffsetsReset_OffsetsAreDecimal(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	w.lockstep(0, "reset", "--link", "dr", "--group", "g", "--topic", "orders:0", "--to-offset", "010", "--yes")
	w.lockstep(0, "reset", "--link", "dr", "--group", "g", "--topic", "orders:0", "--shift-by", "-09", "--yes")
	w.wantPositions(w.dst, "g", "orders/0=1")
}

//lockstep:race
func TestOffsetsExport_DefaultIsCSVAndEveryNameRoundTrips(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	groups := []string{"", "#1", "=1+2"}
	for _, format := range [][]string{nil, {"-o", "json"}} {
		for _, g := range groups {
			w.commit(w.dst, g, "orders", 5)
		}
		text, _ := w.lockstep(0, append([]string{"export", "--link", "dr", "--all-groups"}, format...)...)
		if want := "\"\",orders,0,5\n\"#1\",orders,0,5\n\"=1+2\",orders,0,5\n"; format == nil && text != want {
			t.Errorf("exported %q, want %q", text, want)
		}
		for _, g := range groups {
			w.commit(w.dst, g, "orders", 1)
		}
		w.lockstep(0, "import", "--link", "dr", w.write("export", text), "--yes")
		for _, g := range groups {
			if got := w.positions(w.dst, g); !strings.HasPrefix(got, "orders/0=5") {
				t.Errorf("%q: group %q has %q", format, g, got)
			}
		}
	}
}

//lockstep:race
func TestOffsetsReset_FailsWhenAClientWithoutMembershipOverwritesIt(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		w := fakeOffsetsWorld(t)
		w.commit(w.dst, "job", "orders", 5)
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { // an idle consumer with assign() commits the same offset again and again
			var same kadm.Offsets
			same.Add(kadm.Offset{Topic: "orders", At: 5, LeaderEpoch: -1})
			for pause.For(ctx, time.Second) {
				_ = kadm.NewClient(w.dst.Admin()).CommitAllOffsets(ctx, "job", same)
			}
		})
		out, errs := w.lockstep(ui.ExitFailed, "reset", "--link", "dr", "--group", "job", "--all-topics", "--to-earliest", "--yes", "--watch", "1m")
		mustContain(t, out+errs, "a client commits for this group without being a member")
	})
}

func TestTranslate_RejectsAnExportOfTheOtherCluster(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	w.commit(w.dst, "g", "orders", 5)
	export, _ := w.lockstep(0, "export", "--link", "dr", "--group", "g", "-o", "json")
	mustContain(t, lockstep(t).Piping(export).Want(ui.ExitRefused, "translate", "-c", w.file, "--link", "dr", "--stdin").Stderr, "add --reverse")
}

func TestSignal_EndsACommandThatWaitsForInput(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	for name, args := range map[string][]string{
		"config":    {"config", "show", "-c"},
		"run":       {"run", "-c"},
		"import":    {"offsets", "import", "-c", w.file, "--link", "dr", "--dry-run"},
		"translate": {"translate", "--link", "dr", "--stdin", "-c", w.file},
	} {
		for _, signal := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
			t.Run(name+" "+signal.String(), func(t *testing.T) {
				t.Parallel()
				fifo := filepath.Join(t.TempDir(), "fifo")
				if err := syscall.Mkfifo(fifo, 0o600); err != nil {
					t.Fatal(err)
				}
				pipe, err := os.OpenFile(fifo, os.O_RDWR, 0)
				if err != nil {
					t.Fatal(err)
				}
				defer pipe.Close()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				cmd := exec.CommandContext(ctx, os.Args[0], args...)
				if name == "translate" {
					cmd.Stdin = pipe
				} else {
					cmd.Args = append(cmd.Args, fifo)
				}
				var errs bytes.Buffer
				cmd.Stderr = &errs
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				// More than a pipe holds: the write returns only when the command is reading.
				if _, err := pipe.Write(bytes.Repeat([]byte("\n"), 2<<20)); errors.Join(err, cmd.Process.Signal(signal)) != nil {
					t.Fatal(err)
				}
				_ = cmd.Wait()
				if code := cmd.ProcessState.ExitCode(); code != ui.ExitFailed || withoutWaits(errs.String()) != "lockstep: interrupted\n" {
					t.Errorf("exit code %d: %s", code, &errs)
				}
			})
		}
	}
}

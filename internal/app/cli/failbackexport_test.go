package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

// failedOverWithTail returns a node whose link has failed over, and left three records on the old source.
func failedOverWithTail(t *testing.T) *servicetest.Node {
	t.Helper()
	p := servicetest.Start(t, "  - {name: dr, source: a, target: b, topics: {include: [orders]}}\n"+
		"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: [orders]}}\n")
	kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(20, 1))
	p.Await("dr:orders/0 copying")
	lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--yes", "--force")
	tail, _ := numbered("tail", 3)
	kafkatest.Produce(t, p.Src, "orders", 0, tail)
	return p
}

// exportedIn checks that dir has one export of three records, and that failback export prints it.
func exportedIn(t *testing.T, p *servicetest.Node, dir string, flags ...string) {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(dir, "*lockstep-tail-*"))
	if len(found) != 1 {
		t.Fatalf("%s has %q, want one export", dir, found)
	}
	want, err := os.ReadFile(found[0])
	if err != nil || strings.Count(string(want), `"value":"tail-`) != 3 {
		t.Fatalf("the export is %q, %v", want, err)
	}
	if out, errs, code := lockstep(t).Run(append([]string{"failback", "export", "dr", "-c", p.File}, flags...)...); code != ui.ExitOK || out != string(want) {
		t.Errorf("failback export: exit code %d, printed %q%s, want %q", code, out, errs, want)
	}
}

func TestFailbackExport_UsesTheDataDirectoryIfTheCurrentIsNotWritable(t *testing.T) {
	p := failedOverWithTail(t)
	gone := t.TempDir() // root ignores a directory's mode
	t.Chdir(gone)
	if err := os.Remove(gone); err != nil {
		t.Fatal(err)
	}
	data := filepath.Dir(p.File)
	if plan := lockstep(t).For(p).Want(ui.ExitOK, "failback", "plan", "dr", "-o", "json").Text(); !strings.Contains(plan, filepath.Join(data, "lockstep-tail-RUN.jsonl")) {
		t.Errorf("the plan does not name the file in %s:\n%s", data, plan)
	}
	lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "--yes")
	exportedIn(t, p, data)
}

func TestFailbackExport_ToANamedPlace(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p, dir := failedOverWithTail(t), t.TempDir()
		rejects := func(want string, args ...string) {
			t.Helper()
			if told := lockstep(t).For(p).Want(ui.ExitRefused, append([]string{"failback"}, args...)...).Text(); !strings.Contains(strings.Join(strings.Fields(told), " "), want) {
				t.Errorf("%v does not say %q:\n%s", args, want, told)
			}
		}
		rejects("no such file or directory; name another place with --export", "run", "dr", "--yes", "--export", filepath.Join(dir, "missing", "tail"))
		rejects("no failback of link dr has exported records", "export", "dr")
		lockstep(t).For(p).Want(ui.ExitOK, "failback", "run", "dr", "--quiet", "0.1", "--yes", "--export", dir)
		rejects("in topic lockstep.dr.tail", "export", "dr")
		exportedIn(t, p, dir, "--dir", dir)
	})
}

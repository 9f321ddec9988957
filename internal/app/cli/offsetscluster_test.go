package cli

import (
	"strings"
	"testing"

	"lockstep/internal/app/ui"
)

func TestOffsetsImport_RejectsAnExportOfTheOtherCluster(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	w.commit(w.src, "g", "orders", 7)
	w.commit(w.dst, "g", "orders", 3)
	for side, other := range map[string]string{"source": "target", "target": "source"} {
		text, _ := w.lockstep(0, "export", "--link", "dr", "--side", side, "--group", "g", "-o", "json")
		file := w.write(side+".json", text)
		for _, command := range [][]string{{"import", file}, {"reset", "--from-file", file}} {
			_, errs := w.lockstep(ui.ExitRefused, append(command, "--link", "dr", "--side", other, "--yes")...)
			mustContain(t, errs, "fake-source", "fake-target", "--side "+side)
		}
		if out, _ := w.lockstep(0, "import", "--link", "dr", "--side", side, file, "--dry-run"); strings.Contains(out, "warning") {
			t.Errorf("an export of the same cluster is warned of:\n%s", out)
		}
	}
	w.wantPositions(w.src, "g", "orders/0=7:m7")
	w.wantPositions(w.dst, "g", "orders/0=3:m3")
}

func TestOffsetsImport_FileWithoutClusterWarns(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	old := w.write("old.json", `{"schema": 1, "positions": [{"group": "g", "topic": "orders", "partition": 0, "offset": 5, "metadata": "m"}]}`)
	out, plan := w.lockstep(0, "import", "--link", "dr", old, "--yes")
	mustContain(t, plan+out, "does not name its cluster", "written 1, verified 1")
	w.wantPositions(w.dst, "g", "orders/0=5:m")

	const head = "GROUP  TOPIC   PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG\n"
	out, _ = w.lockstep(0, "import", "--link", "dr", w.write("other", head+"g      orders  0          5               1103            1098\n"), "--dry-run")
	mustContain(t, out, "LOG-END-OFFSET 1103")
	if out, _ = w.lockstep(0, "import", "--link", "dr", w.write("same", head+"g      orders  0          5               10              5\n"), "--dry-run"); strings.Contains(out, "LOG-END-OFFSET") {
		t.Errorf("an end offset that the cluster has is warned of:\n%s", out)
	}
}

// Input that lost offsets on its way must not make a group or a job start earlier without a word.
//
//lockstep:race
func TestOffsetsImport_DescribeLosesNoOffsetSilently(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	const head = "GROUP     TOPIC   PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG\n"
	_, errs := w.lockstep(ui.ExitUsage, "import", "--link", "dr", w.write("cut", head+"g         orders  0          1"), "--yes")
	mustContain(t, errs, "line 2", "fewer columns")
	w.lockstep(0, "import", "--link", "dr", w.write("warn", "WARN the tool logs this\n"+head+"WARNINGS  orders  0          5               10              5\n"), "--yes")
	w.wantPositions(w.dst, "WARNINGS", "orders/0=5")
}

func TestTranslate_EmptyInputIsAUsageError(t *testing.T) {
	t.Parallel()
	w := fakeOffsetsWorld(t)
	for _, output := range []string{"table", "json", "csv", "flink", "flink-sql", "spark"} {
		for _, input := range []string{"", "\n\n", "\xef\xbb\xbf", "topic,partition,offset\n"} {
			out, errs, code := lockstep(t).Piping(input).Run("translate", "-c", w.file, "--link", "dr", "--stdin", "-o", output)
			if code != ui.ExitUsage || out != "" || !strings.Contains(errs, "no offsets") {
				t.Errorf("-o %s of %q: exit code %d\n%s%s", output, input, code, out, errs)
			}
		}
	}
}

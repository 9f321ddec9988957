package ui

import (
	"slices"
	"strings"
	"testing"
)

func written(t *testing.T, table *Table, width int) string {
	t.Helper()
	var b strings.Builder
	if err := table.Write(WithWidth(&b, width)); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

//lockstep:race
func TestTable_FitsEveryWidthAndSplitsNoName(t *testing.T) {
	t.Parallel()
	const name, remedy = "a-consumer-group-with-a-very-long-name.v2", "lockstep groups accept 'a  b' --link dr"
	table := &Table{Head: []string{"GROUP", "STATE", "LAG", "DETAIL"}}
	table.Add("billing", "synced", "12", "")
	table.Add(name, "moved_on_target", "1234567", "another client committed an offset on the target; "+remedy+" overwrites it")
	if whole := written(t, table, 0); strings.Count(whole, "\n") != 3 {
		t.Errorf("without a width each row is one line:\n%s", whole)
	}
	for width := 45; width < 180; width++ {
		got := written(t, table, width)
		tooWide := slices.ContainsFunc(strings.Split(got, "\n"), func(line string) bool { return length(line) > width })
		if tooWide || !strings.Contains(got, name) || !strings.Contains(got, remedy) || len(strings.Fields(got)) != len(strings.Fields(written(t, table, 0))) {
			t.Fatalf("width %d:\n%s", width, got)
		}
	}
}

func TestPrintf_WrapsSentencesButNoCommand(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	Printf(WithWidth(&b, 30), "  - group %s was moved, so lockstep lanes skip dr:orders/3 --to 17 resumes the lane\n", "\x1b")
	if want := "  - group \\x1b was moved, so\n    lockstep lanes skip dr:orders/3 --to 17\n    resumes the lane\n"; b.String() != want {
		t.Errorf("%q, want %q", b.String(), want)
	}
}

func FuzzWrap_LosesNoWord(f *testing.F) {
	f.Add("run lockstep groups accept 'it'\\''s' --link dr | lockstep status, then  wait", 20)
	f.Fuzz(func(t *testing.T, text string, width int) {
		if got := strings.Fields(strings.Join(Wrap(text, width), " ")); !slices.Equal(got, strings.Fields(text)) {
			t.Errorf("%q became %q", text, got)
		}
	})
}

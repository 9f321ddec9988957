package cli

import (
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"lockstep/internal/app/manual"
	"lockstep/internal/app/ui"
)

func TestRunbook_WrapsAllButCode(t *testing.T) {
	t.Parallel()
	oneSpan := regexp.MustCompile("^[- ]*\\S*`[^`]+`\\S*$")
	for _, name := range append(manual.Names(), "") {
		out, errs, code := lockstep(t).Typing("").Run("runbook", name, "--width", "80")
		source, err := manual.Text(name)
		if code != ui.ExitOK || err != nil {
			t.Fatalf("%s: exit %d, %v: %s", name, code, err, errs)
		}
		fenced, codeLines := false, map[string]bool{}
		for line := range strings.Lines(source) {
			if line = strings.TrimSpace(line); strings.HasPrefix(line, "```") {
				fenced = !fenced
			} else if fenced {
				codeLines[line] = true
				mustContain(t, out, line)
			}
		}
		for line := range strings.SplitSeq(out, "\n") {
			tooWide := utf8.RuneCountInString(line) > 80 && !oneSpan.MatchString(line)
			if !codeLines[strings.TrimSpace(line)] && (tooWide || strings.Count(line, "`")%2 == 1) {
				t.Errorf("%s: too wide, or breaks code: %s", name, line)
			}
		}
	}
}

func TestRunbook_Names(t *testing.T) {
	t.Parallel()
	out, _, _ := lockstep(t).Typing("").Run("runbook")
	mustContain(t, out, "`lockstep runbook source-down`", "`lockstep runbook verify#after-a-mismatch`")
	if out, _, _ = lockstep(t).Typing("").Run("runbook", "source-down#check"); !strings.HasPrefix(out, "Check\n-----\n") || strings.Contains(out, "What is lost") {
		t.Errorf("want one section, got:\n%s", out)
	}
	for name, offered := range map[string]string{"sourcedown": "mean source-down?", "docs/archive.md": "mean archive?", "source-down#lost": "what-is-lost", "../README": "source-down"} {
		if _, errs, code := lockstep(t).Typing("").Run("runbook", name); code != ui.ExitUsage || !strings.Contains(errs, offered) {
			t.Errorf("%s: exit %d: %s", name, code, errs)
		}
	}
}

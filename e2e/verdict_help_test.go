package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// judged is a verdict as a command or the API shows it.
type judged struct {
	safe           string
	because, notes []string
}

func (j judged) String() string {
	return fmt.Sprintf("safe: %s\n  because: %s\n  notes: %s", j.safe, strings.Join(j.because, "\n    "), strings.Join(j.notes, "\n    "))
}

// names reports whether one sentence of the verdict has all the texts.
func (j judged) names(texts ...string) bool {
	return slices.ContainsFunc(slices.Concat(j.because, j.notes), func(sentence string) bool {
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(sentence, text) })
	})
}

func (s *service) planWith(file string, args ...string) judged {
	s.t.Helper()
	var answer struct{ Plan model.FailoverPlan }
	decode(s.t, lockstep(s.t, append([]string{"failover", "plan", s.link(), "-o", "json", "-c", file}, args...)...), &answer)
	return judged{answer.Plan.Safe, answer.Plan.Because, answer.Plan.Notes}
}

// verdict is that of failover plan.
func (s *service) verdict(args ...string) judged {
	s.t.Helper()
	return s.planWith(s.file, args...)
}

// withoutSource returns a configuration file for a machine that cannot reach the source.
func (s *service) withoutSource() string {
	s.t.Helper()
	c := s.conf
	c.primary = []string{kafkatest.Address(s.t)}
	return c.write(s.t)
}

// statusVerdict is that of the running service.
func (s *service) statusVerdict() judged {
	s.t.Helper()
	v := s.linkStatus().SafeToFailOver
	return judged{v.Answer, v.Because, slices.Concat(v.Warnings, v.Notes)}
}

// awaitVerdicts waits until status, the plan and the plan without the source all have the answer and a sentence with the texts.
func (s *service) awaitVerdicts(safe string, texts ...string) {
	s.t.Helper()
	gone := s.withoutSource()
	for _, ask := range []struct {
		name string
		get  func() judged
	}{{"status", s.statusVerdict}, {"the plan without the source", func() judged { return s.planWith(gone) }}, {"the plan", func() judged { return s.verdict() }}} {
		kafkatest.Eventually(s.t, groupPatience, func() (bool, string) {
			j := ask.get()
			return j.safe == safe && (len(texts) == 0 || j.names(texts...)), fmt.Sprintf("%s should be %q and name %q:\n%s", ask.name, safe, texts, j)
		})
	}
}

// remedyArgs returns the arguments of the first lockstep command in a sentence that starts with the words.
func remedyArgs(t testing.TB, sentence, words, end string) []string {
	t.Helper()
	_, rest, found := strings.Cut(sentence, "lockstep "+words)
	line, _, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("no command %q in: %s", words, sentence)
	}
	return strings.Fields(words + line)
}

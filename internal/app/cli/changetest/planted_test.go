package changetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/oracle"
)

// plantVariable names the one fault that a binary with planted faults has.
const plantVariable = "LOCKSTEP_PLANT"

// plant is a bug that one rule must catch: a statement after a line of the product. It exists only in a build with an overlay.
type plant struct {
	name            string
	rule            oracle.Rule
	file, line, bug string
}

func plants() []plant {
	return []plant{
		{"a loss omits its first record", oracle.RecordsArrive, "failover/loss.go",
			"lost := model.Lost{Topic: l.Topic, Partition: l.Partition, From: l.State.Cursor.Src}", "lost.From++"},
		{"a switchover's failback keeps a tail", oracle.RecordsArrive, "internal/app/cli/recovery/switchover.go",
			"func (s *switchover) options(kind model.FailoverKind) model.FailoverOptions {",
			"if kind == model.KindFailback { return model.FailoverOptions{Tail: failback.TailKeep, Quiet: s.req.Options.Quiet} }"},
		{"a group is synced one record ahead", oracle.ConsumersResume, "checkpoint/rule.go",
			"r.Translated = pp.raiseToLogStart(t.Offset)", "r.Translated++"},
		{"a count omits records that only the target has", oracle.ConsumersResume, "internal/outcome/outcome.go",
			"func (p Partition) addOnTarget(out *Outcome, g Offsets, d model.Difference) {", "d = d.Within(d.From+1, d.To)"},
		{"a repair stops after the first skipped record", oracle.ConsumersResume, "failover/repair.go",
			"at := slices.IndexFunc(rows[name], func(r checkpoint.Row) bool { return r.Key == o.Key })", "if o.Best < o.target { o.Best++ }"},
		{"a quiet partition gets no offset", oracle.ConsumersResume, "failover/logstarts.go",
			"due := j.dueStarts(run, rows)", "due = nil"},
		{"a discard exports nothing", oracle.NothingIsHarmed, "internal/feature/discard/steps.go",
			"func (j *job) export(ctx context.Context, run *model.FailoverRun) (failover.Result, error) {", "return failover.Result{}, nil"},
		{"the plan counts half the lag", oracle.ReportsAreTrue, "failover/risks.go",
			"losses = losses[len(lanes):]", "lost.Records /= 2"},
		{"a rebuild exports nothing", oracle.NothingIsHarmed, "internal/app/service/rebuild.go",
			"only, err := onlyCopies(ctx, s, lanes)", "return nil"},
		{"a failback hands over no differences", oracle.DifferencesAreListed, "failover/failback/differences.go",
			"left := make(map[model.Lane]difference.List)", "clear(lists)"},
		{"status ignores its findings", oracle.ReportsAgree, "internal/app/service/safety.go",
			"found, groups := failover.JudgeGroups(picture, model.FailoverOptions{})", "found = nil"},
		{"the remedy of a pause does not end it", oracle.RemediesWork, "internal/model/remedies.go",
			"func (p Pause) Advice(link string) Advice {", `return CmdRetryAll.On(Lane{Link: link}).In("", "")`},
		{"a promotion ignores the run's scope", oracle.RunsKeepTheirScope, "failover/standby.go",
			"func (s *Standby) promotionScope(scope linkstate.Scope, meta kafka.Meta, dryRun bool) drift.Scope {",
			"scope.Excluded = nil; meta, _ = s.Dst.Metadata(context.Background())"},
	}
}

// overlayOfPlants returns the content of the files that replace or join the product's, by their paths.
func overlayOfPlants(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, p := range plants() {
		path := filepath.Join(packageDir, "../../../..", p.file)
		text, err := os.ReadFile(path)
		if n := strings.Count(string(text), p.line+"\n"); err != nil || n != 1 {
			t.Fatalf("%s has the line %q %d times (%v): move the plant %q to where that code is now", p.file, p.line, n, err, p.name)
		}
		files[path] = strings.Replace(string(text), p.line+"\n", fmt.Sprintf("%s\nif planted == %q { %s }\n", p.line, p.name, p.bug), 1)
		dir := filepath.Dir(path)
		files[filepath.Join(dir, "planted.go")] = fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar planted = os.Getenv(%q)\n", filepath.Base(dir), plantVariable)
	}
	return files
}

// buildWithPlants returns this package's test binary with all plants.
func buildWithPlants(t *testing.T) string {
	t.Helper()
	dir, overlay := t.TempDir(), struct{ Replace map[string]string }{map[string]string{}}
	var errs []error
	for path, text := range overlayOfPlants(t) {
		overlay.Replace[path] = filepath.Join(dir, fmt.Sprint(len(overlay.Replace)))
		errs = append(errs, os.WriteFile(overlay.Replace[path], []byte(text), 0o600))
	}
	encoded, err := json.Marshal(overlay)
	overlayFile, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "planted.test")
	if err := errors.Join(append(errs, err, os.WriteFile(overlayFile, encoded, 0o600))...); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags", "synctests", "-overlay", overlayFile, "-o", binary, ".")
	build.Dir = packageDir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with the planted faults: %v\n%s", err, out)
	}
	return binary
}

// The gate does not build the plants, so it checks here that a change of the product has left each its place.
func TestPlants_FitTheProduct(t *testing.T) {
	t.Parallel()
	overlayOfPlants(t)
	for rule := oracle.RecordsArrive; rule <= oracle.DifferencesAreListed; rule++ {
		if !slices.ContainsFunc(plants(), func(p plant) bool { return p.rule == rule }) {
			t.Errorf("rule %d has no plant", rule)
		}
	}
}

func TestChanges_CatchPlantedFaults(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const seeds = 60
	binary := buildWithPlants(t)
	for _, p := range plants() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			for seed := uint64(1); seed <= seeds; seed++ {
				for _, v := range play(t, job{Seed: seed, Steps: stepsOfASeed, Binary: binary, Plant: p.name}).Violations {
					if v.Rule == p.rule {
						t.Logf("seed %d violates %s", seed, v.Key())
						return
					}
				}
			}
			t.Errorf("none of %d seeds has a violation of rule %d", seeds, p.rule)
		})
	}
}

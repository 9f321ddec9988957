package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// TestMain lets this test binary be the lockstep program too: the demonstration runs its own executable as a service and for
// each command, and time zones need a process of their own.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-test.") {
		os.Exit(Run(command.NewEnv(os.Stdout, os.Stderr), os.Args[1:]))
	}
	servicetest.ShareMemory()
	os.Exit(m.Run())
}

// lockstep returns the runner of this package's tests.
func lockstep(t *testing.T) clitest.Runner { return clitest.New(t, Run) }

// The tests run thousands of commands in one process, and each builds a tree of all commands.
func TestRun_KeepsNothingInMemory(t *testing.T) {
	env := command.NewEnv(io.Discard, io.Discard)
	kept := weak.Make(env)
	if code := Run(env, []string{"version"}); code != ui.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	kafkatest.Eventually(t, 10*time.Second, func() (bool, string) {
		runtime.GC()
		return kept.Value() == nil, "the command's environment is still in use"
	})
}

//lockstep:race
func TestExitCodes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	bad := clitest.WriteFile(t, filepath.Join(dir, "bad.yaml"), "clusters: {a: {brokerz: [x]}}\nlinks: []\n")
	for name, c := range map[string]struct {
		args []string
		code int
		says string
	}{
		"unknown command":            {[]string{"nonsense"}, ui.ExitUsage, "nonsense"},
		"unknown command of lanes":   {[]string{"lanes", "nonsense"}, ui.ExitUsage, "nonsense"},
		"unknown flag":               {[]string{"status", "--nonsense"}, ui.ExitUsage, "nonsense"},
		"unknown output":             {[]string{"status", "-o", "xml"}, ui.ExitUsage, "table, json, csv"},
		"no configuration":           {[]string{"run"}, ui.ExitUsage, "lockstep.yaml"},
		"faults of the file":         {[]string{"run", "-c", bad}, ui.ExitUsage, "bad.yaml:1"},
		"file that is not there":     {[]string{"validate", "-c", filepath.Join(dir, "none.yaml")}, ui.ExitUsage, "none.yaml"},
		"translate without offset":   {[]string{"translate", "--link", "dr", "--topic", "t"}, ui.ExitUsage, "--offset"},
		"translate two ways":         {[]string{"translate", "--link", "dr", "--topic", "t", "--stdin"}, ui.ExitUsage, "exclude each other"},
		"translate groups two ways":  {[]string{"translate", "--link", "dr", "--group", "g", "--all-groups"}, ui.ExitUsage, "exclude each other"},
		"translate a nameless group": {[]string{"translate", "--link", "dr", "--group", ""}, ui.ExitUsage, "--group"},
		"two groups for one job":     {[]string{"translate", "--link", "dr", "--group", "a", "--group", "b", "-o", "flink"}, ui.ExitUsage, "one --group"},
		"all groups for one job":     {[]string{"translate", "--link", "dr", "--all-groups", "-o", "spark"}, ui.ExitUsage, "one --group"},
		"translate before 0":         {[]string{"translate", "--link", "dr", "--topic", "t", "--partition", "0", "--offset", "-1"}, ui.ExitUsage, "start at 0"},
		"lag of one and of all":      {[]string{"lag", "--groups", "--group", "g"}, ui.ExitUsage, "exclude each other"},
		"lag with a word too much":   {[]string{"lag", "30s"}, ui.ExitUsage, "30s"},
		"lag with a wrong flag":      {[]string{"lag", "--nonsense"}, ui.ExitUsage, "nonsense"},
		"server misspelt":            {[]string{"status", "--server", "junk"}, ui.ExitUsage, "http://host:port"},
		"topic misspelt":             {[]string{"topics", "accept", "dr:or ders", "--yes"}, ui.ExitUsage, "LINK:TOPIC"},
		"lane misspelt":              {[]string{"lanes", "show", "dr.orders.3"}, ui.ExitUsage, "LINK:TOPIC/PARTITION"},
		"lane to retry misspelt":     {[]string{"lanes", "retry", "dr.orders.3", "--yes"}, ui.ExitUsage, "LINK:TOPIC/PARTITION"},
		"retry of nothing":           {[]string{"lanes", "retry", "--yes"}, ui.ExitUsage, "--all"},
		"retry some and all":         {[]string{"lanes", "retry", "dr:orders/3", "--link", "dr", "--all", "--yes"}, ui.ExitUsage, "not both"},
		"retry of a link":            {[]string{"lanes", "rebuild", "--link", "dr", "--yes"}, ui.ExitUsage, "--all"},
		"skip to nowhere":            {[]string{"lanes", "skip", "dr:orders/3", "--yes"}, ui.ExitUsage, "--to"},
		"skip of two":                {[]string{"lanes", "skip", "dr:orders/3", "dr:orders/4", "--to", "1"}, ui.ExitUsage, "arg"},
		"match from the end":         {[]string{"topics", "adopt", "dr:orders", "--match", "--from", "latest"}, ui.ExitUsage, "no --from latest"},
		"adopt from the middle":      {[]string{"topics", "adopt", "dr:orders", "--from", "middle"}, ui.ExitUsage, "earliest or latest"},
		"change as CSV":              {[]string{"links", "pause", "dr", "-o", "csv"}, ui.ExitUsage, "table, json"},
		"change without time":        {[]string{"links", "pause", "dr", "--yes", "--timeout", "0s"}, ui.ExitUsage, "--timeout"},
		"remove without target":      {[]string{"links", "remove", "dr", "--yes"}, ui.ExitUsage, "--target"},
		"nobody to ask":              {[]string{"links", "pause", "dr", "--server", "http://127.0.0.1:1"}, ui.ExitUsage, "--yes"},
		"nobody takes the order":     {[]string{"links", "pause", "dr", "--yes", "--server", "http://127.0.0.1:1"}, ui.ExitFailed, "127.0.0.1:1"},
		"ready, nobody listens":      {[]string{"ready", "--server", "http://127.0.0.1:1"}, ui.ExitFailed, "no service answers at http://127.0.0.1:1"},
		"nobody listens":             {[]string{"status", "--server", "http://127.0.0.1:1"}, ui.ExitFailed, "no service answers at http://127.0.0.1:1 (connect"},
		"nobody to translate":        {[]string{"translate", "--link", "dr", "--topic", "t", "--partition", "0", "--offset", "1", "--server", "http://127.0.0.1:1"}, ui.ExitFailed, "-c FILE"},
		"version":                    {[]string{"version"}, ui.ExitOK, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mustContain(t, lockstep(t).Want(c.code, c.args...).Stderr, c.says)
		})
	}
}

// cannedService starts the HTTP interface over a made-up backend.
func cannedService(t *testing.T) string {
	t.Helper()
	srv := kafkatest.ServeHTTP(t, api.Handler(cannedBackend{}, prometheus.NewRegistry(), nil))
	return srv.URL
}

// cannedBackend is a link with one lane that copies and one that stopped.
type cannedBackend struct{}

func ptr[T any](v T) *T { return &v }

func (cannedBackend) Links(ctx context.Context) ([]api.Link, error) {
	lanes, err := cannedBackend{}.Lanes(ctx, "dr")
	l := api.Link{Name: "dr", Source: "primary", Target: "backup", Owner: "me", Term: 7, Seal: "direct", SafeToFailOver: api.SafetyUnknown()}
	l.State, l.Lanes, l.RPO = api.Summarize(lanes)
	l.Groups = api.Counts{Total: 2, ByState: map[string]int{"synced": 1, "moved_on_target": 1}}
	return []api.Link{l}, err
}

func (cannedBackend) Lanes(context.Context, string) ([]api.Lane, error) {
	return []api.Lane{
		{Link: "dr", Topic: "orders", TargetTopic: "orders", State: "copying", SourceOffset: 1_234_567, TargetOffset: 1_234_000,
			LagRecords: ptr(int64(12)), LagSeconds: ptr(0.4), Term: 7, CopiedRecords: 1_234_000},
		{Link: "dr", Topic: "orders", Partition: 1, TargetTopic: "orders", State: "stopped", Reason: "too_large", Detail: "record at source offset 9",
			Remedy: "raise max.message.bytes", Since: time.Unix(1_700_000_000, 0).UTC(), SourceOffset: 9, TargetOffset: 9, Term: 7},
	}, nil
}

func (cannedBackend) Lane(context.Context, string, string, int32) (api.LaneDetail, error) {
	return api.LaneDetail{}, api.NotFound("lockstep lanes list shows the lanes", "no such lane")
}

func (cannedBackend) Groups(context.Context, string) ([]api.Group, error) {
	return []api.Group{
		{Link: "dr", Group: "billing", TargetGroup: "billing", Type: "classic", State: "synced", Partitions: api.Counts{Total: 12}, LagRecords: ptr(int64(1_234_567)),
			LagSeconds: ptr(3725.0), LagAtLeast: true, RecordsAgain: ptr(int64(0)), AgeSeconds: ptr(1.3)},
		{Link: "dr", Group: "a-service-with-a-long-name.and-a-suffix", TargetGroup: "x", Type: "consumer", State: "moved_on_target",
			Detail: "lockstep wrote 5, somebody else 9", Remedy: "lockstep groups accept x --link dr puts it where it stands on the source", Partitions: api.Counts{Total: 1}},
		{Link: "dr", Group: "console-consumer-1", State: "excluded"},
	}, nil
}

func (b cannedBackend) Topics(context.Context, string) ([]api.Topic, error) { return nil, nil }

func (b cannedBackend) Diff(context.Context, string, []string) (api.Diff, error) {
	return api.Diff{}, nil
}

func (b cannedBackend) Group(ctx context.Context, link, group string) (api.GroupDetail, error) {
	groups, _ := b.Groups(ctx, link)
	for _, g := range groups {
		if g.Group == group {
			return api.GroupDetail{Group: g, Positions: []api.GroupPosition{{Topic: "orders", TargetTopic: "orders", SourceOffset: ptr(int64(12345)),
				TranslatedOffset: ptr(int64(12339)), TargetOffset: ptr(int64(12339)), Translation: "exact", State: g.State, Detail: g.Detail, Remedy: g.Remedy}}}, nil
		}
	}
	return api.GroupDetail{}, api.NotFound("", "no group %q", group)
}

func (b cannedBackend) GroupHistory(ctx context.Context, link, group string) ([]api.GroupMoment, error) {
	g, err := b.Group(ctx, link, group)
	return []api.GroupMoment{{Link: link, Group: group, At: time.Unix(1_700_000_000, 0).UTC(), Positions: g.Positions}}, err
}

func (cannedBackend) Gaps(context.Context, string) ([]api.Gap, error) {
	return []api.Gap{{Link: "dr", Topic: "orders", From: 500, To: 800, Offsets: 300, Reason: "retention", At: time.Unix(1_700_000_000, 0).UTC()}}, nil
}

func (cannedBackend) Translate(_ context.Context, link string, req api.TranslateRequest) (out []api.Offset, err error) {
	for _, p := range req.Offsets {
		o := api.Offset{Link: link, Topic: p.Topic, Partition: p.Partition, SourceOffset: &p.Offset, State: api.OffsetUnknown}
		if p.Topic == "orders" {
			o.TargetTopic, o.TargetOffset, o.State = "orders", ptr(p.Offset-6), api.OffsetExact
		}
		out = append(out, o)
	}
	return out, nil
}

func (cannedBackend) Order(context.Context, string, model.Order) ([]model.OrderStep, error) {
	return nil, api.Refused("use another backend", "no orders here")
}

func (cannedBackend) Ready(context.Context) error { return nil }

//lockstep:race
func TestTables_FitATerminalAndNameWhatToDo(t *testing.T) {
	t.Parallel()
	url := cannedService(t)
	for _, args := range [][]string{{"status"}, {"lag"}, {"gaps"}, {"lanes", "list"}, {"links", "list"}, {"links", "show", "dr"}} {
		out := lockstep(t).With("--width", "80", "--server", url).Want(ui.ExitOK, args...).Stdout
		for _, line := range strings.Split(out, "\n") {
			if len(line) > 80 {
				t.Errorf("%v: line of %d characters: %s", args, len(line), line)
			}
		}
		if strings.Contains(out, "\033") {
			t.Errorf("%v: colours although the output is no terminal", args)
		}
	}
	out, _, _ := lockstep(t).Run("status", "--server", url)
	for _, want := range []string{"too_large", "raise max.message.bytes", "record at source offset 9", "1 of 2", "stopped: too_large"} {
		if !strings.Contains(out, want) {
			t.Errorf("status lacks %q:\n%s", want, out)
		}
	}
}

func TestJSON_CarriesItsSchema(t *testing.T) {
	t.Parallel()
	url := cannedService(t)
	for _, args := range [][]string{{"status"}, {"lag"}, {"gaps"}, {"lanes", "list"}, {"links", "list"}, {"links", "show", "dr"}, {"version"}, {"ready"},
		{"translate", "--link", "dr", "--topic", "orders", "--partition", "0", "--offset", "12345"}} {
		out, errs, code := lockstep(t).With("-o", "json", "--server", url).Run(args...)
		var v struct{ Schema int }
		if err := json.Unmarshal([]byte(out), &v); err != nil || v.Schema != 1 || code != ui.ExitOK {
			t.Errorf("%v: exit code %d, %v, schema %d\n%s%s", args, code, err, v.Schema, out, errs)
		}
	}
}

func TestCSV_HasAHeadAndOneLineEach(t *testing.T) {
	t.Parallel()
	out, _, code := lockstep(t).Run("translate", "--link", "dr", "--topic", "orders", "--partition", "0", "--offset", "12345", "-o", "csv", "--server", cannedService(t))
	want := "link,topic,partition,source_offset,target_topic,target_offset,state\ndr,orders,0,12345,orders,12339,exact\n"
	if code != ui.ExitOK || out != want {
		t.Fatalf("exit code %d, %q", code, out)
	}
}

func TestTranslate_WithoutAnswerIsSeen(t *testing.T) {
	t.Parallel()
	mustContain(t, lockstep(t).Want(ui.ExitFailed, "translate", "--link", "dr", "--topic", "none", "--partition", "0", "--offset", "1", "--server", cannedService(t)).Stderr, "no translation")
}

//lockstep:race
func TestStatus_TellsAConfigurationThatIsNotInForce(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		config *api.ConfigStatus
		want   string
	}{
		"no service of ours": {nil, ""},
		"in force":           {&api.ConfigStatus{Hash: "9f86"}, ""},
		"one fault": {&api.ConfigStatus{Failed: &api.ConfigFailure{At: at, Faults: []string{"f.yaml:3: x: unknown key"}}},
			"\nthe changed configuration is not applied, since 2026-11-30 12:00:00Z: f.yaml:3: x: unknown key\n"},
		"three faults": {&api.ConfigStatus{Failed: &api.ConfigFailure{At: at, Faults: []string{"one", "two", "three"}}},
			"\nthe changed configuration is not applied, since 2026-11-30 12:00:00Z: one (and 2 more; the log and -o json have all)\n"},
		"waits": {&api.ConfigStatus{Pending: []api.ConfigChange{{Key: "node.id"}, {Key: "log.format"}}},
			"\napplied at the next start: node.id, log.format\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var out bytes.Buffer
			configTroubles(&out, c.config)
			if out.String() != c.want {
				t.Errorf("said %q, want %q", out.String(), c.want)
			}
		})
	}
}

func TestDemo_OnceHoldsEveryCheck(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	out, errs, code := lockstep(t).Run("demo", "--once")
	if code != ui.ExitOK || !strings.Contains(out, "safe: yes") || !strings.Contains(out, "Every check held") {
		cause, log, _ := strings.Cut(errs, "the service's log:")
		t.Fatalf("%s\n%s\nexit code %d: %s", out, log, code, cause) // the cause last, where a shortened report keeps it
	}
}

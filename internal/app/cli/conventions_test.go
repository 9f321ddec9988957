package cli

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kfake"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// twoLinks is a service with the links dr and eu.
type twoLinks struct{ cannedBackend }

func (twoLinks) Links(context.Context) ([]api.Link, error) {
	return []api.Link{{Name: "dr"}, {Name: "eu"}}, nil
}

func serveBackend(t *testing.T, b api.Backend) string {
	t.Helper()
	srv := kafkatest.ServeHTTP(t, api.Handler(b, nil, nil))
	return srv.URL
}

func TestLink_ArgumentFlagAndDefaultAreTheSame(t *testing.T) {
	t.Parallel()
	for _, forms := range [][]string{
		{"links pause dr", "links pause --link dr", "links pause dr --link dr", "links pause"},
		{"groups accept g h --link dr", "groups accept dr g h", "groups accept g h", "groups accept --group g --group h"},
		{"lanes retry --link dr --all", "lanes retry dr --all", "lanes retry --all"},
		{"lanes skip dr:orders/3 --to 500", "lanes skip orders/3 --link dr --to 500", "lanes skip orders/3 --to 0500"},
		{"topics pause dr:orders", "topics pause orders --link dr", "topics pause orders"},
		{"topics sync dr", "topics sync --link dr", "topics sync"},
		{"topics sync dr:orders", "topics sync orders --link dr"},
		{"status", "status dr", "status --link dr"},
		{"lag --link dr", "lag dr"},
		{"gaps --link dr", "gaps dr"},
		{"lanes list --link dr --topic orders", "lanes list dr --topics orders"},
		{"groups show billing --link dr", "groups show dr billing"},
		{"translate --link dr --topic orders --partition 0 --offset 500", "translate --topic orders --partition 0 --offset 0500"},
	} {
		var first string
		for i, form := range forms {
			b := &orderBackend{steps: []model.OrderStep{skipStep(isDone)}}
			url := b.serve(t)
			args := append(strings.Fields(form), "--server", url)
			if c, _, _ := newRoot(&command.Env{}).Find(args); c.Flags().Lookup("yes") != nil {
				args = append(args, "-y")
			}
			out, errs, code := lockstep(t).Run(args...)
			got := fmt.Sprintf("%s%+v", withoutAges(strings.ReplaceAll(out, url, "URL")), b.done())
			if i == 0 {
				first = got
			}
			if code != ui.ExitOK || got != first {
				t.Errorf("%s: exit code %d, %s\n%s\nwant as %s:\n%s", form, code, errs, got, forms[0], first)
			}
		}
	}
}

//lockstep:race
func TestCommandLine_MistakesNameTheRemedy(t *testing.T) {
	t.Parallel()
	url := serveBackend(t, twoLinks{})
	for line, want := range map[string]string{
		"links pause -y":                   "there are 2 links (dr, eu): name one with --link",
		"failover run -y":                  "--link",
		"groups accept billing -y":         "--link",
		"lanes retry --all -y":             "--link",
		"topics accept orders -y":          "--link",
		"topics pause eu orders -y":        "lockstep topics pause orders -y --server " + url + " --link eu",
		"links pause --link= -y":           "empty",
		"links pause dr --link eu -y":      "two links",
		"topics pause dr:a --link eu -y":   "not of --link eu",
		"links remove --target b -y":       "name the link",
		"status us":                        `no link "us"`,
		"failover plan dr --quiet forever": "such as 10s",
	} {
		if _, errs, code := lockstep(t).With("--server", url).Run(strings.Fields(line)...); code != ui.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, %q; want %q", line, code, errs, want)
		}
	}
	if out, _, code := lockstep(t).Run("--version"); code != ui.ExitOK || !strings.HasPrefix(out, "lockstep version ") {
		t.Errorf("--version: exit code %d, %q", code, out)
	}
}

var awkwardNames = []string{"-dash", ".", "..", "=1+2", "@sum", "it's a  group", "red\x1b[31m", "csi\u009b31m", "\U000e0001\\u0041é", "two\nlines", "$(id)", "dr",
	strings.Repeat("long-name.", 7)}

// awkwardGroups is a service whose groups have the awkward names, and were all moved on the target.
type awkwardGroups struct{ *orderBackend }

func (awkwardGroups) Groups(context.Context, string) (out []api.Group, err error) {
	for _, name := range awkwardNames {
		out = append(out, api.Group{Link: "dr", Group: name, TargetGroup: name, State: string(checkpoint.StateMovedOnTarget), Detail: "group " + name + " was moved",
			Remedy: checkpoint.Remedy(checkpoint.StateMovedOnTarget, "dr", name)})
	}
	return out, nil
}

func (b awkwardGroups) Group(ctx context.Context, link, name string) (api.GroupDetail, error) {
	groups, err := b.Groups(ctx, link)
	return api.GroupDetail{Group: groups[slices.Index(awkwardNames, name)]}, err
}

//lockstep:race
func TestNames_StayTextInEveryFormat(t *testing.T) {
	t.Parallel()
	url := serveBackend(t, awkwardGroups{&orderBackend{}})
	for _, line := range []string{"status", "groups list", "groups list -o csv", "groups list -o json", "lag --groups", "lag --groups -o csv"} {
		out, errs, code := lockstep(t).With("--server", url).Run(strings.Fields(line)...)
		if code != ui.ExitOK || strings.ContainsAny(out, "\x1b\u009b") {
			t.Errorf("%s: exit code %d: %q %s", line, code, out, errs)
		}
	}
	out, _, _ := lockstep(t).Run("groups", "list", "-o", "csv", "--server", url)
	rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
	for _, want := range []string{"'=1+2", "'@sum", "'-dash", "."} {
		if !slices.ContainsFunc(rows, func(row []string) bool { return row[1] == want && row[5] == "-" }) {
			t.Errorf("no row of %q (%v):\n%s", want, err, out)
		}
	}
	if out, _, _ := lockstep(t).Run("groups", "list", "--server", url); strings.Count(out, "\n") != 1+len(awkwardNames) {
		t.Errorf("in a pipe each group has one line:\n%s", out)
	}
	for _, name := range awkwardNames {
		out, errs, _ := lockstep(t).Run("groups", "show", "--group="+name, "-o", "json", "--server", url)
		var got api.GroupAnswer
		if err := json.Unmarshal([]byte(out), &got); err != nil || got.Group.Group.Group != name {
			t.Errorf("group %q: %v: %s%s", name, err, out, errs)
		}
	}
}

func TestGroupRemedy_RunsInAShellAsPrinted(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range awkwardNames {
		b := awkwardGroups{&orderBackend{steps: []model.OrderStep{skipStep(isDone)}}}
		url := serveBackend(t, b)
		out, _, _ := lockstep(t).Run("groups", "show", "--group="+name, "--width", "80", "--server", url)
		_, remedy, _ := strings.Cut(out, "lockstep ")
		remedy, _, _ = strings.Cut(remedy, "--link dr")
		shell := exec.CommandContext(t.Context(), "bash", "-c", `"$0" `+remedy+`--link dr --yes --server "$1"`, self, url)
		shell.Env = append(os.Environ(), "LC_ALL=C") // as in most containers
		said, err := shell.CombinedOutput()
		if done := b.done(); err != nil || len(done) != 1 || !slices.Equal(done[0].Groups, []string{name}) {
			t.Errorf("group %q: lockstep %s: %v, orders %+v\n%s", name, remedy, err, done, said)
		}
	}
}

// idleLink writes lockstep.yaml for two fake clusters and a link that has never run. The source has 20 records in orders.
func idleLink(t *testing.T) (file string) {
	t.Helper()
	src, dst := kafkatest.NewFake(t, kfake.ClusterID("a")), kafkatest.NewFake(t, kfake.ClusterID("b"))
	records, _ := numbered("order", 20)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Produce(t, src, "orders", 0, records)
	return servicetest.Configure(t, src, dst, servicetest.LinkLine("dr", "orders")).File
}

func TestFirstRun_NeedsNoFlags(t *testing.T) {
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Dir(idleLink(t))
	for _, step := range [][2]string{
		{"topics list", "waiting"},
		{"run --once", "copied 20 records"},
		{"topics list", "copied"},
		{"gaps", "REASON"},
		{"offsets list", "orders"},
	} {
		cmd := exec.CommandContext(t.Context(), self, strings.Fields(step[0])...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), step[1]) {
			t.Errorf("%s: %v, want %q in:\n%s", step[0], err, step[1], out)
		}
	}
}

func TestFailover_TakesPatternsAndDurationsAndRecordsTheOperator(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := servicetest.Start(t, servicetest.LinkLine("dr", ".*"))
		for _, topic := range []string{"orders", "shop.a", "shop.b", "stays"} {
			kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: topic, Partitions: 1})
			records, names := numbered(topic, 3)
			kafkatest.Produce(t, p.Src, topic, 0, records)
			holds(t, p.Dst, topic, names...)
		}
		lockstep(t).For(p).Want(ui.ExitUsage, "failover", "plan", "--topics", "none.*")
		args := []string{"failover", "run", "--topics", `orders,shop\.[a-z]{1,2}`, "--planned", "--quiet", "500ms", "--force", "-o", "json", "-c", p.File}
		mustContain(t, lockstep(t).Typing("n\n").Want(ui.ExitFailed, args...).Stderr, "not confirmed")
		out, errs, code := lockstep(t).Typing("y\n").Run(args...)
		var got api.FailoverRunAnswer
		if err := json.Unmarshal([]byte(out), &got); err != nil || code != ui.ExitOK || !strings.Contains(errs, "failover of link dr: done, ") {
			t.Fatalf("exit code %d, %v: %s%s", code, err, out, errs)
		}
		o := got.Run.Plan.Options
		if diff := cmp.Diff([]string{"orders", "shop.a", "shop.b"}, o.Topics); diff != "" || o.Quiet != 0.5 || got.Run.By != standby.Operator() {
			t.Errorf("quiet %v, by %q, topics:\n%s", o.Quiet, got.Run.By, diff)
		}
	})
}

// The line of configuration that a failback asks for is pasted as it is printed.
func TestFailback_PrintedLinkLoads(t *testing.T) {
	t.Parallel()
	for name, topics := range map[string]string{
		"plain":   `include: ['orders', 'shop\..*'], exclude: ["it's"]`,
		"renamed": `include: ['orders'], rename: 'dr.{topic}'`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.Simulate(t, func(t *testing.T) {
				link := "  - {name: dr, source: a, target: b, topics: {" + topics + "}}\n"
				p := servicetest.Start(t, link)
				kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
				records, _ := numbered("order", 20)
				kafkatest.Produce(t, p.Src, "orders", 0, records)
				p.Await("dr:orders/0 copying")
				lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "-y", "--force")
				said := lockstep(t).For(p).Want(ui.ExitFailed, "failback", "plan", "--width", "80").Text()
				p.Reload(link + said[strings.Index(said, "  - {"):])
				if plan := lockstep(t).For(p).Want(ui.ExitOK, "failback", "plan", "dr").Text(); !strings.Contains(plan, "safe: yes") {
					t.Error(plan)
				}
			})
		})
	}
}

func TestValidate_IdleReverseLinkIsNoWarning(t *testing.T) {
	t.Parallel()
	file := idleLink(t)
	clitest.WriteFile(t, file, clitest.ReadFile(t, file)+"  - {name: back, reverse_of: dr, source: b, target: a, topics: {include: [orders]}}\n")
	out, errs, code := lockstep(t).Run("validate", "-c", file)
	warns := func(line string) bool { // that of socket buffers follows from the measured round trip, which a busy machine stretches
		return strings.HasPrefix(line, "warning") && !strings.Contains(line, " socket buffers: ")
	}
	if code != ui.ExitOK || slices.ContainsFunc(strings.Split(out, "\n"), warns) {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}

// unsealedLink is a service whose link never had to seal, beside its idle reverse link.
type unsealedLink struct{ twoLinks }

func (unsealedLink) Links(context.Context) ([]api.Link, error) {
	back := api.Link{Name: "dr-back", State: api.LinkStateClosed, Reason: "other_direction", Seal: "unknown"}
	back.SafeToFailOver.Answer = "no"
	return []api.Link{{Name: "dr", State: "copying", Seal: "unknown"}, back}, nil
}

func TestStatus_HealthyLinksRaiseNoDoubt(t *testing.T) {
	t.Parallel()
	url := serveBackend(t, unsealedLink{})
	if out, errs, code := lockstep(t).Run("status", "--server", url); code != ui.ExitOK || strings.Contains(out, "unknown") || strings.Contains(out, "fail over: no") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	if out, _, _ := lockstep(t).Run("status", "-o", "json", "--server", url); !strings.Contains(out, `"seal": "unknown"`) {
		t.Errorf("JSON keeps its value: %s", out)
	}
}

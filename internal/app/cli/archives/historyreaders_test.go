package archives_test

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/cli"
	"lockstep/internal/app/cli/command"
)

// historyOutput has the fields that the history checks, of all commands.
type historyOutput struct {
	code int
	text string // the command, and all that it printed

	Commit, Commits int
	CommittedAt     time.Time `json:"committed_at"`
	RestorableFrom  time.Time `json:"restorable_from"`
	Topics          []listedRow
	Ended           *struct {
		Gained map[string]struct{ Records int }
	} `json:"ended_earlier"`
	Notes, Problems, Lacks []string
}

type listedRow struct {
	Name        string
	From, Until time.Time
	Ended       bool
	BeganBy     string `json:"began_by"`
	EndedBy     string `json:"ended_by"`
}

func (h *history) runUntil(ctx context.Context, args ...string) (out historyOutput) {
	var stdout, stderr strings.Builder
	out.code = cli.RunContext(ctx, command.NewEnv(&stdout, &stderr), slices.Concat(args, []string{h.store.dir, "-o", "json"}))
	out.text = "$ lockstep " + strings.Join(args, " ") + "\n" + stderr.String() + stdout.String()
	if err := json.Unmarshal([]byte(stdout.String()), &out); err != nil && out.code == 0 {
		h.Errorf("%v:\n%s", err, out.text)
	}
	return out
}

// run stops the history unless the command exits with one of the codes.
func (h *history) run(codes []int, args ...string) historyOutput {
	h.Helper()
	out := h.runUntil(h.Context(), args...)
	if !slices.Contains(codes, out.code) {
		h.Fatalf("exit code %d, want %v:\n%s", out.code, codes, out.text)
	}
	return out
}

func wantEqual[T any](h *history, what string, got, want T) {
	if h.Helper(); !cmp.Equal(got, want, cmpopts.EquateEmpty()) {
		h.Fatalf("%s\ngives  %+v\nledger %+v", what, got, want)
	}
}

// checkReaders runs every command that only reads. The seed also draws their times.
func (h *history) checkReaders() {
	h.mirror()
	h.checkList()
	report := h.run([]int{0}, "archive", "check", "--read-data")
	wantEqual(h, report.text, report.CommittedAt, h.newest().time)
	h.expired = len(h.commits) - report.Commits
	h.checkExport(newLake(h.T))
	if h.chance(1, 3) {
		h.checkExport(h.lake)
	}
	h.checkServe(h.drawCommit())
	h.checkPlan(h.drawRestore())
}

func (h *history) checkList() {
	out := h.run([]int{0}, "archive", "list")
	wantEqual(h, out.text, out.Commit, len(h.commits))
	h.checkWindow(out)
	h.checkRows(out, h.ledger)
	earlier := h.ledger
	earlier.commits = h.commits[:h.drawCommit().number]
	h.checkRows(h.run([]int{0}, "archive", "list", "--at", earlier.newest().at()), earlier)
}

func (h *history) checkRows(list historyOutput, l ledger) {
	var want []listedRow
	for i, r := range l.keptRows() {
		beginnings := l.beginnings(r)
		row := listedRow{Name: r.topic, Ended: r.endedBy != "", BeganBy: beginnings[0], EndedBy: r.endedBy}
		if complete := l.complete(r.commits); len(complete) > 0 {
			row.From = slices.MaxFunc([]time.Time{r.first().time, l.keptFrom}, time.Time.Compare)
			row.Until = complete[len(complete)-1].time
		}
		if i < len(list.Topics) && slices.Contains(beginnings, list.Topics[i].BeganBy) {
			row.BeganBy = list.Topics[i].BeganBy
		}
		want = append(want, row)
	}
	wantEqual(h, list.text, list.Topics, want)
}

// checkWindow takes the earliest restorable time into the ledger, unless a time within keep_for has expired.
func (h *history) checkWindow(list historyOutput) {
	from := list.RestorableFrom
	if from.IsZero() { // no topic is left
		from = h.newest().time
	}
	if from.Before(h.keptFrom) {
		h.Fatalf("%s had expired:\n%s", from, list.text)
	}
	for i, c := range h.commits {
		needed := h.keepFor == 0 || c.number == len(h.commits) || h.newest().time.Sub(h.commits[i+1].time) < h.keepFor
		if needed && len(c.topics()) > 0 && c.time.Before(from) {
			h.Fatalf("commit %d has expired early:\n%s", c.number, list.text)
		}
	}
	if !from.Equal(h.keptFrom) {
		h.tell("  restorable from %s", from.Format(time.RFC3339))
	}
	h.keptFrom = from
}

// drawCommit prefers the newest commit, and the last ones of topics that have ended.
func (h *history) drawCommit() ledgerCommit {
	if rows := h.keptRows(); len(rows) > 0 && h.chance(1, 2) {
		return pick(h, rows).last()
	}
	return pick(h, h.kept())
}

// lake is a place for exports.
type lake struct {
	dir string
	has map[placedValue]int // after the last export
}

func newLake(t *testing.T) *lake {
	t.Helper()
	return &lake{dir: t.TempDir()}
}

// checkExport wants once each record of the commits that have not expired. Those of expired commits may be there too.
func (h *history) checkExport(l *lake) {
	codes := []int{0}
	for _, r := range h.keptRows() {
		ever, kept := h.gaps(r)
		if kept {
			codes = []int{5}
			break
		} else if ever || r.last().onlyExpires {
			codes = []int{0, 5}
		}
	}
	if l == h.lake {
		h.tell("  export into the shared place")
	}
	out := h.run(codes, "archive", "export", "--into", l.dir, "--format", "jsonl")
	had := l.has
	l.has = h.readLake(l.dir)
	for v := range valuesOf(h.kept(), historyTopics...) {
		if l.has[v] == 0 {
			h.Fatalf("the export lacks %v:\n%s", v, out.text)
		}
	}
	archived := valuesOf(h.commits, historyTopics...)
	for v, n := range l.has {
		if !archived[v] {
			h.Fatalf("the export has %v, which no commit held:\n%s", v, out.text)
		}
		if n > max(had[v], 1) && (!h.mayRepeat(v, had[v] > 0) || !strings.Contains(out.text, "in the place twice")) {
			h.Fatalf("the export has %v %d times:\n%s", v, n, out.text)
		}
	}
}

// mayRepeat has the limits of "each record once", which need a note. An export cannot know that its place has a value from commits that have expired
// since. And it writes all the records that were restored from an expired time, if some of their first copies have expired.
func (h *history) mayRepeat(v placedValue, exported bool) bool {
	if exported && valuesOf(h.commits[:len(h.commits)-len(h.kept())], v.topic)[v] {
		return true
	}
	return slices.ContainsFunc(h.keptRows(), func(r ledgerRow) bool {
		restore := r.last().source[r.topic].restore
		return restore != nil && restore.at.time.Before(h.keptFrom) && valuesOf(r.commits, r.topic)[v]
	})
}

func (h *history) readLake(dir string) map[placedValue]int {
	files, err := filepath.Glob(filepath.Join(dir, "*", "*", "*.jsonl"))
	h.must(err)
	counts := make(map[placedValue]int)
	for _, file := range files {
		text, err := os.ReadFile(file)
		h.must(err)
		for line := range bytes.Lines(text) {
			var r struct {
				Topic, Value string
				Partition    int
			}
			h.must(json.Unmarshal(line, &r))
			counts[placedValue{r.Topic, r.Partition, r.Value}]++
		}
	}
	return counts
}

// servedCluster is the address of archive serve, with a client.
type servedCluster struct {
	address string
	client  *kgo.Client
}

func (s servedCluster) Brokers() []string  { return []string{s.address} }
func (s servedCluster) Admin() *kgo.Client { return s.client }

func (h *history) checkServe(c ledgerCommit) {
	address, stop := (&vault{T: h.T, dir: h.store.dir}).serve("--at", c.at())
	defer stop()
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DisableClientMetrics())
	h.must(err)
	defer client.Close()
	for _, topic := range c.topics() {
		got := h.readTopic(servedCluster{address, client}, topic)
		wantEqual(h, "archive serve --at "+c.at()+", in "+topic, got.values(), c.source[topic].values())
	}
}

package cli

import (
	"encoding/csv"
	"regexp"
	"strings"
	"testing"

	"lockstep/api"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
	"lockstep/internal/test/kafkatest"
)

var (
	startsAsNumber = regexp.MustCompile(`^[<>=~]*\d`)
	plainCell      = regexp.MustCompile(`^(\d+(\.\d+)?|\d{4}-\d\d-\d\dT[\d:.]+Z)$`)
	textColumn     = regexp.MustCompile(`^(name|id|run|detail|config|a|b)$`) // snapshot diff describes a and b in words
)

func wantPlainCells(t *testing.T, what string, rows [][]string) {
	t.Helper()
	for _, row := range rows {
		for i, cell := range row {
			if startsAsNumber.MatchString(cell) && !plainCell.MatchString(cell) && !textColumn.MatchString(rows[0][i]) {
				t.Errorf("%s: %q under %s", what, cell, rows[0][i])
			}
		}
	}
}

func TestCSV_HoldsPlainNumbersAndTimes(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		check := func(flag, value string, lines ...string) {
			for _, line := range lines {
				out, errs, _ := lockstep(t).With("-o", "csv", flag, value).Run(strings.Fields(line)...)
				rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
				if err != nil || len(rows) < 2 {
					t.Errorf("%s: %v: %s%s", line, err, out, errs)
				}
				wantPlainCells(t, line, rows)
			}
		}
		check("--server", cannedService(t), "status", "links list", "lanes list", "gaps", "lag", "lag --groups", "lag --warn 1",
			"groups list", "groups show billing", "groups history billing", "translate --topic orders --partition 0 --offset 12345")
		kafkatest.Produce(t, p.Src, "orders", 0, kafkatest.Records(2000, 1))
		commitOne(t, p.Src, "billing", "orders", 1500)
		awaitAt(t, p.Dst, "billing", "orders", 1500)
		check("-c", p.File, "lag --group billing", "topics list dr", "topics diff dr", "validate")
		lockstep(t).For(p).Want(ui.ExitOK, "failover", "run", "dr", "--force", "-y")
		lockstep(t).For(p).Want(ui.ExitOK, "offsets", "reset", "dr", "--side", "target", "--group", "billing", "--all-topics", "--to-earliest", "-y")
		check("-c", p.File, "failover list dr", "offsets list dr --group billing", "offsets undo dr --list", "snapshot create", "snapshot list", "snapshot diff a b")
		const archive = "../../feature/archive/testdata/v1/"
		check("--key", archive+"key.txt", "archive list "+archive+"archive")
	})
	a := &app{&command.Env{Terminal: ui.Terminal{Output: "csv"}}}
	for name, table := range map[string]*ui.Table{
		"cluster members": a.membersTable(api.Cluster{Members: []api.ClusterMember{{HeardSeconds: ptr(0.25), BytesPerSecond: ptr(1e7)}}}),
		"topics list":     a.topicsTable([]api.Topic{{Partitions: 3, TargetPartitions: 2}}),
	} {
		wantPlainCells(t, name, append([][]string{table.Head}, table.Rows...))
	}
}

func TestCSV_SaysWhatTheTableQualifies(t *testing.T) {
	t.Parallel()
	lane, group := laneBehind("orders", 3, 7), groupBehind("billing", 3, 7)
	lane.LagAtLeast, group.LagAtLeast = true, true
	backend := lagBackend{link: api.Link{Name: "dr"}, lanes: []api.Lane{lane, laneBehind("payments", 2, 1)}, groups: []api.Group{group, groupBehind("audit", 2, 1)}}
	url := backend.serve(t)
	for line, want := range map[string][]string{
		"lag":                 {",seconds,seconds_at_least\n", ",3,7,true\n", ",2,1,false\n"},
		"lag --groups":        {",seconds,alarms,seconds_at_least\n", ",3,7,,true\n", ",2,1,,false\n"},
		"lag --group billing": {",seconds,seconds_at_least\n", ",3,7,true\n", ",0,0,false\n"},
		"groups list":         {",age_seconds,lag_seconds_at_least,skips,skips_count,repeats\n", ",3,7,-,-,true,-,-,-\n", ",2,1,-,-,false,-,-,-\n"},
	} {
		out, _, _ := lockstep(t).With("-o", "csv", "--server", url).Run(strings.Fields(line)...)
		mustContain(t, out, want...)
	}

	records, seconds := ptr(int64(3)), ptr(7.0)
	for _, c := range []struct {
		link api.Link
		want string
	}{
		{api.Link{RPO: api.RPO{Records: records, Seconds: seconds}}, "false,false"},
		{api.Link{RPO: api.RPO{Records: records, Seconds: seconds, AtLeast: true}}, "false,true"},
		{api.Link{RPO: api.RPO{Records: records, Seconds: seconds, UnknownLanes: 1}}, "true,true"},
		{api.Link{RPO: api.RPO{UnknownLanes: 1}}, "false,false"},
	} {
		mustContain(t, asCSV(t, statusCSV([]api.Link{c.link})), ",seal,behind_at_least,seconds_at_least,", ","+c.want+",0,0,0\n")
	}
	unhealthy := api.Link{Lanes: api.Counts{Total: 13, ByState: map[string]int{"copying": 10, "stopped": 2, "paused": 1}},
		Groups: api.Counts{Total: 5, ByState: map[string]int{"synced": 3, "suspect": 2}}}
	mustContain(t, asCSV(t, statusCSV([]api.Link{unhealthy})), ",lanes_copying,lanes_stopped,groups_synced\n", ",13,5,", ",10,2,3\n")

	a := &app{&command.Env{Terminal: ui.Terminal{Output: "csv"}}}
	topics := a.topicsTable([]api.Topic{{Partitions: 3, TargetPartitions: 2}, {Partitions: 4}})
	mustContain(t, asCSV(t, topics), ",detail,target_partitions\n", ",3,0,,2\n", ",4,0,,-\n")
}

func asCSV(t *testing.T, table *ui.Table) string {
	t.Helper()
	var out strings.Builder
	if err := (&ui.Terminal{Output: "csv", Stdout: &out}).Print(nil, table); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestCSV_WarnsOfAFormulaInKafkasFormat(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		p := startPair(t)
		commitOne(t, p.Src, "=1+1", "orders", 1)
		awaitAt(t, p.Dst, "=1+1", "orders", 1)
		snapshot := regexp.MustCompile(`\d{8}-\S+`).FindString(lockstep(t).For(p).Want(ui.ExitOK, "snapshot", "create", "--cluster", "a").Text())
		for line, named := range map[string]bool{
			"offsets export dr --side source --all-groups": true,
			"offsets export dr --side source --group =1+1": false,
			"translate dr --all-groups":                    true,
			"snapshot show " + snapshot:                    true,
		} {
			out, errs, code := lockstep(t).With("-o", "csv", "-c", p.File).Run(strings.Fields(line)...)
			if code != ui.ExitOK || strings.Contains(out, `"=1+1",orders,0,1`) != named || strings.Contains(errs, "formula") != named {
				t.Errorf("%s: exit code %d: %s%s", line, code, out, errs)
			}
		}
	})
}

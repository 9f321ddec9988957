package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// limit is the largest value that a test may report for a figure with kafkatest.Measure.
type limit struct {
	figure, test, pkg string
	max               float64
}

// limits are the promised times and CPU costs, for an idle machine. The rows of one test are adjacent.
func limits() []limit {
	return []limit{
		{"new_topic_copied_seconds", "TestCopy_NewTopicWithinFiveSeconds", "e2e", 5},
		{"new_topic_offered_seconds", "TestSyncer_NewTopicWithinFiveSeconds", "topicsync", 5},
		{"offset_sync_seconds", "TestGroups_StandWhereTheyStandOnTheSource", "e2e", 3},
		{"forced_takeover_seconds", "TestTakeOver_FromALivingOwner", "e2e", 20},
		{"locked_data_dir_seconds", "TestRefuse_SecondProcessSameDataDir", "e2e", 5},
		{"wrong_password_seconds", "TestReal_Authentication", "internal/kafka", 5},
		{"read_at_log_end_seconds", "TestReal_ReadAt", "internal/kafka", 1},
		{"failover_seconds", "TestFailover_ThousandPartitions", "e2e", 5},
		{"failover_plan_seconds", "TestFailover_PlanOfTenThousandLanes", "e2e", 5},
		{"leader_move_stall_seconds", "TestUnhealthy_SourceBroker", "e2e", 10},
		{"leader_move_stall_seconds", "TestUnhealthy_TargetBroker", "e2e", 10},
		{"drill_added_delay_seconds", "TestDrill_UnderTraffic", "e2e", 0.01},

		{"takeover_stall_seconds", "TestTrio_Killed", "e2e", 5},
		{"bystander_stall_seconds", "TestTrio_Killed", "e2e", 2},
		{"rejoin_seconds", "TestTrio_Killed", "e2e", 15},
		{"takeover_stall_seconds", "TestTrio_FrozenLeader", "e2e", 5},
		{"takeover_stall_seconds", "TestTrio_CutOffLeader", "e2e", 5},
		{"bystander_stall_seconds", "TestTrio_AllApartForAMinute", "e2e", 2},
		{"restart_stall_seconds", "TestTrio_RollingRestart", "e2e", 2},
		{"planned_move_p99_seconds", "TestTrio_PlannedMoves", "e2e", 0.2},
		{"drain_command_seconds", "TestTrio_PlannedMoves", "e2e", 60},
		{"plan_lanes_seconds", "TestScale_HundredThousandLanes", "cluster", 1},

		{"backlog_lane_stall_seconds", "TestScale_TwoThousandPartitions", "e2e", 10},
		{"idle_lanes_cpu_percent", "TestScale_TwoThousandPartitions", "e2e", 5},
		{"idle_source_broker_cpu_percent", "TestScale_TwoThousandPartitions", "e2e", 40},
		{"idle_groups_cpu_percent", "TestSyncer_FiveThousandGroups", "checkpoint", 5},
		{"observe_groups_cpu_seconds", "TestObserve_Cost", "checkpoint", 0.05},
		{"idle_topic_pass_seconds", "TestScale_FiveThousandTopics", "topicsync", 10},
		{"open_month_seconds", "TestScale_MonthOfCommits", "internal/feature/archive", 10},
		{"long_list_cpu_seconds", "TestLongLists_Cost", "config", 10},
	}
}

// runLimits runs the tests of the table one at a time, prints each figure beside its limit, and returns the misses. A
// test that fails, or does not report a figure of the table, is an error; the other tests still run.
func runLimits(ctx context.Context, out io.Writer) (missed []string, err error) {
	return checkLimits(ctx, out, limits(), goTest)
}

// testRunner runs the tests of one package that match a pattern and returns the output of go test -json.
type testRunner func(ctx context.Context, pkg, pattern string) ([]byte, error)

// goTest runs the tests in one process, so that they share its brokers. -short shortens their outages.
func goTest(ctx context.Context, pkg, pattern string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", "test", "-json", "-vet=off", "-count=1", "-short", "-parallel=1", "-timeout=30m", "-run", pattern, "lockstep/"+pkg)
	cmd.Env, cmd.Stderr = append(os.Environ(), "LOCKSTEP_E2E=1"), os.Stderr
	return cmd.Output()
}

func checkLimits(ctx context.Context, out io.Writer, table []limit, run testRunner) (missed []string, err error) {
	var packages []string
	rows := map[string][]limit{}
	for _, l := range table {
		if rows[l.pkg] == nil {
			packages = append(packages, l.pkg)
		}
		rows[l.pkg] = append(rows[l.pkg], l)
	}
	fmt.Fprintf(out, "%-32s %-42s %9s %6s\n", "figure", "test", "measured", "limit")
	for _, pkg := range packages {
		var tests []string
		for _, l := range rows[pkg] {
			tests = append(tests, l.test)
		}
		events, runErr := run(ctx, pkg, "^("+strings.Join(slices.Compact(tests), "|")+")$")
		if ctx.Err() != nil {
			return missed, ctx.Err()
		}
		figures, failures, readErr := readTestEvents(events)
		if runErr != nil {
			runErr = fmt.Errorf("go test %s: %w\n%s", pkg, runErr, failures)
		}
		err = errors.Join(err, runErr, readErr)
		for _, l := range rows[pkg] {
			values := figures[figureOf{l.test, l.figure}]
			if len(values) == 0 {
				err = errors.Join(err, fmt.Errorf("%s did not report %s", l.test, l.figure))
				continue
			}
			worst, verdict := slices.Max(values), "ok"
			if worst > l.max {
				verdict = "MISSED"
				missed = append(missed, fmt.Sprintf("%s in %s is %.3g, the limit is %g", l.figure, l.test, worst, l.max))
			}
			fmt.Fprintf(out, "%-32s %-42s %9.3g %6g %s\n", l.figure, l.test, worst, l.max, verdict)
		}
	}
	return missed, err
}

type figureOf struct{ test, figure string }

// readTestEvents returns the values that each test and its subtests reported, and all output but that of passed tests.
func readTestEvents(events []byte) (figures map[figureOf][]float64, failures string, err error) {
	type event struct{ Action, Test, Key, Value, Output string }
	figures = map[figureOf][]float64{}
	var output []event
	for line := range bytes.Lines(events) {
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			return figures, "", fmt.Errorf("read go test's output %q: %w", line, err)
		}
		switch e.Action {
		case "attr":
			value, err := strconv.ParseFloat(e.Value, 64)
			if err != nil {
				return figures, "", fmt.Errorf("read %s of %s: %w", e.Key, e.Test, err)
			}
			test, _, _ := strings.Cut(e.Test, "/")
			key := figureOf{test, e.Key}
			figures[key] = append(figures[key], value)
		case "output", "build-output":
			output = append(output, e)
		case "pass":
			output = slices.DeleteFunc(output, func(o event) bool { return o.Test == e.Test })
		}
	}
	var text strings.Builder
	for _, e := range output {
		text.WriteString(e.Output)
	}
	return figures, text.String(), nil
}

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// sparkScene is the target after an unplanned failover, and the checkpoint of a query that had read further than the copy.
type sparkScene struct {
	*tally
	dst        *kafkatest.Cluster
	checkpoint string
	s          *service
}

// sparkTail is how many records of each partition the query has read and Lockstep has never seen.
const sparkTail = 40

func newSparkScene(t *testing.T, failoverFlags ...string) sparkScene {
	t.Helper()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{})
	c := sparkScene{tally: newTally(t, src), dst: dst, checkpoint: t.TempDir()}
	written := c.write(src, 100)
	s := newService(t, linkBetween(src, dst, []string{c.topic}, preserveOffsets)).start()
	c.s = s
	s.sameOffsets(src, dst, c.topic)
	s.stop()
	written = append(written, c.write(src, sparkTail)...)
	sameValues(t, kafkatest.RunSpark(t, src, c.topic, "earliest", c.checkpoint), written, "source")
	src.Kill(t, 1)
	s.command(append([]string{"failover", "run", s.link(), "--yes"}, failoverFlags...)...).want(t, 0).show(t)
	return c
}

// wantInReserve makes the runbook's check: only an offset beyond the reserve translates to a lower one.
func (c sparkScene) wantInReserve(want bool) {
	c.t.Helper()
	stored := sparkOffsets(c.t, c.checkpoint)
	var translated map[string]map[int32]int64
	if err := json.Unmarshal([]byte(c.s.translateFrom(stored, "spark")), &translated); err != nil {
		c.t.Fatal(err)
	}
	for line := range strings.Lines(stored) {
		var partition int32
		var offset int64
		_, err := fmt.Sscanf(line, c.topic+",%d,%d", &partition, &offset)
		if got := translated[c.topic][partition]; err != nil || (got >= offset) != want {
			c.t.Errorf("%q translates to %d (%v); want it in the reserve: %t", line, got, err, want)
		}
	}
}

// queries returns one with failOnDataLoss and one without, each with a copy of the checkpoint.
func (c sparkScene) queries() []kafkatest.SparkQuery {
	c.t.Helper()
	queries := []kafkatest.SparkQuery{{Checkpoint: c.t.TempDir(), FailOnDataLoss: true}, {Checkpoint: c.t.TempDir()}}
	for _, q := range queries {
		if err := os.CopyFS(q.Checkpoint, os.DirFS(c.checkpoint)); err != nil {
			c.t.Fatal(err)
		}
	}
	return queries
}

func (c sparkScene) resume(queries []kafkatest.SparkQuery) []kafkatest.SparkResult {
	c.t.Helper()
	results := kafkatest.RunSparkQueries(c.t, c.dst, c.topic, "earliest", queries...)
	for i, r := range results {
		c.t.Logf("query %d, failOnDataLoss=%t: %d records, error %q", i, queries[i].FailOnDataLoss, len(r.Values), r.Error)
	}
	return results
}

func (c sparkScene) wantValues(results []kafkatest.SparkResult, want []string) {
	c.t.Helper()
	for i, r := range results {
		if r.Error != "" {
			c.t.Fatalf("query %d failed: %s", i, r.Error)
		}
		sameValues(c.t, r.Values, want, "target")
	}
}

// Some queries start while the log still ends in markers, and others only when it has new records.
func TestPreserveJobs_SparkResumesInTheReserve(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newSparkScene(t)
	c.wantInReserve(true)
	early := c.queries()
	c.wantValues(c.resume(early), nil)
	written := c.write(c.dst, 60)
	c.wantValues(c.resume(append(early, c.queries()...)), written)
}

// Spark notices an offset beyond the reserve only until new records have passed it.
func TestPreserveJobs_SparkSkipsBeyondTheReserve(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	c := newSparkScene(t, "--reserve", "0")
	c.wantInReserve(false)
	if early := c.resume(c.queries()); !strings.Contains(early[0].Error, "Some data may have been lost") || early[1].Error != "" {
		t.Errorf("want an error only with failOnDataLoss, got %+v", early)
	}
	written := c.write(c.dst, 60)
	for _, r := range c.resume(c.queries()) {
		if r.Error != "" || len(r.Values) == 0 || len(r.Values) >= len(written) {
			t.Errorf("want only some of %d records and no error, got %+v", len(written), r)
		}
	}
}

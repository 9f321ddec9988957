package kafkatest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// NewJavaCounter compiles the program that Count runs.
func NewJavaCounter(t testing.TB) *Java { return newProgram(t, "Count.java") }

// Count runs a Kafka Streams application, with an empty state directory, that counts the records of each key in a topic. It
// shuts down cleanly after the given number of records, and returns the counts. The receiver comes from NewJavaCounter.
func (j *Java) Count(t testing.TB, c Target, application, topic string, records int) map[string]int {
	t.Helper()
	return countsIn(t, j.Run(t, "", "Count", strings.Join(c.Brokers(), ","), application, topic, strconv.Itoa(records), t.TempDir()))
}

// NewJavaJoiner compiles the program that Join runs.
func NewJavaJoiner(t testing.TB) *Java { return newProgram(t, "Join.java") }

// Join lets a Kafka Streams application repartition n orders by their JSON field customer and join them with the table of customers.
// It returns how many found their customer. The receiver comes from NewJavaJoiner.
func (j *Java) Join(t testing.TB, c Target, application, customers, orders string, n int) int {
	t.Helper()
	return countsIn(t, j.Run(t, "", "Join", strings.Join(c.Brokers(), ","), application, customers, orders, strconv.Itoa(n), t.TempDir()))["pairs"]
}

// countsIn reads lines "key count".
func countsIn(t testing.TB, lines []string) map[string]int {
	t.Helper()
	out := make(map[string]int)
	for _, line := range lines {
		var key string
		var n int
		if _, err := fmt.Sscanf(line, "%s %d", &key, &n); err != nil {
			t.Fatalf("the program printed %q: %v", line, err)
		}
		out[key] = n
	}
	return out
}

const flinkJars = "flink-2.2.1"

// FlinkJob is a job that counts the records of each value in a topic, and keeps the counts as its state.
type FlinkJob struct {
	Group, Topic string
	UID          string // of its source
	Offsets      string // lines of Java that set the starting offsets; "" begins at the first record
	Savepoint    string // to restore from; state that no operator of the job claims is dropped
	Values       int    // how many values there are
	Records      int    // the sum of their counts at which it stops
}

// RunFlink runs the job until its counts add up to o.Records, and stops it with a savepoint.
func RunFlink(t testing.TB, c Target, o FlinkJob) (counts map[string]int, savepoint string) {
	t.Helper()
	j := newJob(t, flinkJars, ownSource(t, "FlinkCount.java", "// STARTING OFFSETS", o.Offsets))
	lines := j.Run(t, "", "FlinkCount", strings.Join(c.Brokers(), ","), o.Group, o.Topic, o.UID, strconv.Itoa(o.Values), strconv.Itoa(o.Records),
		t.TempDir(), o.Savepoint)
	return countsIn(t, lines[1:]), lines[0]
}

// FlinkTool runs a file of Java source with Flink's classes, as java does without a compilation, and returns what it printed.
func FlinkTool(t testing.TB, file string, args ...string) string {
	t.Helper()
	classPath, err := loadJars(flinkJars)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	return execute(t, "", "java", append([]string{"-cp", classPath, file}, args...)...)
}

// RunSpark runs a Spark query that reads a topic to its end: from the checkpoint in that directory, if any, else from
// startingOffsets. It returns the records' values.
func RunSpark(t testing.TB, c Target, topic, startingOffsets, checkpoint string) []string {
	t.Helper()
	result := RunSparkQueries(t, c, topic, startingOffsets, SparkQuery{Checkpoint: checkpoint, FailOnDataLoss: true})[0]
	if result.Error != "" {
		t.Fatalf("the query failed: %s", result.Error)
	}
	return result.Values
}

// SparkQuery is a query's checkpoint directory and its option failOnDataLoss, which Spark turns on by default.
type SparkQuery struct {
	Checkpoint     string
	FailOnDataLoss bool
}

// SparkResult has the values that a query read, and the error that stopped it, if any.
type SparkResult struct {
	Values []string
	Error  string
}

// RunSparkQueries is RunSpark for several queries, which may fail. They run one after the other in one JVM.
func RunSparkQueries(t testing.TB, c Target, topic, startingOffsets string, queries ...SparkQuery) (results []SparkResult) {
	t.Helper()
	args := []string{strings.Join(c.Brokers(), ","), topic, startingOffsets}
	for _, q := range queries {
		args = append(args, q.Checkpoint, strconv.FormatBool(q.FailOnDataLoss))
	}
	j := newJob(t, "spark-4.2.1", ownSource(t, "SparkRead.java"))
	for _, line := range j.Run(t, "", "SparkRead", args...) {
		last := len(results) - 1
		switch kind, text, _ := strings.Cut(line, " "); kind {
		case "query":
			results = append(results, SparkResult{})
		case "value":
			results[last].Values = append(results[last].Values, text)
		case "error":
			results[last].Error = text
		}
	}
	if len(results) != len(queries) {
		t.Fatalf("Spark ran %d of %d queries", len(results), len(queries))
	}
	return results
}

// newJob compiles a program for a stream processor. jars names the directory of its pom under maven.
func newJob(t testing.TB, jars, source string) *Java {
	t.Helper()
	javac := requireJavac(t)
	classPath, err := loadJars(jars)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	return compile(t, javac, 640, []string{classPath}, source) // Spark asks for 450 MB at least
}

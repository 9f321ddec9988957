package kafkatest

import (
	"strings"
	"testing"
)

// NewParallelConsumer compiles the program that RunJobs runs, which uses Confluent's Parallel Consumer.
func NewParallelConsumer(t testing.TB) *Java {
	t.Helper()
	return newJob(t, "parallel-consumer-0.5.3.2", ownSource(t, "ParallelJobs.java"))
}

// RunJobs processes a topic whose values name jobs until the job last is done, commits, and returns the jobs that were done.
// The failing jobs stay pending in the commit metadata. The receiver comes from NewParallelConsumer.
func (j *Java) RunJobs(t testing.TB, c Target, group, topic, last string, failing ...string) []string {
	t.Helper()
	return j.Run(t, "", "ParallelJobs", strings.Join(c.Brokers(), ","), group, topic, last, strings.Join(failing, ","))
}

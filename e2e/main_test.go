// Package e2e holds the black-box scenarios: the program as an operator runs it, against real Kafka brokers, judged by
// an independent reader of both clusters.
//
// It owns: building the binary, its configuration file, its life and its death, traffic, and what must be true
// afterwards. It knows the command line and the HTTP interface, and nothing of what is behind them. Scenarios that
// take long run with LOCKSTEP_E2E=1; LOCKSTEP_RACE=1 builds the binary with the race detector.
package e2e

import (
	"flag"
	"os"
	"strconv"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// together is how many tests run at the same time, unless -parallel says it: they wait for processes more than they calculate.
const together = 4

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", strconv.Itoa(together)); err != nil {
		panic(err)
	}
	code := kafkatest.M{M: m}.Run()
	whole.end()
	os.Exit(code)
}

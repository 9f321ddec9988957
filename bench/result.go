package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"lockstep/internal/test/kafkatest"
)

// result is the content of the JSON file.
type result struct {
	Schema   int            `json:"schema"`
	At       time.Time      `json:"at"`
	Kafka    string         `json:"kafka"` // also the version of MirrorMaker 2
	Go       string         `json:"go"`
	CPUs     int            `json:"cpus"`
	CPUModel string         `json:"cpu_model"`
	Memory   float64        `json:"memory_bytes"`
	Rounds   int            `json:"rounds"`
	Cases    []*throughput  `json:"cases,omitempty"`
	Large    *throughput    `json:"large,omitempty"` // the case near-50k again
	Small    *throughput    `json:"small,omitempty"` // the case near-8k again
	Live     *latency       `json:"live,omitempty"`
	Latency  *latency       `json:"latency,omitempty"`
	Steady   *latency       `json:"steady,omitempty"`
	Verify   []verification `json:"verify,omitempty"`
	Idle     *idle          `json:"idle,omitempty"`
	Checks   []check        `json:"checks"`
	Failures []string       `json:"failures,omitempty"` // cases without a result, and missed time limits
	// Unmeasured are the comparisons whose peer cannot be built or run. They fail nothing.
	Unmeasured []string `json:"unmeasured,omitempty"`
}

// throughput is one case: its backlog, every run, and the ratios of the medians. A ratio is 0 when a copier did not run.
type throughput struct {
	Name       string           `json:"name"`
	Title      string           `json:"title"`
	Records    int64            `json:"records"`
	Bytes      int64            `json:"bytes"`
	Batches    int64            `json:"batches"`
	Copiers    map[copier][]run `json:"copiers"`
	Speed      float64          `json:"speed_ratio"` // Lockstep's records/s ÷ MirrorMaker 2's
	SpeedLimit float64          `json:"speed_must"`  // 0, since Checks has the limits
	SpeedAim   float64          `json:"speed_aim"`
	CPU        float64          `json:"cpu_ratio"`  // MirrorMaker 2's CPU per record ÷ Lockstep's
	CPULimit   float64          `json:"cpu_must"`   // the same
	FloorWall  float64          `json:"floor_wall"` // Lockstep's records/s ÷ the bare loop's
	FloorCPU   float64          `json:"floor_cpu"`  // the bare loop's CPU per record ÷ Lockstep's
}

// run is one run of a copier. Records, Wall and CPU cover the same interval.
type run struct {
	cost
	Records   int64   `json:"records"`
	Wall      float64 `json:"wall_seconds"`
	CPUBefore float64 `json:"cpu_before_seconds"` // from the start of the process to the start of the interval
	RSS       float64 `json:"rss_bytes"`          // peak
	Process   float64 `json:"process_seconds"`
}

// latency is the time from a producer on the source to a consumer on the target.
type latency struct {
	PerSecond int                 `json:"records_per_second"`
	Copiers   map[copier]delays   `json:"copiers"` // all rounds together
	Rounds    map[copier][]delays `json:"rounds"`
}

func (l *latency) add(who copier, round delays) {
	l.Rounds[who] = append(l.Rounds[who], round)
	l.Copiers[who] = combineDelays(l.Rounds[who])
}

// delays are quantiles in milliseconds.
type delays struct {
	cost
	Samples int     `json:"samples"` // records that were timed
	Records int64   `json:"records"`
	Missing int     `json:"missing"` // records that had not arrived when the run ended
	P50     float64 `json:"p50_ms"`
	P90     float64 `json:"p90_ms"`
	P99     float64 `json:"p99_ms"`
	Max     float64 `json:"max_ms"`
	RSS     float64 `json:"rss_bytes"` // peak
}

// idle is the cost of lanes without traffic.
type idle struct {
	Lanes  int     `json:"lanes"`
	RSS    float64 `json:"rss_bytes"` // peak, before and after the restart
	Cores  float64 `json:"cores"`
	Resume float64 `json:"resume_seconds"` // from kill -9 until every lane has copied a new record
	// FirstPage is the slowest response for the console's first page, and ConsoleCores what an open console adds to Cores.
	FirstPage    float64 `json:"first_page_seconds"`
	ConsoleCores float64 `json:"console_cores"`
}

func newResult(rounds int) *result {
	r := &result{Schema: 2, At: time.Now().UTC().Truncate(time.Second), Kafka: kafkatest.Kafka4, Go: runtime.Version(), CPUs: runtime.NumCPU(), CPUModel: runtime.GOARCH, Rounds: rounds}
	if model, err := procValue("/proc/cpuinfo", "model name"); err == nil { // Arm has none
		r.CPUModel = model
	}
	if total, err := procValue("/proc/meminfo", "MemTotal"); err == nil {
		r.Memory, _ = kilobytes(total) // 0 when unknown
	}
	return r
}

// addThroughput stores a case and judges it.
func (r *result) addThroughput(c throughputCase, t *throughput) {
	r.Cases = append(r.Cases, t)
	r.Checks = append(r.Checks, judgeThroughput(c, t)...)
	switch c.name {
	case "near-50k":
		r.Large = t
	case "near-8k":
		r.Small = t
	}
}

// errNoPeer leaves a comparison without a figure, and fails nothing.
var errNoPeer = errors.New("not measured, because the program to compare with cannot be built or run here")

// addError stores why a case has ended early.
func (r *result) addError(name string, err error) {
	text := fmt.Sprintf("%s: %v", name, err)
	if errors.Is(err, errNoPeer) {
		r.Unmeasured = append(r.Unmeasured, text)
	} else {
		r.Failures = append(r.Failures, text)
	}
}

func (r *result) writeJSON(file string) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encode result: %w", err)
	}
	if err := os.WriteFile(file, append(b, '\n'), 0o600); err != nil {
		return fmt.Errorf("write result: %w", err)
	}
	return nil
}

func (t *throughput) setRatios(c throughputCase) {
	t.SpeedAim = c.speedAim
	t.Speed = ratio(t.rate(lockstep), t.rate(mirrorMaker))
	t.CPU = ratio(t.cpuPerRecord(mirrorMaker), t.cpuPerRecord(lockstep))
	t.FloorWall = ratio(t.rate(lockstep), t.rate(bareLoop))
	t.FloorCPU = ratio(t.cpuPerRecord(bareLoop), t.cpuPerRecord(lockstep))
}

func (t *throughput) rate(c copier) float64         { return medianOf(t.Copiers[c], run.rate) }
func (t *throughput) cpuPerRecord(c copier) float64 { return medianCost(t.Copiers[c]).copier }

// peakMB is the highest of all runs, since a memory limit must hold every time.
func (t *throughput) peakMB(c copier) (mb float64) {
	for _, r := range t.Copiers[c] {
		mb = max(mb, r.RSS/1e6)
	}
	return mb
}

func (r run) rate() float64 { return ratio(float64(r.Records), r.Wall) }

func (r run) perRecord() recordCost { return r.per(r.Records) }

// summary is the part of a progress line that all copiers share.
func (r run) summary() string {
	return fmt.Sprintf("%8.0f records/s, %s, %4.0f MB, counted for %.1f", r.rate(), r.perRecord(), r.RSS/1e6, r.Wall)
}

func (d delays) perRecord() recordCost { return d.per(d.Records) }

func (d delays) summary() string {
	return fmt.Sprintf("p50 %.2f ms, p99 %.2f ms, max %.2f ms, %s, %.0f MB", d.P50, d.P99, d.Max, d.perRecord(), d.RSS/1e6)
}

func newDelays(ms []float64) delays {
	slices.Sort(ms)
	at := func(q float64) float64 { return ms[min(len(ms)-1, int(q*float64(len(ms))))] }
	return delays{Samples: len(ms), P50: at(0.5), P90: at(0.9), P99: at(0.99), Max: ms[len(ms)-1]}
}

// combineDelays takes the median of each quantile over the rounds, the highest maximum, and the sum of the counts.
func combineDelays(rounds []delays) delays {
	out := delays{
		P50: medianOf(rounds, func(d delays) float64 { return d.P50 }),
		P90: medianOf(rounds, func(d delays) float64 { return d.P90 }),
		P99: medianOf(rounds, func(d delays) float64 { return d.P99 }),
	}
	for _, d := range rounds {
		out.Samples += d.Samples
		out.Records += d.Records
		out.Missing += d.Missing
		out.cost = out.plus(d.cost)
		out.Max = max(out.Max, d.Max)
		out.RSS = max(out.RSS, d.RSS)
	}
	return out
}

func medianOf[T any](items []T, value func(T) float64) float64 {
	var vs []float64
	for _, item := range items {
		vs = append(vs, value(item))
	}
	return median(vs)
}

// median of no values is 0.
func median(vs []float64) float64 {
	if len(vs) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(vs))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// ratio is 0 when b is 0.
func ratio(a, b float64) float64 {
	if b == 0 {
		return 0
	}
	return a / b
}

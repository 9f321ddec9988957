package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// route is how a copier reaches a broker.
type route int

const (
	near       route = iota
	far              // a round trip of farRoundTrip
	capped           // far, and limited per connection by the broker's default socket buffers
	encrypted        // near, with TLS
	replicated       // near, to a target of three brokers with min ISR 2
	nextZone         // see addedRoundTrips
	nextRegion
)

// addedRoundTrips are those of the routes that only add a delay.
var addedRoundTrips = map[route]time.Duration{far: farRoundTrip, nextZone: time.Millisecond, nextRegion: 30 * time.Millisecond}

func (r route) distant() bool { return r == far || r == capped }

// suitsBareLoop is false for TLS and for several brokers.
func (r route) suitsBareLoop() bool { return r != encrypted && r != replicated }

const (
	farRoundTrip = 70 * time.Millisecond
	// cappedInFlight gives 2 MB/s per connection at farRoundTrip, as socket buffers of 100 KiB do on Linux, which
	// doubles the setting and uses part of it for bookkeeping.
	cappedInFlight = 140 << 10
)

// throughputCase is one backlog copied over one pair of routes. Ratios are to MirrorMaker 2.
type throughputCase struct {
	name, title          string
	backlog              *backlog
	src, dst             route
	tasks                int // of MirrorMaker 2
	speedLimit, speedAim float64
	cpuLimit             float64 // how many times less CPU per record Lockstep uses at least
	floorLimit           float64 // share of the bare loop's speed; 0: not judged
}

// The cases that are not throughput cases, in the order in which they run. idle leaves 10,000 partitions on the
// brokers, and limits starts brokers of its own.
const (
	caseLive   = "live"
	caseDelay  = "delay"
	caseSteady = "steady"
	caseVerify = "verify"
	caseIdle   = "idle"
	caseLimits = "limits"
)

// caseReplicated starts a target of its own.
const caseReplicated = "replicated"

// tcpPrefix starts the names of the cases that run between network namespaces.
const tcpPrefix = "tcp"

// throughputCases returns the cases. Each backlog lasts at least two seconds for a copier that reaches the aim. README.md says
// how the limits are set.
func throughputCases() []throughputCase {
	var (
		large   = &backlog{topic: "large", partitions: 4, batches: 2800, batchRecords: 147, document: document}  // 50 KB after compression
		wide    = &backlog{topic: "wide", partitions: 16, batches: 400, batchRecords: 147, document: document}   // the same
		medium  = &backlog{topic: "medium", partitions: 6, batches: 1100, batchRecords: 147, document: document} // the same
		small   = &backlog{topic: "small", partitions: 4, batches: 35_000, batchRecords: 8, document: document}  // 8 KB before compression
		single  = &backlog{topic: "single", partitions: 1, batches: 600_000, batchRecords: 1, document: document}
		zstd    = &backlog{topic: "zstd", partitions: 4, batches: 8000, batchRecords: 48, codec: kgo.ZstdCompression(), document: document} // 12 KB after compression
		gzip    = &backlog{topic: "gzip", partitions: 4, batches: 8000, batchRecords: 48, codec: kgo.GzipCompression(), document: document} // the same
		commits = &backlog{topic: "commits", partitions: 2, batches: 30_000, batchRecords: 20, transactional: true, document: payment}
	)
	return []throughputCase{
		{"near-50k", "near, 50 KB batches", large, near, near, 1, 1.5, 4, 4.5, 0.65},
		{"near-zstd", "near, 12 KB batches in zstd", zstd, near, near, 1, 1.1, 3, 4, 0},
		{"near-gzip", "near, 12 KB batches in gzip", gzip, near, near, 1, 1, 3, 4.5, 0},
		{"near-8k", "near, 8 KB batches", small, near, near, 1, 1.2, 2.5, 1.7, 0},
		{"near-single", "near, one record per batch", single, near, near, 1, 1.2, 3, 1.2, 0},
		{"tls", "near, 50 KB batches, TLS on both sides", large, encrypted, encrypted, 1, 2, 3, 5.4, 0},
		{caseReplicated, "near, 50 KB batches, a target of three brokers", medium, near, replicated, 1, 1.3, 3, 2.8, 0},
		{"target-far-single", "target far, one record per batch", single, near, far, 1, 6.7, 20, 3.9, 0},
		{"target-far-txn", "target far, transactions of 20 records", commits, near, far, 1, 8.7, 10, 17, 0},
		{"target-far-50k", "target far, 50 KB batches", large, near, far, 1, 7, 10, 4.7, 0},
		{"source-far-single", "source far, one record per batch", single, far, near, 1, 2.1, 4, 1.3, 0},
		{"source-far-50k", "source far, 50 KB batches", large, far, near, 1, 2.1, 3, 5.5, 0},
		{"capped-source", "source far, default socket buffers", wide, capped, near, 4, 1.7, 4, 6, 0},
		{"capped-target", "target far, default socket buffers", wide, near, capped, 4, 2.2, 4, 0.75, 0},
		{caseMasked, "near, a filter and two masks", large, near, near, 1, 0.9, 2, 0.9, 0},
		{caseUnmasked, "near, unmasked topic of a link with rules", large, near, near, 1, 1.5, 4, 4.5, 0.65},
		{tcpPrefix + "-source", "source far, real TCP", wide, capped, near, 4, 1.6, 4, 3, 0},
		{tcpPrefix + "-target", "target far, real TCP", wide, near, capped, 4, 2.2, 4, 0.75, 0},
	}
}

var (
	delayLimits  = ratioLimits{p50: 1.5, p99: 1.5}
	steadyLimits = ratioLimits{p99: 1.2, cpu: recordCost{copier: 0.55, source: 1.5, brokers: 1.7}}
)

// headlineCases run when no case is selected. caseMasked is Lockstep's worst.
const headlineCases = "^(near-50k|near-zstd|near-gzip|near-single|tls|" + caseReplicated + "|target-far-single|" + caseMasked + "|" + caseSteady + ")$"

// selectCases returns the names that match a regular expression. The TCP cases need root and a network of their own, so
// they run only when the pattern starts with "tcp", and then alone.
func selectCases(pattern string) ([]string, error) {
	re, err := regexp.Compile(cmp.Or(pattern, headlineCases))
	if err != nil {
		return nil, fmt.Errorf("parse case pattern: %w", err)
	}
	var all []string
	for _, c := range throughputCases() {
		all = append(all, c.name)
	}
	all = append(all, caseLive, caseDelay, caseSteady, caseVerify, caseAdopt, caseRate, casePreserveNear, casePreserveFar, caseHoles, caseWhole, caseArchive, caseArchiveSpeed, caseArchiveWhole, caseArchiveAge, caseArchiveFar, caseGroups, caseIdle, caseLimits)
	names := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !re.MatchString(name) || isTCP(name) != isTCP(pattern) })
	if len(names) == 0 {
		return nil, fmt.Errorf("no case matches %q; the cases are %s", pattern, strings.Join(all, ", "))
	}
	return names, nil
}

func isTCP(name string) bool { return strings.HasPrefix(name, tcpPrefix) }

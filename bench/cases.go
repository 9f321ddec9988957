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
	name, title string
	backlog     *backlog
	src, dst    route
	tasks       int // of MirrorMaker 2
	speedAim    float64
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

// throughputCases returns the cases. Each backlog lasts at least two seconds for a copier that reaches the aim.
func throughputCases() []throughputCase {
	var (
		large   = &backlog{topic: "large", partitions: 4, batches: 2800, batchRecords: 147, document: document}  // 50 KB after compression
		wide    = &backlog{topic: "wide", partitions: 16, batches: 400, batchRecords: 147, document: document}   // the same
		medium  = &backlog{topic: "medium", partitions: 6, batches: 1100, batchRecords: 147, document: document} // the same
		small   = &backlog{topic: "small", partitions: 4, batches: 35_000, batchRecords: 8, document: document}  // 8 KB before compression
		single  = &backlog{topic: "single", partitions: 1, batches: 600_000, batchRecords: 1, document: document}
		zstd    = &backlog{topic: "zstd", partitions: 4, batches: 8000, batchRecords: 48, codec: kgo.ZstdCompression(), document: document} // 12 KB after compression
		gzip    = &backlog{topic: "gzip", partitions: 4, batches: 8000, batchRecords: 48, codec: kgo.GzipCompression(), document: document} // the same
		flat    = &backlog{topic: "flat", partitions: 4, batches: 15_000, batchRecords: 50, document: payment}
		commits = &backlog{topic: "commits", partitions: 2, batches: 30_000, batchRecords: 20, transactional: true, document: payment}
	)
	return []throughputCase{
		{name: "near-50k", title: "near, 50 KB batches", backlog: large, tasks: 1, speedAim: 4},
		{name: "near-zstd", title: "near, 12 KB batches in zstd", backlog: zstd, tasks: 1, speedAim: 3},
		{name: "near-gzip", title: "near, 12 KB batches in gzip", backlog: gzip, tasks: 1, speedAim: 3},
		{name: "near-8k", title: "near, 8 KB batches", backlog: small, tasks: 1, speedAim: 2.5},
		{name: "near-single", title: "near, one record per batch", backlog: single, tasks: 1, speedAim: 3},
		{name: "tls", title: "near, 50 KB batches, TLS on both sides", backlog: large, src: encrypted, dst: encrypted, tasks: 1, speedAim: 3},
		{name: caseReplicated, title: "near, 50 KB batches, a target of three brokers", backlog: medium, dst: replicated, tasks: 1, speedAim: 3},
		{name: "target-far-single", title: "target far, one record per batch", backlog: single, dst: far, tasks: 1, speedAim: 20},
		{name: "target-far-txn", title: "target far, transactions of 20 records", backlog: commits, dst: far, tasks: 1, speedAim: 10},
		{name: "target-far-50k", title: "target far, 50 KB batches", backlog: large, dst: far, tasks: 1, speedAim: 10},
		{name: "source-far-single", title: "source far, one record per batch", backlog: single, src: far, tasks: 1, speedAim: 4},
		{name: "source-far-50k", title: "source far, 50 KB batches", backlog: large, src: far, tasks: 1, speedAim: 3},
		{name: "capped-source", title: "source far, default socket buffers", backlog: wide, src: capped, tasks: 4, speedAim: 4},
		{name: "capped-target", title: "target far, default socket buffers", backlog: wide, dst: capped, tasks: 4, speedAim: 4},
		{name: caseMasked, title: "near, a filter and two masks", backlog: large, tasks: 1, speedAim: 2},
		{name: caseMaskedSmall, title: "near, a filter and two masks on small records", backlog: flat, tasks: 1, speedAim: 2},
		{name: caseUnmasked, title: "near, unmasked topic of a link with rules", backlog: large, tasks: 1, speedAim: 4},
		{name: tcpPrefix + "-source", title: "source far, real TCP", backlog: wide, src: capped, tasks: 4, speedAim: 4},
		{name: tcpPrefix + "-target", title: "target far, real TCP", backlog: wide, dst: capped, tasks: 4, speedAim: 4},
	}
}

// The highest p99, as a multiple of MirrorMaker 2's.
const delayP99Limit, steadyP99Limit = 1.5, 1.2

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
	all = append(all, caseSensitivity, caseLive, caseDelay, caseSteady, caseVerify, caseAdopt, caseRate, casePreserveNear, casePreserveFar, caseHoles, caseWhole, caseArchive, caseArchiveSpeed, caseArchivePeer, caseArchiveWhole, caseArchiveAge, caseArchiveFar, caseGroups, caseIdle, caseLimits)
	names := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !re.MatchString(name) || isTCP(name) != isTCP(pattern) })
	if len(names) == 0 {
		return nil, fmt.Errorf("no case matches %q; the cases are %s", pattern, strings.Join(all, ", "))
	}
	return names, nil
}

func isTCP(name string) bool { return strings.HasPrefix(name, tcpPrefix) }

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/test/storetest"
)

const (
	caseArchiveAge = "archive-age"
	caseArchiveFar = "archive-far"

	smallCommits   = 2400
	storeRoundTrip = 30 * time.Millisecond
	// sequentialRelease read eight objects at a time, and a small commit twice.
	sequentialRelease = "669974df"
)

// archiveFar compares a writer and a link on one partition of a distant source.
func (s *stage) archiveFar(ctx context.Context, store *storetest.MinIO) ([]check, error) {
	b := &backlog{topic: "distant", partitions: 1, batches: 3000, batchRecords: 147, document: document}
	size, err := s.load(ctx, b)
	if err != nil {
		return nil, err
	}
	var copies, writes []run
	for round := range s.rounds {
		link, err := s.plan(ctx, lockstep, task{label: caseArchiveFar, topics: b.topic, src: far})
		if err != nil {
			return nil, err
		}
		link.argv = append(link.argv, "--once")
		writer, _, err := s.archiveJobs(ctx, store, b, store.URL(fmt.Sprint(b.topic, round)), far, "10s")
		if err != nil {
			return nil, err
		}
		copied, copyErr := link.runToExit(ctx)
		written, writeErr := writer.runToExit(ctx)
		if err := errors.Join(copyErr, writeErr, s.clearTarget(ctx)); err != nil {
			return nil, err
		}
		say("%s, %.0f MB: a copy takes %.1f s, the archive %.1f s and %.0f MB", caseArchiveFar, float64(size)/1e6, copied.Process, written.Process, written.RSS/1e6)
		copies, writes = append(copies, copied), append(writes, written)
	}
	seconds := func(r run) float64 { return r.Process }
	return []check{figure(caseArchiveFar, "speed against a copy's", medianOf(copies, seconds)/medianOf(writes, seconds))}, nil
}

// archiveAge restores many small commits from a distant store, with this build and with sequentialRelease.
func (s *stage) archiveAge(ctx context.Context, store *storetest.MinIO) ([]check, error) {
	b := &backlog{topic: "trickle", partitions: 1, batches: 1, batchRecords: 1, document: document}
	_, err := s.load(ctx, b)
	if err != nil {
		return nil, err
	}
	writer, restore, err := s.archiveJobs(ctx, store, b, store.URL(b.topic), near, "100ms")
	if err != nil {
		return nil, err
	}
	commits, err := s.trickle(ctx, writer, b.topic, store.URL(b.topic))
	if err != nil {
		return nil, err
	}
	earlier := filepath.Join(s.dir, "lockstep-"+sequentialRelease)
	if out, err := exec.CommandContext(ctx, "packaging/previous.sh", sequentialRelease, earlier).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build release %s: %w: %s", sequentialRelease, err, out)
	}
	var gets atomic.Int64
	distant := distantStore(store.Address(), &gets)
	defer distant.Close()
	restore.argv[2] = strings.Replace(restore.argv[2], "http://"+store.Address(), distant.URL, 1)
	seconds, perCommit := make(map[string][]run), 0.0
	for range s.rounds {
		for _, binary := range []string{earlier, s.binary} {
			restore.argv[0] = binary
			r, err := restore.runToExit(ctx)
			if err := errors.Join(err, s.clearTarget(ctx)); err != nil {
				return nil, err
			}
			perCommit = float64(gets.Swap(0)) / float64(commits)
			say("%s, %d commits, %s: %.1f s, %.1f s of CPU, %.0f MB, %.2f GETs for each", caseArchiveAge, commits, filepath.Base(binary), r.Process, r.CPU, r.RSS/1e6, perCommit)
			seconds[binary] = append(seconds[binary], r)
		}
	}
	median := func(binary string) float64 {
		return medianOf(seconds[binary], func(r run) float64 { return r.Process })
	}
	return []check{atMost(caseArchiveAge, "GETs for each commit", perCommit, 1.1),
		atLeast(caseArchiveAge, "speed against release "+sequentialRelease, median(earlier)/median(s.binary), 5)}, nil
}

// trickle runs a writer under a few records for each commit, and returns the number of its commits.
func (s *stage) trickle(ctx context.Context, once *job, topic, url string) (commits int64, _ error) {
	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, s.binary, args...)
		cmd.Dir, cmd.Env = once.dir, append(os.Environ(), once.env...)
		return cmd
	}
	writer := command("run", "-c", "lockstep.yaml")
	if err := writer.Start(); err != nil {
		return 0, err
	}
	var err error
	for i := 1; commits < smallCommits && err == nil && pause(ctx, 40*time.Millisecond) == nil; i++ {
		if err = s.src.Admin().ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(rand.Text())}).FirstErr(); err == nil && i%100 == 0 {
			commits, err = listedCommits(command("archive", "list", url, "--key", "vault.key", "-o", "json"))
		}
	}
	if err := errors.Join(err, ctx.Err(), writer.Process.Signal(os.Interrupt), writer.Wait()); err != nil {
		return 0, fmt.Errorf("write small commits: %w", err)
	}
	return listedCommits(command("archive", "list", url, "--key", "vault.key", "-o", "json"))
}

func listedCommits(list *exec.Cmd) (int64, error) {
	out, err := list.Output()
	if err != nil {
		return 0, err
	}
	var listed struct{ Commit int64 }
	err = json.Unmarshal(out, &listed)
	return listed.Commit, err
}

// distantStore delays each request to a store, and counts its GETs, of which listings are some.
func distantStore(addr string, gets *atomic.Int64) *httptest.Server {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.Transport, proxy.ErrorLog = &http.Transport{MaxIdleConnsPerHost: 256}, log.New(io.Discard, "", 0)
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			gets.Add(1)
		}
		_ = pause(r.Context(), storeRoundTrip) // the proxy notices a cancelled request too
		proxy.ServeHTTP(w, r)
	}))
}

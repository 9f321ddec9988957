package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"lockstep/internal/test/storetest"
)

// buildKafkaBackup compiles the driver in the directory kafkabackup.
func buildKafkaBackup(ctx context.Context) (string, error) {
	say("building kafka-backup, which takes five to ten minutes the first time")
	dir := filepath.Join(".cache", "kafka-backup")
	cmd := exec.CommandContext(ctx, "cargo", "build", "--quiet", "--release", "--manifest-path", "bench/kafkabackup/Cargo.toml", "--target-dir", dir)
	out, err := cmd.CombinedOutput()
	_ = os.Remove("bench/kafkabackup/Cargo.lock") // it is no part of the project, and missing if cargo is
	if err != nil {
		return "", fmt.Errorf("%w: %w %s", errNoPeer, err, out)
	}
	return filepath.Abs(filepath.Join(dir, "release", "kafka-backup-driver"))
}

// kafkaBackupYAML has the settings for speed that README.md explains. Each mode reads only its own cluster and options.
const kafkaBackupYAML = `mode: %[1]s
backup_id: vault
source: {bootstrap_servers: [%[2]q], topics: {include: [%[4]q]}, connection: {connections_per_broker: 8}}
target: {bootstrap_servers: [%[3]q], topics: {include: [%[4]q]}, connection: {connections_per_broker: 8}}
storage: %[5]s
backup:
  compression: %[6]s
  stop_at_current_offsets: true
  include_offset_headers: false
  max_concurrent_partitions: 4
  segment_max_bytes: 4194304
  poll_interval_ms: 0
restore:
  create_topics: true
  default_replication_factor: 1
  max_concurrent_partitions: 8
`

// kafkaBackupJobs prepares the commands that write a backlog to a new backup, and restore it.
func (s *stage) kafkaBackupJobs(driver, codec string, store *storetest.MinIO, b *backlog, url string) (write, restore *job, _ error) {
	storage := fmt.Sprintf("{backend: filesystem, path: %q}", url)
	if place, ok := strings.CutPrefix(url, s3Scheme); ok {
		place, _, _ = strings.Cut(place, "?")
		name, prefix, _ := strings.Cut(place, "/")
		storage = fmt.Sprintf("{backend: s3, bucket: %q, prefix: %q, endpoint: %q, region: us-east-1, path_style: true, allow_http: true}", name, prefix, "http://"+store.Address())
	}
	dir, err := filepath.Abs(filepath.Join(s.logDir, "kafka-backup-"+codec))
	if err := errors.Join(err, os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return nil, nil, fmt.Errorf("create log directory: %w", err)
	}
	var jobs []*job
	for _, mode := range []string{"backup", "restore"} {
		config := fmt.Appendf(nil, kafkaBackupYAML, mode, s.src.addrs[near], s.dst.addrs[near], b.topic, storage, codec)
		if err := os.WriteFile(filepath.Join(dir, mode+".yaml"), config, 0o600); err != nil {
			return nil, nil, fmt.Errorf("write the configuration: %w", err)
		}
		// It keeps its progress in TMPDIR, and would resume an earlier run.
		jobs = append(jobs, &job{argv: []string{driver, mode + ".yaml"}, env: append(store.Env(), "TMPDIR="+dir), dir: dir, grace: time.Second})
	}
	return jobs[0], jobs[1], nil
}

package e2e

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/base/xslices"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/soakcheck"
)

const (
	soakArchiveEvery = 100 * time.Millisecond
	soakKeepFor      = 360 * soakArchiveEvery // the least that this interval allows
	// soakExpiresAfter is the age at which an archive must have lost its first commit: twice what it should hold at most.
	soakExpiresAfter = 3 * soakKeepFor
)

// soakArchive is an encrypted archive of the source, in a directory that all nodes share.
type soakArchive struct {
	dir, key string
	began    time.Time // when its first commit was seen
}

// withArchive archives the source throughout, and restores it before the failover and after the failback.
func withArchive(t *testing.T) soakFeature {
	t.Helper()
	a := &soakArchive{dir: t.TempDir(), key: filepath.Join(t.TempDir(), "vault.key")}
	lockstep(t, "archive", "keygen", a.key).want(t, 0)
	return soakFeature{
		configure: func(_ *soak, _ int, c *conf) {
			c.more += fmt.Sprintf("\narchives: [{name: vault, source: primary, url: %q, key: %q, topics: {include: ['%s'], exclude: ['%s']}, groups: {include: ['%s']}, every: %s, keep_for: %s}]",
				a.dir, "file:"+a.key, beginning(soakPrefix), beginning(soakWide), soakGroup, soakArchiveEvery, soakKeepFor)
		},
		afterStart:     func(s *soak) { a.awaitComplete(s); a.began = time.Now() },
		afterRound:     a.awaitComplete,
		beforeFailover: func(s *soak) { a.check(s, "restored-1.") },
		afterAll:       func(s *soak) { a.check(s, "restored-2.") },
	}
}

// isArchived leaves out the wide topics, whose two restores would triple the target's partitions.
func isArchived(lane soakcheck.Lane) bool { return !strings.HasPrefix(lane.Topic, soakWide) }

// awaitComplete waits until the archive has what the source holds now. The first commit after now may have read the source
// earlier, so it waits for two.
func (a *soakArchive) awaitComplete(s *soak) {
	s.t.Helper()
	after := time.Now()
	for range 2 {
		kafkatest.Eventually(s.t, hungAfter, func() (bool, string) {
			status, err := s.nodes[0].client.Status(s.t.Context())
			if err != nil || len(status.Archives) != 1 || !status.Archives[0].CompleteAt.After(after) {
				return false, fmt.Sprintf("the archive has no new complete commit: %+v (%v)", status.Archives, err)
			}
			after = status.Archives[0].CompleteAt
			return true, ""
		})
	}
}

// check reads the whole archive and restores it to the target under names with a prefix, while the leader writes and expires.
// No producer may run.
func (a *soakArchive) check(s *soak, prefix string) {
	s.step("the archive is checked and restored")
	a.checkExpired(s)
	source := s.readLanes(s.source, xslices.Filter(slices.Collect(maps.Keys(s.source.view(s.t.Context()).partitions)), isArchived))
	earliest := s.awaitGroupPlace(source)
	a.awaitComplete(s)
	if got := s.nodes[0].command("archive", "check", a.dir, "--key", a.key, "--read-data").show(s.t); got.code != 0 {
		s.t.Errorf("archive check fails: %s", got)
	}
	got := s.commandAsAdmin("restore", a.dir, "--key", a.key, "--to", "backup", "--rename", prefix+"{topic}", "--rename-groups", prefix+"{group}", "--yes")
	if got.show(s.t); got.code != 0 {
		s.t.Errorf("the restore fails: %s", got)
	}

	restored := s.readRenamed(s.target, prefix)
	s.report(s.compare(restored, func(e soakcheck.Entry) bool { return isArchived(e.Lane) && s.onSource(e) }))
	s.report(soakcheck.CompareLanes(source.records(), restored.records()))
	place, latest := s.awaitGroupPlace(restored), s.awaitGroupPlace(source)
	for p, id := range place {
		if id < earliest[p] || id > latest[p] {
			s.t.Errorf("the restored group is after record %d of partition %d, want from %d to %d", id, p, earliest[p], latest[p])
		}
	}
}

// checkExpired wants the first commit to be gone from an archive that is old enough.
func (a *soakArchive) checkExpired(s *soak) {
	age := time.Since(a.began).Round(time.Second)
	commits, err := filepath.Glob(filepath.Join(a.dir, "log", "[0-9]*"))
	if len(commits) == 0 {
		s.t.Fatalf("the archive has no commit: %v", err)
	}
	first, last := filepath.Base(commits[0]), filepath.Base(commits[len(commits)-1])
	s.step(fmt.Sprintf("  after %s it has the commits %s to %s", age, first, last))
	if age >= soakExpiresAfter && first == "000000000001" {
		s.t.Errorf("nothing has expired after %s with keep_for %s:\n%s", age, soakKeepFor, s.nodes[0].command("status"))
	}
}

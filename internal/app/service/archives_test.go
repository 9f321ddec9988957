package service_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/feature/archive"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func archiveList(dir, include, keys string) string {
	return fmt.Sprintf("archives: [{name: vault, source: a, url: %q, topics: {include: [%s]}, every: 100ms, %s}]\n", dir, include, keys)
}

func awaitStatus(t *testing.T, p *servicetest.Node, ok func(api.Status) bool) (s api.Status) {
	t.Helper()
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		var err error
		s, err = p.Client.Status(t.Context())
		return err == nil && ok(s), fmt.Sprintf("%+v, %v", s, err)
	})
	return s
}

// awaitCommit waits for a new complete commit with that many topics.
func awaitCommit(t *testing.T, p *servicetest.Node, topics int) api.Status {
	t.Helper()
	now := time.Now()
	return awaitStatus(t, p, func(s api.Status) bool {
		return len(s.Archives) == 1 && s.Archives[0].State == model.ArchiveWriting && s.Archives[0].Topics == topics && s.Archives[0].CompleteAt.After(now)
	})
}

//lockstep:race
func TestArchives_FollowTheConfiguration(t *testing.T) {
	t.Parallel()
	dir, keyFile := t.TempDir(), filepath.Join(t.TempDir(), "vault.key")
	writeKey := func(text string) {
		if err := os.WriteFile(keyFile, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	first, _, _ := archive.GenerateKey()
	other, _, _ := archive.GenerateKey()
	writeKey(first)
	link, key := servicetest.LinkLine("dr", "orders"), "key: 'file:"+keyFile+"'"
	p := servicetest.Start(t, link)
	for _, name := range []string{"orders", "refunds"} {
		kafkatest.Topic(t, p.Src, kafkatest.TopicOptions{Name: name, Partitions: 1})
	}
	p.Reload(link + archiveList(dir, "orders", key))
	awaitCommit(t, p, 1)

	alone := archiveList(dir, "orders, refunds", key)
	p.Reload(alone)
	if s := awaitCommit(t, p, 2); len(s.Links) > 0 {
		t.Errorf("links: %+v", s.Links)
	}
	if err := p.Client.Ready(t.Context()); err != nil {
		t.Errorf("not ready without links: %v", err)
	}

	writeKey("AGE-SECRET-KEY-1PLANTED")
	p.Reload(alone)
	awaitStatus(t, p, func(s api.Status) bool { return s.Config.Failed != nil })
	awaitCommit(t, p, 2)

	writeKey(other)
	p.Reload(alone)
	awaitStatus(t, p, func(s api.Status) bool { return strings.Contains(s.Archives[0].Error, archive.ErrKey.Error()) })
	writeKey(other + first)
	p.Reload(alone)
	awaitCommit(t, p, 2)

	p.Reload(link)
	awaitStatus(t, p, func(s api.Status) bool { return len(s.Archives) == 0 })
	if strings.Contains(p.Log(), "PLANTED") {
		t.Errorf("the log has the key:\n%s", p.Log())
	}
}

func TestArchives_SecondInstanceWithOtherTopicsIsNamed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := servicetest.Start(t, archiveList(dir, "orders", "encryption: none"))
	for _, name := range []string{"orders", "refunds"} {
		kafkatest.Topic(t, first.Src, kafkatest.TopicOptions{Name: name, Partitions: 1})
	}
	awaitCommit(t, first, 1)
	second := servicetest.StartBetween(t, first.Src, first.Dst, archiveList(dir, "refunds", "encryption: none"))
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		for lacks, p := range map[string]*servicetest.Node{"orders": first, "refunds": second} {
			s, err := p.Client.Status(t.Context())
			if err != nil || s.Archives[0].OtherWriter == nil {
				continue
			}
			cause := s.Archives[0].Causes[len(s.Archives[0].Causes)-1]
			return strings.Contains(cause.Summary, fmt.Sprintf(":%d writes the archive with other topics", os.Getpid())) &&
				strings.Contains(cause.Detail, "it does not archive "+lacks) && strings.Contains(p.Log(), "another process writes the archive with other topics") &&
				strings.Contains(p.Metrics(), `lockstep_archive_topics_unselected{archive="vault"} 1`), fmt.Sprintf("%+v", s.Archives)
		}
		return false, "neither stands by"
	})
}

func TestArchives_OutlastTheLastLink(t *testing.T) {
	t.Parallel()
	link := servicetest.LinkLine("dr", "orders")
	owner := servicetest.Start(t, link)
	kafkatest.Topic(t, owner.Src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) { return owner.Claims("dr") > 0, owner.Log() })
	p := servicetest.StartBetween(t, owner.Src, owner.Dst, link+archiveList(t.TempDir(), "orders", "encryption: none"))
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) { return strings.Contains(p.Log(), "link stopped"), p.Log() })
	awaitCommit(t, p, 1)
}

func TestArchives_OnlyTheLeaderWrites(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	nodes := servicetest.StartCluster(t, src, dst, archiveList(t.TempDir(), "orders", "encryption: none"), 3)
	var writers []*servicetest.Node
	for _, p := range nodes {
		awaitCommit(t, p, 1)
	}
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		writers = slices.DeleteFunc(slices.Clone(nodes), func(p *servicetest.Node) bool { return p.Service.Archives()[0].State == model.ArchiveStarting })
		return len(writers) == 1, fmt.Sprint(len(writers), " writers")
	})
	writers[0].Stop()
	awaitCommit(t, nodes[(slices.Index(nodes, writers[0])+1)%len(nodes)], 1)
}

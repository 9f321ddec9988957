package e2e

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// tidier deletes the topics of scenarios that are over from the shared clusters. Every link lists all topics, and reads the state
// topics of all other links: if they stayed, each scenario would cost more than the one before.
type tidier struct {
	mu    sync.Mutex          // guards the fields below
	asked map[testing.TB]bool // tests that called after
	noted map[string]string   // the name of its test, by topic
}

// note says that a topic belongs to a test, though its name does not tell.
func (d *tidier) note(t testing.TB, topic string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.noted == nil {
		d.noted = make(map[string]string)
	}
	if _, known := d.noted[topic]; !known {
		d.noted[topic] = t.Name()
	}
}

// after has the topics of a test and its subtests deleted, once everything has ended that it starts from its first call on.
func (d *tidier) after(t testing.TB, cs []*kafkatest.Cluster) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.asked == nil {
		d.asked = make(map[testing.TB]bool)
	}
	if d.asked[t] {
		return
	}
	d.asked[t] = true
	for _, c := range cs {
		t.Cleanup(func() { d.sweep(t, c) })
	}
}

func (d *tidier) sweep(t testing.TB, c *kafkatest.Cluster) {
	ctx, cancel := context.WithTimeout(context.Background(), kafkatest.Deadline(30*time.Second))
	defer cancel()
	all, err := c.Kadm().ListTopics(ctx)
	if err == nil {
		_, err = c.Kadm().DeleteTopics(ctx, d.ownedBy(t, all.Names())...)
	}
	if err != nil {
		t.Errorf("delete the test's topics: %v", err)
	}
}

func (d *tidier) ownedBy(t testing.TB, topics []string) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(topics, func(topic string) bool {
		return !strings.Contains(topic, kafkatest.TopicPrefix(t)) && !strings.HasPrefix(d.noted[topic]+"/", t.Name()+"/")
	})
}

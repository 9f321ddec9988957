package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
)

// customers returns JSON records numbered from first on. Every third one is German.
func customers(first, n int) []*kgo.Record {
	rs := make([]*kgo.Record, n)
	for i := range rs {
		id := first + i
		rs[i] = &kgo.Record{Key: fmt.Appendf(nil, "c%d", id),
			Value: fmt.Appendf(nil, `{"n":%d,"country":%q,"email":"person%d@example.com"}`, id, []string{"DE", "FR", "PL"}[id%3], id)}
	}
	return rs
}

type customer struct {
	N              int
	Country, Email string
}

func customersIn(t *testing.T, c kafkatest.Target, topic string) (out []customer) {
	t.Helper()
	for _, r := range kafkatest.Read(t, c, topic, 0, true) {
		var v customer
		if err := json.Unmarshal(r.Value, &v); err != nil {
			t.Fatalf("offset %d of %s: %v", r.Offset, topic, err)
		}
		out = append(out, v)
	}
	return out
}

// germansOnly is a rule that keeps a third of the customers and hashes their addresses.
func germansOnly(topic string, more ...string) string {
	return fmt.Sprintf(`{topics: ['%s'], format: json, keep: 'value.country == "DE"', strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: hash}]%s}`,
		exactly(topic), strings.Join(append([]string{""}, more...), ", "))
}

// writeMaskKey replaces a key file in one step.
func writeMaskKey(t testing.TB, file, key string) string {
	t.Helper()
	if err := os.WriteFile(file+".new", []byte(strings.Repeat(key, 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	return file
}

func newMaskKey(t testing.TB) string { return writeMaskKey(t, filepath.Join(t.TempDir(), "key"), "a") }

// underRules returns the settings of a staging link.
func underRules(keyFile string, rules ...string) []string {
	return []string{"purpose: staging", "mask_key: file:" + keyFile, "rules: [" + strings.Join(rules, ", ") + "]"}
}

// A group resumes at the next record that was copied, wherever it is among filtered ones, also after a crash.
func TestRules_GroupsTranslateExactlyOverFilteredRecords(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	topic, group := kafkatest.Topic(t, src), groupName("filtered")
	kafkatest.Produce(t, src, topic, 0, customers(0, 100), kafkatest.ProduceOptions{BatchRecords: 7})
	c := linkBetween(src, dst, []string{topic}, append(underRules(newMaskKey(t), germansOnly(topic)), keeping(group))...)
	s := newService(t, c).start()
	s.copied(src, topic)
	s.kill()
	kafkatest.Produce(t, src, topic, 0, customers(100, 101), kafkatest.ProduceOptions{BatchRecords: 1}) // the last two are filtered
	stand(t, src, group, at(topic, 0, 151))
	s.start()
	s.copied(src, topic)

	copies := kafkatest.Read(t, dst, topic, 0, true)
	for i, v := range customersIn(t, dst, topic) {
		if v.N != 3*i || v.Email == "" || strings.Contains(v.Email, "person") {
			t.Fatalf("copy %d is %+v", i, v)
		}
	}
	if len(copies) != 67 {
		t.Fatalf("%d records were copied, want 67", len(copies))
	}
	s.awaitStands(dst, group, at(topic, 0, copies[51].Offset))
	for off, got := range s.translate(false, topic, 0, count(201)...) {
		want := kafkatest.End(t, dst, topic, 0)
		if next := (off + 2) / 3; next < len(copies) {
			want = copies[next].Offset
		}
		if got.TargetOffset == nil || *got.TargetOffset != want {
			t.Errorf("source offset %d translates to %s, want %d", off, shortly(got), want)
		}
	}
	if l := s.lane(topic, 0); l.Rules == nil || l.Rules.Filtered < 68 || l.LagRecords == nil || *l.LagRecords != 0 {
		t.Errorf("the lane shows %+v and a lag of %s", l.Rules, offset(l.LagRecords))
	}
	if n := s.metric("lockstep_batches_total", `form="pass"`); n != 0 {
		t.Errorf("%v batches passed through", n)
	}
	s.wantGaps()
	s.stop()
}

// A changed rule, a changed key file and a changed cleanup.policy each reopen the lanes they concern, without a seal.
func TestRules_AChangeReopensOnlyItsLanes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	hashed, filtered, plain := kafkatest.Topic(t, src), kafkatest.Topic(t, src), kafkatest.Topic(t, src)
	topics, key, produced := []string{hashed, filtered, plain}, newMaskKey(t), 0
	settings := func(country string) []string {
		keep := fmt.Sprintf(`{topics: ['%s'], keep: 'value.country == "%s"', strict: true, allow: [key as any, value as any, headers as any]}`, exactly(filtered), country)
		return append(underRules(key, germansOnly(hashed), keep), "unmasked: ['"+exactly(plain)+"']")
	}
	s := newService(t, linkBetween(src, dst, topics, settings("DE")...)).start()
	copyMore := func(openings ...uint64) {
		t.Helper()
		for i, topic := range topics {
			s.awaitLane(topic, 0, reloadPatience, func(l api.LaneDetail) bool { return isCopying(l) && l.Opening >= openings[i] })
			kafkatest.Produce(t, src, topic, 0, customers(0, 3))
		}
		produced += 3
		s.copied(src, topics...)
		for i, topic := range topics {
			if got := s.lane(topic, 0).Opening; got != openings[i] {
				t.Errorf("%s was opened %d times, want %d", topic, got, openings[i])
			}
		}
	}
	copyMore(1, 1, 1)
	s.reconfigure(func(c *conf) { c.links[0].more = settings("FR") })
	copyMore(1, 2, 1)
	writeMaskKey(t, key, "b")
	copyMore(2, 2, 1)
	atMostMarkers(t, dst, topics, 0)
	s.command("status").want(t, 0).says(t, "older records of 2 lanes stay as they are", "lockstep links refresh "+s.link())
	if got := customersIn(t, dst, hashed); len(got) != 3 || got[0] != got[1] || got[1].Email == got[2].Email {
		t.Errorf("under two keys the copies are %+v", got)
	}
	if got := customersIn(t, dst, filtered); len(got) != 3 || got[0].Country != "DE" || got[1].Country != "FR" {
		t.Errorf("under two filters the copies are %+v", got)
	}

	// Recovery cannot compare the last copy, which was made with another key.
	s.kill()
	writeMaskKey(t, key, "c")
	s.start()
	copyMore(3, 3, 2)
	kafkatest.MustEqual(t, src, dst, same(plain))

	setTopic(t, src, filtered, map[string]string{"cleanup.policy": "compact"})
	copyMore(3, 4, 2)
	if l := s.lane(filtered, 0); l.Rules.Tombstoned != 2 {
		t.Errorf("on the compacted topic the lane shows %+v", l.Rules)
	}

	s.reconfigure(func(c *conf) { c.links[0].more = underRules(key, germansOnly(hashed)) })
	kafkatest.Produce(t, src, plain, 0, customers(0, 3))
	kafkatest.Produce(t, src, hashed, 0, customers(0, 3))
	s.copied(src, hashed)
	s.stop()
	if n := len(customersIn(t, dst, plain)); n != produced {
		t.Errorf("the topic that is no longer unmasked has %d copies, want %d", n, produced)
	}
}

// Each remedy for an unreadable record works, and none lets the record or its content through.
func TestRules_UnreadableRecordStopsTheLane(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic, key := kafkatest.Topic(t, src), newMaskKey(t)
	records := customers(0, 12)
	records[5].Value, records[8].Value = []byte("person5, not JSON"), []byte(`{"email": "person8`)
	kafkatest.Produce(t, src, topic, 0, records, kafkatest.ProduceOptions{BatchRecords: 12})
	s := newService(t, linkBetween(src, dst, []string{topic}, underRules(key, germansOnly(topic))...)).start()
	l := s.stopsFor(topic, 0, "unreadable")
	if n := len(customersIn(t, dst, topic)); n != 2 || l.SourceOffset != 5 || !strings.Contains(l.Detail, "source offset 5") {
		t.Errorf("%d records were copied, and the lane is at %d: %s", n, l.SourceOffset, l.Detail)
	}
	s.follow(l, "lanes skip")
	s.awaitLane(topic, 0, copyPatience, func(l api.LaneDetail) bool { return l.Reason == "unreadable" && l.SourceOffset == 8 })
	s.reconfigure(func(c *conf) { c.links[0].more = underRules(key, germansOnly(topic, "on_error: drop")) })
	s.awaitLane(topic, 0, copyPatience, func(l api.LaneDetail) bool { return l.SourceOffset == 12 })
	if n := len(customersIn(t, dst, topic)); n != 4 || s.metric("lockstep_rule_records_total", `outcome="dropped"`) != 1 {
		t.Errorf("%d records were copied, and the lane shows %+v", n, s.lane(topic, 0).Rules)
	}
	s.command("status", "--verbose").want(t, 0).says(t, "6 filtered", "1 dropped as unreadable")
	s.stop()
	if log := s.now().log(); strings.Contains(log, "person") {
		t.Errorf("the log has content of a record:\n%s", log)
	}
}

// Without a schema, a mask that misses is a warning. With one, it stops the lane until it is optional.
func TestRules_MaskThatMissesWarnsOrStops(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	plain, typed, key := kafkatest.Topic(t, src), kafkatest.Topic(t, src), newMaskKey(t)
	produce := func(column string) {
		kafkatest.Produce(t, src, plain, 0, customers(0, 3))
		kafkatest.Produce(t, src, typed, 0, []*kgo.Record{{Value: fmt.Appendf(nil,
			`{"schema":{"type":"struct","fields":[{"type":"string","field":%q}]},"payload":{%[1]q:"text"}}`, column)}})
	}
	settings := func(optional bool) []string {
		return underRules(key, fmt.Sprintf(`{topics: ['%s'], strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: hash}, {field: value.phone, with: hash}]}`, exactly(plain)),
			fmt.Sprintf(`{topics: ['%s'], on_error: drop, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.payload.email, with: hash, optional: %t}]}`, exactly(typed), optional))
	}
	const warning = "warning: mask value.phone has matched nothing"
	produce("email")
	s := newService(t, linkBetween(src, dst, []string{plain, typed}, settings(false)...))
	s.once(0).says(t, "MATCHED", "value.payload.email", warning)

	produce("note")
	l := s.start().stopsFor(typed, 0, "unreadable")
	if text := l.Detail + l.Remedy; !strings.Contains(l.Detail, "value.payload.email") || !strings.Contains(l.Remedy, "optional: true") ||
		strings.Contains(text, "skip") || strings.Contains(text, "on_error") {
		t.Errorf("the lane says %q, with the remedy %q", l.Detail, l.Remedy)
	}
	s.reconfigure(func(c *conf) { c.links[0].more = settings(true) })
	s.awaitLane(typed, 0, copyPatience, func(l api.LaneDetail) bool { return l.SourceOffset == 2 })
	if s.lane(typed, 0).Rules.OlderLanes > 0 {
		t.Error("the first record counts as copied under other rules")
	}
	s.copied(src, plain)
	s.command("status").want(t, 0).says(t, strings.Replace(warning, "warning", "WARNING "+s.link(), 1))
	for _, labels := range []string{`mask="value.email",outcome="matched"`, `mask="value.phone",outcome="unmatched"`} {
		if n := s.metric("lockstep_mask_records_total", labels); n != 3 {
			t.Errorf("%s counts %v records, want 3", labels, n)
		}
	}
}

// After a kill at each failpoint the mirrors hold exactly what the rules keep.
func TestRules_KillAtEachFailPoint(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	rule := `{topics: ['.*'], format: text, keep: 'value.matches("^[0-7]")', strict: true, allow: [key as any, value as any, headers as any], mask: [{field: key, with: hash}]}`
	hashes := make(map[string]string)
	killAtUnder(t, eachFailPoint(), underRules(newMaskKey(t), rule), func(s *service, src, dst kafkatest.Target, topics ...string) {
		s.settled(src, topics...)
		for i, topic := range topics {
			for p := range partitions(t, src, topic) {
				halfIsCopied(t, kafkatest.Read(t, src, topic, p, true), kafkatest.Read(t, dst, topic, p, true), i == 2, hashes)
			}
		}
	})
}

// halfIsCopied checks the copies of a partition under the rule of TestRules_KillAtEachFailPoint. hashes has the keys seen so far.
func halfIsCopied(t *testing.T, originals, copies []*kgo.Record, compacted bool, hashes map[string]string) {
	t.Helper()
	rejected := func(r *kgo.Record) bool { return r.Value != nil && bytes.IndexAny(r.Value, "01234567") != 0 }
	if !compacted {
		originals = slices.DeleteFunc(originals, rejected)
	}
	if len(copies) != len(originals) {
		t.Fatalf("%d copies of %d records", len(copies), len(originals))
	}
	for i, want := range originals {
		got := copies[i]
		if rejected(want) {
			want.Value = nil
		}
		if _, seen := hashes[string(want.Key)]; !seen {
			hashes[string(want.Key)] = string(got.Key)
		}
		if !bytes.Equal(got.Value, want.Value) || !got.Timestamp.Equal(want.Timestamp) || bytes.Equal(got.Key, want.Key) || string(got.Key) != hashes[string(want.Key)] {
			t.Fatalf("%s/%d: the copy of offset %d (%s: %s) is %s: %s", want.Topic, want.Partition, want.Offset, want.Key, want.Value, got.Key, got.Value)
		}
	}
}

// A node that starts with another key copies nothing and says why. When all nodes have the new key, they use it.
func TestRules_NodeWithAnotherKeyGetsNoLanes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	topic := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: sharedLanes})
	shared, own := newMaskKey(t), writeMaskKey(t, filepath.Join(t.TempDir(), "key"), "b")
	c := startQuietTrio(t, src, dst, topic, linkBetween(src, dst, []string{topic}, underRules(shared, germansOnly(topic))...))
	hashes := func() int { // copies one more record to each partition, and counts the different ones
		seen, cl := make(map[string]bool), ownClient(t, src)
		for p := range int32(sharedLanes) {
			put(t, cl, topic, p, customers(0, 1))
		}
		c.nodes[0].copied(src, topic)
		for p := range int32(sharedLanes) {
			for _, r := range kafkatest.Read(t, dst, topic, p, true) {
				seen[string(r.Value)] = true
			}
		}
		return len(seen)
	}
	hashes()
	c.nodes[2].kill() // so that it still has lanes assigned when it is back
	c.rewrite(2, func(f *conf) {
		f.links = slices.Clone(f.links)
		f.links[0].more = underRules(own, germansOnly(topic))
	})
	c.nodes[2].launch()
	if n := hashes(); n != 1 {
		t.Errorf("one address has %d hashes", n)
	}
	c.awaitConflictIn(t, 2, "mask_key")

	writeMaskKey(t, shared, "b")
	c.awaitShared(0, 1, 2)
	kafkatest.Eventually(t, reloadPatience, func() (bool, string) {
		st, err := c.nodes[0].client.Status(t.Context())
		return err == nil && st.Links[0].Rules != nil && st.Links[0].Rules.OlderLanes == sharedLanes, fmt.Sprintf("%+v, %v", st, err)
	})
	if n := hashes(); n != 2 {
		t.Errorf("under two keys one address has %d hashes", n)
	}
}

package releasetest

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// What the second recorded run works with.
const (
	staging       = "staging" // a link
	newerLink     = "newer"   // its state topic cannot be read
	adopted       = "adopted" // another program has copied its first adoptedCopies records, from target offset adoptedShift on
	adoptedShift  = 3
	adoptedCopies = 1800
	adoptedGroup  = 700 // the group's offset in adopted, where the map starts
	differing     = "differing"
	users         = "users"   // compacted; staging masks it
	replies       = "replies" // on the target; the opposite link copies it to the source
	mirrored      = "backup." + replies
	ackReason     = "test records"
)

// The files of that run in a release's archive.
const (
	standbyFile = "features/standby.json" // []stateRecord
	stagingFile = "features/staging.json" // []stateRecord
	adoptedFile = "features/adopted.json" // []copied
)

// recordFeatures has one node store the kinds of records that three nodes with one plain link do not.
func recordFeatures(t *testing.T, program, out string) {
	t.Helper()
	r := &recording{t: t, program: program, dir: t.TempDir(), out: out}
	r.src, r.dst = kafkatest.FakePair(t)
	r.fillForFeatures()
	r.configureFeatures()

	r.startNode("n1", "--adopt")
	r.await("copying", 3, "lanes", "list", "-o", "csv")
	r.await("finished", 1, "lanes", "list", "-o", "csv")
	r.respondToProbe(kerr.PolicyViolation.Code)
	r.lockstep("links", "refresh", staging, "--yes")
	r.await("finished", 1, "lanes", "list", "-o", "csv")

	r.commit("readers", mirrored, 2)
	r.addForeignRecord()
	r.awaitKeys("verify/mismatch/")
	r.lockstep("verify", link, "--acknowledge", "--reason", ackReason, "--yes")
	r.awaitKeys("verify/run", "inverse/", "schemas/", "source/listed", "source/group/", "mirror-warnings", "group/"+group)
	r.stop()

	// Another rule and a later end for the slice.
	file := filepath.Join(r.dir, "n1.yaml")
	writeFile(t, file, []byte(strings.NewReplacer("value.email", "value.name", "-24h", "-30m").Replace(string(readFile(t, file)))))
	r.startNode("n1")
	r.awaitValue(staging, "slice/end/", `"src":4`)
	r.awaitValue(link, "verify/position/"+differing, `"src":20`)
	r.awaitValue(link, "source/group/ahead", `"unsynced"`)
	r.stop()
	r.saveCopies(adoptedFile, copied{Topic: adopted})
	saveJSON(t, filepath.Join(out, standbyFile), readState(t, r.dst, link))
	saveJSON(t, filepath.Join(out, stagingFile), readState(t, r.dst, staging))
}

func (r *recording) fillForFeatures() {
	t := r.t
	for _, topic := range []string{adopted, differing} {
		kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: topic})
	}
	var numbers []*kgo.Record
	for i := range 2000 {
		numbers = append(numbers, kgo.StringRecord(fmt.Sprint(i)))
	}
	kafkatest.Produce(t, r.src, adopted, 0, numbers)
	for range 3 {
		r.produce(differing, 0, kafkatest.NoTxn)
	}
	r.commit(group, adopted, adoptedGroup)
	r.commit("ahead", differing, 1000)

	kafkatest.CreateTopic(t, r.dst, kafkatest.TopicOptions{Name: adopted})
	copies := kafkatest.Records(adoptedShift, 1)
	for _, c := range kafkatest.Read(t, r.src, adopted, 0, true)[:adoptedCopies] {
		copies = append(copies, &kgo.Record{Key: c.Key, Value: c.Value, Timestamp: c.Timestamp})
	}
	kafkatest.Produce(t, r.dst, adopted, 0, copies)
	var below kadm.Offsets
	below.AddOffset(adopted, 0, adoptedShift, -1)
	_, err := kadm.NewClient(r.dst.Admin()).DeleteRecords(t.Context(), below)
	check(t, err)

	kafkatest.CreateTopic(t, r.src, kafkatest.TopicOptions{Name: users, Configs: map[string]string{"cleanup.policy": "compact"}})
	for _, hours := range []int{60, 40, 30, 1} { // the slice has the second and the third
		user := &kgo.Record{Key: fmt.Append(nil, hours), Value: []byte(`{"email":"a@example.com"}`), Timestamp: time.Now().Add(-time.Duration(hours) * time.Hour)}
		kafkatest.Produce(t, r.src, users, 0, []*kgo.Record{user})
	}

	kafkatest.CreateTopic(t, r.dst, kafkatest.TopicOptions{Name: replies})
	kafkatest.Produce(t, r.dst, replies, 0, kafkatest.Records(5, 2))

	newer := statelog.New(dial(t, r.dst), newerLink, statelog.Options{})
	defer newer.Close()
	check(t, newer.Ensure(t.Context()))
	check(t, newer.Put(t.Context(), statelog.Entry{Key: "mirror/other", Value: []byte(`{"v":999}`)}))
}

func (r *recording) configureFeatures() {
	from, to := kafkatest.NewRegistry(r.t, kafkatest.RegistryOptions{}), kafkatest.NewRegistry(r.t, kafkatest.RegistryOptions{})
	from.Register(differing+"-value", kafkatest.RegistrySchema{Schema: `"int"`})
	writeFile(r.t, filepath.Join(r.dir, "n1.yaml"), fmt.Appendf(nil, `
node: {id: n1, data_dir: n1}
api: {listen: %q}
clusters:
  primary: {brokers: [%q], schema_registry: {url: %q}}
  backup: {brokers: [%q], schema_registry: {url: %q}}
links:
  - name: dr
    source: primary
    target: backup
    topics: {include: [adopted, differing]}
    schemas: {sync: true}
    verify: {every: 1s}
  - name: opposite
    source: backup
    target: primary
    topics: {include: [replies], rename: "backup.{topic}"}
  - name: staging
    purpose: staging
    source: primary
    target: backup
    topics: {include: [users]}
    start: -48h
    stop_at: -24h
    rules: [{topics: [users], format: json, strict: true, allow: [key as any, value as any, headers as any], mask: [{field: value.email, with: remove}]}]
`, kafkatest.Address(r.t), r.src.Brokers()[0], from.URL, r.dst.Brokers()[0], to.URL))
}

func (r *recording) commit(group, topic string, at int64) { r.commitOn(r.src, group, topic, at) }

func (r *recording) commitOn(c *kafkatest.Fake, group, topic string, at int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, at, -1)
	check(r.t, kadm.NewClient(c.Admin()).CommitAllOffsets(r.t.Context(), group, offsets))
}

// respondToProbe has the target respond to the probe of a refresh as Kafka does. Unlike kfake, Kafka rejects it for a compacted
// topic, and accepts it below the log start offset.
func (r *recording) respondToProbe(code int16) {
	r.dst.ControlKey(kmsg.DeleteRecords.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.dst.KeepControl()
		topics := req.(*kmsg.DeleteRecordsRequest).Topics
		if len(topics) != 1 || topics[0].Topic != users || topics[0].Partitions[0].Offset != 0 {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
		resp.Topics = []kmsg.DeleteRecordsResponseTopic{{Topic: users, Partitions: []kmsg.DeleteRecordsResponseTopicPartition{{ErrorCode: code}}}}
		return resp, nil, true
	})
}

// addForeignRecord writes target offset 15 of differing, between two copied records.
func (r *recording) addForeignRecord() {
	kafkatest.Eventually(r.t, time.Minute, func() (bool, string) {
		end := kafkatest.End(r.t, r.dst, differing, 0)
		return end == 15, fmt.Sprint(end, " records are copied")
	})
	kafkatest.Produce(r.t, r.dst, differing, 0, kafkatest.Records(1, 3))
	r.produce(differing, 0, kafkatest.NoTxn)
}

// awaitKeys waits until the standby link's state topic has a key with each prefix.
func (r *recording) awaitKeys(prefixes ...string) {
	r.t.Helper()
	for _, prefix := range prefixes {
		r.awaitValue(link, prefix, "")
	}
}

// awaitValue waits until a link's state topic has a record with a key prefix and a text in its value.
func (r *recording) awaitValue(link, prefix, text string) {
	r.t.Helper()
	kafkatest.Eventually(r.t, time.Minute, func() (bool, string) {
		return slices.ContainsFunc(readState(r.t, r.dst, link), func(s stateRecord) bool {
			return strings.HasPrefix(s.Key, prefix) && bytes.Contains(s.Value, []byte(text))
		}), fmt.Sprintf("no record %s* has %q", prefix, text)
	})
}

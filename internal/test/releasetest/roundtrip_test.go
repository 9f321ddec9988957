package releasetest

import (
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/config"
	"lockstep/failover"
	"lockstep/internal/feature/connect"
	"lockstep/internal/feature/repartition"
	"lockstep/internal/model"
	"lockstep/internal/slicelog"
	"lockstep/internal/test/kafkatest"
	"lockstep/offsetsync"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/drift"
	"lockstep/verify"
)

// ordersAndSinks selects what the round trip's link needs for its ACLs and its sink.
func ordersAndSinks(name string) config.Link {
	l := config.Link{Name: name, Topics: config.Topics{Include: []string{orders, connectTopic}},
		Groups: config.Groups{Sync: true, Include: []string{".*"}, Exclude: []string{"connect-.*"}, ConnectSinks: true}}
	l.ACLs.Sync = true
	return l
}

func testSinks(t *testing.T, dir string) {
	view, log := restoredView(t, link, loadJSON[stateRecord](t, filepath.Join(dir, beforeFile)))
	sinks := connect.NewSinks(view, log)
	follow(t, view)
	equal(t, "groups that are not known as sinks", connect.Undecided(sinks.Apply(ordersAndSinks(link)), []string{sinkGroup, "connect-other"}), []string{"connect-other"})
}

// Without its cursors, a lane is as after a crash: only the record of the epochs has the newest one.
func testLeaderEpochs(t *testing.T, dir string) {
	view, _ := restoredView(t, link, slices.DeleteFunc(loadJSON[stateRecord](t, filepath.Join(dir, beforeFile)), func(r stateRecord) bool {
		return strings.HasPrefix(r.Key, "lane/"+orders+"/0/cursor/")
	}))
	follow(t, view)
	state, _ := view.Lane(model.Lane{Link: link, Topic: orders})
	equal(t, "the source's leader epochs", state.SentEpochs(math.MaxInt64), []model.EpochStart{{Epoch: 0, Src: 0}, {Epoch: 1, Src: 5}})
}

func testRetiredLane(t *testing.T, dir string) {
	view, _ := restoredView(t, link, loadJSON[stateRecord](t, filepath.Join(dir, beforeFile)))
	follow(t, view)
	equal(t, "lanes", view.Lanes(), []model.Lane{{Link: link, Topic: connectTopic}, {Link: link, Topic: differing}, {Link: link, Topic: holed}, {Link: link, Topic: orders}})
	equal(t, "the next opening", view.First(offsetsync.Opening{Lane: model.Lane{Link: link, Topic: deleted}}).N, 3)
}

func testAdoptedHoles(t *testing.T, dir string) {
	view, _ := restoredView(t, link, loadJSON[stateRecord](t, filepath.Join(dir, beforeFile)))
	follow(t, view)
	state, _ := view.Lane(model.Lane{Link: link, Topic: holed})
	if holes := state.Holes(0); len(holes) != 1 || holes[0].From != 1000 || holes[0].To != 1003 || holes[0].Records != 3 {
		t.Fatalf("the holes are %+v, want the three records from offset 1000 on", holes)
	}
	equal(t, "groups", state.Map.AdoptedGroups(), offsetsync.AdoptedGroups{Rewound: map[string]int64{rewound: 950}, Kept: []string{kept}})
}

func testForeignRecords(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, beforeFile))
	view, log := restoredView(t, link, records)
	results := verify.NewResults(view, log)
	follow(t, view)
	found := results.Mismatches()
	if len(found) != 2 || !found[0].Foreign || found[0].Target != (verify.Range{From: 15, To: 16}) || !found[1].Hole {
		t.Fatalf("the mismatches are %+v, want another producer's record at target offset 15, and the hole", found)
	}
	keepsRecord(t, records, "verify/mismatch/"+differing, found[0])
}

func testRepartitioning(t *testing.T, dir string) {
	view, log := restoredView(t, staging, loadJSON[stateRecord](t, filepath.Join(dir, repartitionFile)))
	progress, slice := repartition.NewJournal(view, log), slicelog.New(view, log)
	follow(t, view)
	equal(t, "cursors", progress.Cursors(), map[model.Lane]int64{{Link: staging, Topic: customers}: 5})
	was, _ := progress.Identity(customers)
	equal(t, "the mirror", was.DstTopic, customers)
	for topic, from := range map[string]string{customers: periodFrom, users: usersFrom} {
		equal(t, "the period of "+topic, slice.Period(topic).From.UTC().Format(time.RFC3339), from)
	}
}

func testHandedOverConfigs(t *testing.T, dir string) {
	read := func(link, file string) configs.Record {
		records := loadJSON[stateRecord](t, filepath.Join(dir, file))
		view, log := restoredView(t, link, records)
		topics := configs.NewJournal(view, log)
		follow(t, view)
		mirror, _ := topics.Of(orders)
		keepsEveryField(t, file, newest(t, records, "topic/"+orders), mirror)
		return mirror
	}
	equal(t, "retention.ms was reverted", read(link, beforeFile).Written[configs.KeyRetention].Reverted, true)
	equal(t, "another client's config at the promotion", read(link, afterFile).Others["segment.bytes"], segmentBytes)
	equal(t, "the old source was in sync", read(reverseLink, reverseFile).Returned, true)
}

func testHandedOverACLs(t *testing.T, dir string) {
	src, dst := kafkatest.FakePair(t)
	part := func(link, file string) *acl.Part {
		view, log := restoredView(t, link, loadJSON[stateRecord](t, filepath.Join(dir, file)))
		journal := acl.NewJournal(view, log)
		follow(t, view)
		return acl.New(acl.Options{Source: dial(t, src), Target: dial(t, dst), Journal: journal})
	}
	_, err := part(reverseLink, reverseFile).Restore(t.Context(), dial(t, src), map[string]string{orders: orders})
	check(t, err)
	equal(t, "ACLs that the reverse link took over", allowed(t, src), []string{"orders READ", "orders WRITE"})

	// Another client had given READ to the target. A failback takes its absence for a revocation only if it knows that.
	allow(t, dst, orders, kadm.OpWrite)
	_, err = part(link, afterFile).HandOver(t.Context(), drift.Handover{Forth: ordersAndSinks(link), Back: ordersAndSinks(reverseLink),
		Topics: []drift.Topic{{Src: orders, Dst: orders}}}, acl.NewJournal(restoredView(t, "next", nil)))
	check(t, err)
	equal(t, "ACLs after a failback", allowed(t, src), []string{"orders WRITE"})
}

func testFailback(t *testing.T, dir string) {
	records := loadJSON[stateRecord](t, filepath.Join(dir, afterFile))
	view, log := restoredView(t, link, records)
	journal := failover.NewJournal(view, log)
	follow(t, view)
	equal(t, "runs", len(journal.Runs()), 2)
	for _, run := range journal.Runs() {
		keepsEveryField(t, "run "+run.ID, field(t, newest(t, records, "run/state/"+run.ID), "run"), run)
	}
}

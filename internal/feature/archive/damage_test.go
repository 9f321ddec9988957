package archive

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
	"lockstep/replicator/batch"
)

// The ways in which an object can be harmed, but for a wrong date.
var harms = []string{"missing", "empty", "changed", "unreadable", "other key", "other archive"}

// harm replaces a file, which may be a link that other copies of the archive share.
func (r *rig) harm(object, how string) {
	r.Helper()
	file := filepath.Join(r.cfg.URL, object)
	raw := r.content(file)
	r.must(os.Remove(file))
	number, _ := strconv.ParseInt(filepath.Base(object)[:12], 10, 64)
	var err error
	switch how {
	case "missing":
		return
	case "unreadable":
		r.must(os.Symlink(file, file))
		return
	case "empty":
		raw = nil
	case "changed":
		raw[len(raw)-1] ^= 1
	case "other key":
		text, _, _ := GenerateKey()
		key, _ := ParseKey([]byte(text))
		raw, _, err = encode(key, &commit{Head: Head{Number: number}})
	case "other archive":
		other := emptyState()
		other.Archive, other.Number = "other", number
		raw, _, err = encode(r.w.key, other)
	}
	r.must(errors.Join(err, os.WriteFile(file, raw, 0o600)))
}

// objects returns the names of the objects in some folders.
func (r *rig) objects(folders ...string) (names []string) {
	for _, folder := range folders {
		for _, file := range r.files(folder) {
			names = append(names, folder+"/"+filepath.Base(file))
		}
	}
	return names
}

// clone returns a rig with the same source, and a copy of the archive.
func (r *rig) clone(t *testing.T) *rig {
	t.Helper()
	c := *r
	c.T, c.cfg.URL = t, t.TempDir()
	for _, name := range r.objects("log", "pack", "state", "repair") {
		c.must(os.MkdirAll(filepath.Join(c.cfg.URL, filepath.Dir(name)), 0o700))
		c.must(os.Link(filepath.Join(r.cfg.URL, name), filepath.Join(c.cfg.URL, name)))
	}
	c.w = c.writer()
	return &c
}

func (r *rig) reader() *Archive {
	r.Helper()
	a, err := Open(r.Context(), r.cfg.URL, r.w.key)
	r.must(err)
	r.Cleanup(func() { r.must(a.Close()) })
	return a
}

func (r *rig) check(share Share) Report {
	r.Helper()
	report, err := r.reader().Check(r.Context(), share, func(int64, int64) {})
	r.must(err)
	return report
}

func (r *rig) repair(o RepairOptions) RepairResult {
	r.Helper()
	o.Progress = func(string, string, int64, int64) {}
	result, err := r.writer().Repair(r.Context(), o)
	r.must(err)
	return result
}

// recordID is a record of a partition.
type recordID struct {
	topic     string
	partition int
	offset    int64
}

// forced is what a restore with --force gets.
type forced struct {
	values   map[recordID]string
	needs    map[recordID][]string // the objects that hold each record
	reported bool                  // that something is missing
}

func (r *rig) force(a *Archive, at time.Time) forced {
	r.Helper()
	s, err := a.Salvage(r.Context(), at)
	r.must(err)
	topics := slices.Sorted(maps.Keys(s.Topics))
	reader, err := a.NewReader(r.Context(), s, topics)
	r.must(err)
	decoder, err := codecs()
	r.must(err)
	f := forced{make(map[recordID]string), make(map[recordID][]string), s.Loss() != nil || len(s.Problems()) > 0}
	for _, topic := range topics {
		for p, id := range s.Topics[topic].Runs {
			for next := s.Runs[id].Start; next < s.Runs[id].Next; {
				read := &Read{Run: id, Offset: next}
				if reader.Fetch(r.Context(), []*Read{read}, 1); Unusable(read.Err) && read.Intact > next {
					next, f.reported = read.Intact, true
					continue
				}
				r.must(read.Err)
				segment, pieces := reader.locate(r.Context(), []*Read{{Run: id, Offset: next}}, fetchReach)
				for _, b := range batch.Split(read.Chunks[0].Batches) {
					records, err := decoder.AppendRecords(nil, b, next)
					r.must(err)
					object := segment.blocks[pieces[0].block].object
					for _, record := range records {
						key := recordID{topic, p, record.Offset}
						f.values[key], f.needs[key] = fmt.Sprintf("%s=%.20s", record.Key, record.Value), []string{object, commitFolder + path.Base(object)[:12]}
					}
				}
				next = read.Chunks[0].To
			}
		}
	}
	return f
}

// source returns the committed records that the source has now.
func (r *rig) source(topics ...string) map[recordID]string {
	out := make(map[recordID]string)
	for _, topic := range topics {
		for p := range r.src.PartitionInfos(topic) {
			for _, record := range kafkatest.Read(r, r.src, topic, int32(p), true) {
				out[recordID{topic, p, record.Offset}] = fmt.Sprintf("%s=%.20s", record.Key, record.Value)
			}
		}
	}
	return out
}

func missingFrom(got, want map[recordID]string) (missing []recordID) {
	for id, value := range want {
		if got[id] != value {
			missing = append(missing, id)
		}
	}
	return missing
}

// liveHours fills an archive through expiry, compaction, retention and transactions. One commit is dated a year ahead, and its name
// is returned.
func (r *rig) liveHours(random *rand.Rand) (misdated string) {
	r.must(r.src.CreateTopic("orders", 2, nil))
	r.set("written once", "at the start")
	const steps = 70
	wrong := steps - 2 - random.Uint64N(20)
	for i := range uint64(steps) {
		r.set(fmt.Sprint("k", random.IntN(6)), []string{"", fmt.Sprint("v", i), fmt.Sprint("w", i)}[random.IntN(3)])
		r.produce("orders", random.Int32N(2), 1+random.IntN(9), i, kafkatest.ProduceOptions{Txn: kafkatest.Txn(random.IntN(3)), BatchRecords: 4})
		switch n := random.IntN(8); {
		case i == steps-5:
			r.must(r.src.CreateTopic("large", 1, nil))
			r.fillPack("large")
		case n == 0:
			r.must(r.src.DeleteRecords("orders", 0, max(kafkatest.End(r, r.src, "orders", 0)-random.Int64N(30), r.src.PartitionInfo("orders", 0).LogStartOffset)))
		case n < 3:
			r.src.Compact()
		}
		r.ahead += 14 * time.Minute
		if i != wrong {
			r.step()
			continue
		}
		r.ahead += year
		misdated = objectName(commitFolder, r.step().Number)
		r.ahead -= year
	}
	return misdated
}

const year = 365 * 24 * time.Hour

func TestProperty_DamageCostsOnlyWhatIsDamaged(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	testDamage(t, 24, 7)
}

func TestProperty_DamageWithMoreSeeds(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	testDamage(t, 48, 0, 1, 2, 3)
}

func testDamage(t *testing.T, trials int, seeds ...uint64) {
	t.Helper()
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			r, random := newExpiringRig(t), rand.New(rand.NewPCG(seed, 3))
			r.ahead, r.cfg.Encryption = -24*time.Hour, config.EncryptionAge
			r.w = r.writer()
			misdated := r.liveHours(random)
			intact, source := r.force(r.reader(), time.Time{}), r.source("orders", "users", "large")
			if report := r.check(Everything); r.w.state.Kept.After == 0 || intact.reported || report.Damaged > 0 || len(report.Misdated) != 1 || !strings.HasPrefix(report.Misdated[0], misdated+" is") {
				t.Fatalf("window %+v, check %+v, want only %s misdated", r.w.state.Kept, report, misdated)
			}
			for trial := range trials {
				harmed := r.chooseHarm(random, trial)
				t.Run(fmt.Sprint(trial), func(t *testing.T) {
					t.Log(harmed)
					r.clone(t).survive(harmed, intact, source, trial%3 == 0)
				})
			}
		})
	}
}

// chooseHarm returns how to harm one or two objects, of which it can be known that they are missing.
func (r *rig) chooseHarm(random *rand.Rand, trial int) map[string]string {
	harmed := make(map[string]string)
	for i := range 1 + random.IntN(2) {
		names := r.objects([]string{"log", "log", "log", "state", "pack"}[random.IntN(5)])
		if random.IntN(2) == 0 {
			names = names[max(len(names)-3, 0):]
		}
		name, how := names[random.IntN(len(names))], harms[(trial+i*random.IntN(len(harms)))%len(harms)]
		number, _ := strconv.ParseInt(path.Base(name)[:12], 10, 64)
		if how == "missing" && number >= r.w.state.Number-1 {
			how = "empty"
		}
		if !slices.ContainsFunc(slices.Collect(maps.Keys(harmed)), func(other string) bool { return path.Base(other)[:12] == path.Base(name)[:12] }) {
			harmed[name] = how
		}
	}
	return harmed
}

func (r *rig) survive(harmed map[string]string, intact forced, source map[recordID]string, writeFirst bool) {
	for name, how := range harmed {
		r.harm(name, how)
	}
	named := xslices.Map(r.check(Everything).Faults, func(fault string) string { return strings.Split(fault, ":")[0] })
	if slices.Sort(named); !slices.Equal(named, slices.Sorted(maps.Keys(harmed))) {
		r.Errorf("check names %v", named)
	}
	got := r.force(r.reader(), time.Time{})
	for _, id := range missingFrom(got.values, intact.values) {
		if depends := slices.ContainsFunc(intact.needs[id], func(object string) bool { return harmed[object] != "" }); !got.reported || !depends {
			r.Fatalf("%v, of %v, is missing; reported: %t", id, intact.needs[id], got.reported)
		}
	}
	if writeFirst {
		r.must(r.w.Once(r.Context()))
	}
	result := r.repair(RepairOptions{Share: Everything})
	got = r.force(r.reader(), time.Time{})
	if missing := missingFrom(got.values, source); got.reported || len(missing) > 0 || result.Repaired != len(harmed) {
		r.Fatalf("after %+v, %v are missing; reported: %t", result, missing, got.reported)
	}
	for id, value := range got.values {
		if intact.values[id] != value {
			r.Fatalf("after %+v, %v is new or changed", result, id)
		}
	}
	if report := r.check(Everything); report.Damaged > 0 || report.Repaired != len(harmed) || len(report.Lost) != len(result.Lost) {
		r.Errorf("after %+v, the check gives %+v", result, report)
	}
	r.must(r.w.Once(r.Context()))
}

// sixCommits returns an archive without expiry whose commits have ten records each, and their times.
func sixCommits(t *testing.T) (r *rig, times []time.Time) {
	t.Helper()
	r = newRig(t, kfake.SeedTopics(1, "orders"))
	for i := range uint64(6) {
		r.produce("orders", 0, 10, i)
		times = append(times, r.step().Time)
	}
	return r, times
}

func TestWriter_ContinuesAfterAnyUnusableCommit(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	intact, _ := sixCommits(t)
	for _, how := range harms {
		for _, objects := range [][]string{{"log/000000000002"}, {"log/000000000006"}, {"log/000000000002", "log/000000000005"}, {"log/000000000001", "state/000000000001"}} {
			r := intact.clone(t)
			for _, name := range objects {
				r.harm(name, how)
			}
			r.must(r.w.Once(t.Context()))
			// A document that is intact hides its changed block from the writer, which reads no records.
			got := r.force(r.reader(), time.Time{})
			if missing := missingFrom(got.values, r.source("orders")); got.reported != (how == "changed") || !got.reported && len(missing) > 0 {
				t.Errorf("%v %s: %v are missing; reported: %t", objects, how, missing, got.reported)
			}
		}
	}
}

func TestWriter_CommitThatComesBackRepeatsNoRecord(t *testing.T) {
	t.Parallel()
	r, times := sixCommits(t)
	name := filepath.Join(r.cfg.URL, "log/000000000006")
	raw := r.content(name)
	r.must(os.Remove(name))
	r.produce("orders", 0, 10, 7)
	if s := r.step(); s.Number != 7 {
		t.Fatalf("the running writer made commit %d, and must not use a name twice", s.Number)
	}
	r.must(os.WriteFile(name, raw, 0o600))
	r.want(r.step(), "orders", r.held("orders"))
	r.want(r.at(times[5]), "orders", [][]string{r.held("orders")[0][:60]})
	r.wantIntact()
}

func TestRepair_ServesEarlierTimesBesideARunningWriter(t *testing.T) {
	t.Parallel()
	r, times := sixCommits(t)
	r.harm("log/000000000002", "changed")
	r.harm("log/000000000004", "changed")
	r.must(r.src.DeleteRecords("orders", 0, 15))
	r.step()
	result := r.repair(RepairOptions{Share: Everything})
	if result.Patched != 15 || len(result.Lost) != 1 || !strings.HasPrefix(result.Lost[0], "orders/0: offsets 10 to 14, since the source has deleted") {
		t.Errorf("%+v", result)
	}
	if got := r.force(r.reader(), times[3]); len(got.values) != 35 || !got.reported {
		t.Errorf("an earlier time has %d records; reported: %t", len(got.values), got.reported)
	}
	if r.want(r.step(), "orders", r.held("orders")); r.w.standsBy() {
		t.Error("the writer stands by")
	}
	for _, name := range r.objects("repair") {
		r.harm(name, "changed")
	}
	r.repair(RepairOptions{Share: Everything})
	r.want(r.step(), "orders", r.held("orders"))
	r.wantIntact()
}

// A patch of the compacted range alone would leave the value that its tombstone deleted.
//
//lockstep:race
func TestRepair_RevivesNoKey(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.must(r.src.CreateTopic("users", 1, map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}))
	r.set("erased", "personal", "kept", "a")
	r.step()
	kafkatest.Produce(t, r.src, "users", 0, []*kgo.Record{{Key: []byte("erased"), Timestamp: time.Now().Add(-time.Hour)}})
	r.set("last", "b")
	r.step()
	r.src.Compact()
	r.src.Compact()
	r.harm("log/000000000002", "changed")
	if result := r.repair(RepairOptions{Share: Everything}); result.Copied != 1 || len(result.Lost) != 1 {
		t.Errorf("%+v", result)
	}
	r.want(r.at(time.Time{}), "users", [][]string{{"1 kept=a", "3 last=b"}})
}

//lockstep:race
func TestRepair_TakesNoRecordsOfARecreatedTopic(t *testing.T) {
	t.Parallel()
	for _, opts := range [][]kfake.Opt{nil, {kafkatest.WithoutTopicIDs()}} {
		r := newRig(t, append(opts, kfake.SeedTopics(1, "orders"))...)
		r.produce("orders", 0, 10, 1)
		r.step()
		r.must(errors.Join(r.src.DeleteTopic("orders"), r.src.CreateTopic("orders", 1, nil)))
		r.produce("orders", 0, 10, 2)
		r.harm("log/000000000001", "changed")
		if result := r.repair(RepairOptions{Share: Everything}); result.Patched != 0 || len(result.Lost) != 1 {
			t.Errorf("%+v", result)
		}
		r.want(r.at(time.Time{}), "orders", r.held("orders"))
	}
}

func TestCheck_SharesCoverEveryObjectOnce(t *testing.T) {
	t.Parallel()
	r, _ := sixCommits(t)
	for _, name := range r.objects("log") {
		r.harm(name, "changed")
	}
	var found []int
	for part := range uint32(3) {
		found = append(found, r.check(Share{First: part, Parts: 1, Of: 3}).Damaged)
	}
	if found[0]+found[1]+found[2] != 6 || slices.Max(found) == 6 || r.check(Share{}).Damaged > 0 {
		t.Errorf("the parts find %v", found)
	}
}

func TestReader_TellsExpiryFromDamage(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	s := r.hours(2)
	reader, err := r.w.archive.NewReader(t.Context(), s, []string{"users"})
	r.must(err)
	r.hours(20)
	read := &Read{Run: s.Topics["users"].Runs[0]}
	if reader.Fetch(t.Context(), []*Read{read}, 1); !errors.Is(read.Err, ErrExpired) {
		t.Error(read.Err)
	}
}

func TestWriter_TakesNoAbsentArchiveForANewOne(t *testing.T) {
	t.Parallel()
	r, data := newRig(t, kfake.SeedTopics(1, "orders")), t.TempDir()
	start := func() *Writer {
		w := r.writer()
		w.Remember(data)
		return w
	}
	r.must(start().Once(t.Context()))
	r.must(os.RemoveAll(r.cfg.URL))
	for _, mountPoint := range []bool{false, true} {
		if mountPoint {
			r.must(os.Mkdir(r.cfg.URL, 0o700))
		}
		for _, err := range []error{start().Validate(t.Context()), start().Once(t.Context())} {
			if !model.IsRefused(err) || !strings.Contains(err.Error(), "delete "+start().marker) || len(r.files("*")) > 0 {
				t.Errorf("%v, with %v", err, r.files("*"))
			}
		}
	}
	r.must(os.Remove(start().marker))
	r.must(start().Once(t.Context()))
}

func TestRepair_OutlastsTheLossOfItsOwnObjects(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"missing", "empty"} {
		r, _ := sixCommits(t)
		r.harm("log/000000000002", "changed")
		r.repair(RepairOptions{Share: Everything})
		r.harm(r.objects("repair")[0], how)
		if report := r.check(Share{}); report.Damaged != 1 || !strings.HasPrefix(report.Faults[0], "repair/000000000002") {
			t.Errorf("%s: %+v", how, report)
		}
		r.repair(RepairOptions{Share: Everything})
		r.want(r.at(time.Time{}), "orders", r.held("orders"))
		r.wantIntact()
	}
}

func TestRepair_PatchesEachSegment(t *testing.T) {
	t.Parallel()
	intact := newRig(t, kfake.SeedTopics(1, "orders"))
	for i := range uint64(6) {
		intact.produce("orders", 0, 10, i)
		if intact.step(); i == 3 {
			intact.must(intact.w.archive.storeState(t.Context(), intact.w.state))
		}
	}
	for _, objects := range [][]string{{"log/000000000001"}, {"log/000000000002", "state/000000000004"}, {"log/000000000002", "state/000000000004", "log/000000000005"}} {
		r := intact.clone(t)
		for _, name := range objects {
			r.harm(name, "other key")
		}
		r.repair(RepairOptions{})
		if got := r.force(r.reader(), time.Time{}); len(got.values) != 60 || got.reported {
			t.Errorf("%v: %d records; reported: %t", objects, len(got.values), got.reported)
		}
	}
}

// One patch holds two commits that were unreadable for a while. A period that ends between them must not take it.
func TestSkip_UsesNoPatchAcrossItsEnd(t *testing.T) {
	t.Parallel()
	r, times := sixCommits(t)
	saved := r.clone(t)
	names := []string{"log/000000000002", "log/000000000003"}
	for _, name := range names {
		r.harm(name, "missing")
	}
	r.repair(RepairOptions{})
	for _, name := range names {
		r.must(os.Link(filepath.Join(saved.cfg.URL, name), filepath.Join(r.cfg.URL, name)))
	}
	s := r.at(time.Time{})
	_, err := r.w.archive.Skip(t.Context(), s, []string{"orders"}, times[1], times[2])
	r.must(err)
	r.want(s, "orders", [][]string{slices.Delete(r.held("orders")[0], 20, 30)})
}

//lockstep:race
func TestCheck_TakesNoExpiryForDamageWhenItsCommitIsLost(t *testing.T) {
	t.Parallel()
	r := newExpiringRig(t)
	r.set("a", "1")
	r.hours(14)
	for was := r.w.state.Kept; r.w.state.Kept == was || r.w.state.lastState == r.w.state.Number; r.step() {
		was = r.w.state.Kept
		r.ahead += 20 * time.Minute
	}
	r.harm(objectName(commitFolder, r.w.state.Number), "empty")
	r.w = r.writer()
	for range 2 {
		if report := r.check(Everything); report.Damaged != 1 {
			t.Errorf("%q", report.Faults)
		}
		r.want(r.at(r.step().Kept.From), "users", [][]string{{"0 a=1"}})
	}
}

//lockstep:race
func TestRepair_HandsBackToTheRunningWriterAtOnce(t *testing.T) {
	t.Parallel()
	r, _ := sixCommits(t)
	r.harm("log/000000000003", "missing")
	r.repair(RepairOptions{})
	repaired := r.at(time.Time{}).Number
	if backlog, err := r.w.step(t.Context()); err != nil || !backlog || r.step().Number != repaired+1 {
		t.Errorf("%v; status %+v", err, r.w.Status())
	}
}

// The later commits vouch for each other, so the edited one is to blame.
func TestCheck_BlamesTheCommitThatWasEdited(t *testing.T) {
	t.Parallel()
	r, times := sixCommits(t)
	c, err := r.w.archive.commit(t.Context(), 3)
	r.must(err)
	file := filepath.Join(r.cfg.URL, c.object)
	c.Time = c.Time.Add(year)
	raw, _, err := encode(r.w.key, c)
	r.must(errors.Join(err, os.WriteFile(file, append(raw, r.content(file)[c.size:]...), 0o600)))
	if report := r.check(Everything); report.Damaged != 1 || !strings.HasPrefix(report.Faults[0], c.object) || len(report.Misdated) != 1 {
		t.Errorf("%+v", report)
	}
	got := r.force(r.reader(), times[4])
	if _, has := got.values[recordID{"orders", 0, 30}]; !has || len(got.values) != 40 || !got.reported {
		t.Errorf("%d records; reported: %t", len(got.values), got.reported)
	}
	r.repair(RepairOptions{})
	r.want(r.at(time.Time{}), "orders", r.held("orders"))
	r.wantIntact()
}

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

const offsetsWillDiffer = "offsets will differ in"

// failsBackEqual runs a failback, which must not warn of a shift.
func (r *round) failsBackEqual(link string) {
	r.t.Helper()
	if got := r.turns("failback", "run", link, "--quiet", "0.5"); strings.Contains(got.stdout+got.stderr, offsetsWillDiffer) {
		r.t.Errorf("the failback of %s says that offsets will differ", link)
	}
}

// The job has read 100 records of each partition that never reach the target. It counts each record once, on every cluster.
func TestReserve_JobAheadOfTheCopySkipsNothing(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{Proxied: true})
	y, job := newTally(t, src), fileJob(t)
	r := newPreservingRound(t, src, dst, y.topic)
	r.s.repeats = 20
	forth, back := r.s.link(), r.back().link()
	y.write(src, 100)
	r.s.start().sameOffsets(src, dst, y.topic)
	copied := logEnds(t, dst, y.topic)
	src.Proxy(1).Drop(true)
	y.write(src, 100)
	y.is(job(src, y), "source")
	src.Kill(t, 1)
	src.Proxy(1).Cut()
	src.Proxy(1).Drop(false)
	copied.unchanged(t, logEnds(t, dst, y.topic))

	r.s.command("failover", "plan", forth).show(t).says(t, "reserve")
	r.turns("failover", "run", forth)
	for p, end := range logEnds(t, dst, y.topic)[y.topic] {
		if reserve := end - copied[y.topic][p]; reserve < 1000 {
			t.Errorf("partition %d has a reserve of %d offsets, want at least 1,000", p, reserve)
		}
	}
	y.write(dst, 300)
	y.is(job(dst, y), "target")

	src.Restart(t, 1)
	kafkatest.AwaitLeaders(t, src, y.topic)
	r.failsBackEqual(forth)
	y.write(dst, 20)
	r.back().settled(dst, y.topic)
	r.back().awaitOffsets(y.topic, model.OffsetsEqual)
	r.turns("failover", "run", back, "--planned", "--quiet", "0.5")
	y.write(src, 30)
	y.is(job(src, y), "source again")

	r.failsBackEqual(back)
	y.write(src, 10)
	r.s.settled(src, y.topic)
	r.s.awaitOffsets(y.topic, model.OffsetsEqual)
	y.is(job(dst, y), "standby")
	r.s.stop()
}

// writeSteadily appends 200 records a second to each partition.
func (y *tally) writeSteadily(c *kafkatest.Cluster, seconds int) {
	y.t.Helper()
	ticker := time.NewTicker(250 * time.Millisecond)
	defer ticker.Stop()
	for range 4 * seconds {
		<-ticker.C
		y.write(c, 50)
	}
}

// Only Lockstep loses the source. Its producer and the job continue for 30 seconds.
func TestReserve_CoversASourceThatIsOnlyCutOff(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	_, dst := pair(t)
	src := kafkatest.Start(t, kafkatest.Options{Proxied: true})
	y, job := newTally(t, src), fileJob(t)
	r := newPreservingRound(t, src, dst, y.topic)
	r.s.repeats = 20
	y.write(src, 1)
	r.s.start().sameOffsets(src, dst, y.topic)
	y.writeSteadily(src, 5)
	src.Proxy(1).Drop(true)
	y.writeSteadily(src, 30)
	y.is(job(src, y), "source")

	r.turns("failover", "run", r.s.link()).says(t, "valid in 1 topic")
	y.write(dst, 7000)
	y.is(job(dst, y), "target")
	src.Proxy(1).Drop(false)
	r.s.stop()
}

// The job has read 100 records of each partition that the archive lacks.
func TestReserve_FollowsARestore(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	y, job := newTally(t, src), fileJob(t)
	y.write(src, 950)
	a := archiveAt(t, src, exactly(y.topic), t.TempDir(), nil)
	point := a.writeOnce()
	y.write(src, 100)
	y.is(job(src, y), "source")

	a.restore(dst, point, "--offsets", "preserve").show(t).want(t, 0).says(t, "2,000 markers in 2 partitions")
	y.write(dst, 300)
	y.is(job(dst, y), "target")
}

// One group is in a hole, and one has read everything but the transactions that never arrive.
func TestReserve_GroupsVerifyAndDrillStayExact(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	r := newHolesRound(t, src, dst, 1)
	inHole, atEnd := groupName(r.groups), groupName(r.groups)
	writeHoles(t, src, r.topic)
	commitAt(t, src, inHole, r.topic, 0, 4)
	commitAt(t, src, atEnd, r.topic, 0, kafkatest.End(t, src, r.topic, 0))
	r.s.start().sameOffsets(src, dst, r.topic)
	r.s.awaitSynced(inHole, groupPatience)
	r.s.awaitSynced(atEnd, groupPatience)
	r.s.kill()
	writeHoles(t, src, r.topic)

	r.turns("failover", "run", r.s.link(), "--reserve", "500")
	first := nextRecord(t, dst, r.topic, 0, writeTransaction(t, dst, r.topic, 3, kafkatest.Commit))
	r.groupResumesWith(dst, inHole, nextRecord(t, src, r.topic, 0, 4))
	r.groupResumesWith(dst, atEnd, first)
	r.s.compared(0)

	inReserve := groupName(r.groups)
	commitAt(t, dst, inReserve, r.topic, 0, first.Offset-100)
	r.failsBackEqual(r.s.link())
	writeHoles(t, dst, r.topic)
	r.s.start()
	r.back().keepsOffsets(dst, src, r.topic)
	r.groupResumesWith(src, inReserve, first)
	r.toolsAreExact(r.back(), dst, src)
	r.s.stop()
}

// The old source takes its tail after the failover has read its end. Whether the tail fits or not, the failback must predict it.
func TestReserve_TailBeyondItIsReported(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for tail, fits := range map[int]bool{50: true, 51: false, 200: false} {
		t.Run(fmt.Sprint(tail, " records"), func(t *testing.T) {
			src, dst := pair(t)
			r := newPreservingRound(t, src, dst, topicStartingAt(t, src, 10_000))
			r.s.start().copied(src, r.topic)
			r.turns("failover", "run", r.s.link(), "--reserve", "50")
			writeTransaction(t, src, r.topic, tail, kafkatest.NoTxn)
			writeTransaction(t, dst, r.topic, 20, kafkatest.NoTxn)
			if fits {
				r.failsBackEqual(r.s.link())
				r.back().keepsOffsets(dst, src, r.topic)
			} else {
				r.turns("failback", "run", r.s.link(), "--quiet", "0.5").says(t, offsetsWillDiffer+" 1 topic")
				r.back().showsShift(dst, src, r.topic, "failback")
			}
			r.s.stop()
		})
	}
}

// Another machine resumes the run, without the flag.
func TestReserve_KilledRunResumesToTheSameEnd(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const reserve, beforeTheStep = 3500, "failover_reserve:1"
	src, dst := pair(t)
	failOver := func(t *testing.T, point string) []int64 {
		r := newHolesRound(t, src, dst, 2)
		writeHoles(t, src, r.topic)
		r.s.start().copied(src, r.topic)
		r.s.stop()
		args := []string{"failover", "run", r.s.link(), "--reserve", fmt.Sprint(reserve), "--yes"}
		if point == "" {
			r.s.command(args...).show(t).want(t, 0)
		} else {
			r.s.command(append([]string{failsAt + point}, args...)...).want(t, -1)
			if point != beforeTheStep { // the step has chosen its end, which the source's growth must not move
				writeHoles(t, src, r.topic)
			}
			other := r.s.conf
			other.dataDir = filepath.Join(t.TempDir(), "other")
			lockstep(t, "failover", "resume", r.s.link(), "--yes", "--take-over", "-c", other.write(t)).want(t, 0)
		}
		return logEnds(t, dst, r.topic)[r.topic]
	}
	want := failOver(t, "")
	if slices.Min(want) < reserve {
		t.Fatalf("the mirror ends at %v, want at least %d", want, reserve)
	}
	for _, point := range []string{beforeTheStep, "after_markers:1", "after_markers:3", "failover_after_reserve:1"} {
		t.Run(point, func(t *testing.T) {
			if got := failOver(t, point); !slices.Equal(got, want) {
				t.Errorf("the mirror ends at %v, want %v", got, want)
			}
		})
	}
}

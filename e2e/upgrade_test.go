package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"lockstep/api"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/releasetest"
)

// Three nodes of the released version are replaced one by one while records are produced and a group commits offsets.
func TestUpgrade_NodeByNode(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r := startRollout(t, releasedProgram(t))
	for _, i := range r.rand.Perm(3) {
		r.replace(i, program(t), (*service).stop)
	}
	r.finish()
	atMostMarkers(t, r.dst, r.topics, 0)
}

// The released version can take over again, also from a node that was killed. When this test has to go, CHANGELOG.md must say
// that a downgrade is no longer possible.
func TestDowngrade_NodeByNode(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	old := releasedProgram(t)
	r := startRollout(t, program(t))
	order := r.rand.Perm(3)
	r.replace(order[0], old, (*service).stop)
	r.replace(order[1], old, (*service).stop)
	r.replace(order[2], old, (*service).kill)
	r.finish()
}

// releasedVersion is what the binary of any release reports here.
const releasedVersion = "released"

// releasedProgram returns the binary of the newest release.
func releasedProgram(t testing.TB) string {
	t.Helper()
	return programOf(t, releasetest.Commit, &whole.released)
}

// program050 returns the binary of 0.5.0, for tests of what it stored.
func program050(t testing.TB) string {
	t.Helper()
	return programOf(t, releasetest.Commit050, &whole.released050)
}

// programOf builds a release from git history, once per run.
func programOf(t testing.TB, commit string, built *once[string]) string {
	t.Helper()
	file, err := built.get(func() (string, error) {
		tree := whole.TempDir()
		if err := releasetest.Export(context.Background(), "..", commit, tree); err != nil {
			return "", err
		}
		file := filepath.Join(tree, "lockstep")
		return file, releasetest.Build(context.Background(), tree, releasedVersion, file)
	})
	if err != nil {
		t.Fatalf("build the lockstep of commit %s: %v", commit, err)
	}
	return file
}

// rollout is a trio under traffic whose nodes change their binary, and a group that consumes from the source meanwhile.
type rollout struct {
	*trio
	test  *testing.T
	group string
	leave func() // stops the consumer
}

func startRollout(t *testing.T, binary string) *rollout {
	t.Helper()
	r := &rollout{test: t, group: linkName()}
	r.trio = newTrio(t, keeping(r.group))
	for _, s := range r.nodes {
		s.binary = binary
	}
	r.startAll()
	r.leave = r.reads(t, r.group)
	r.awaitWork()
	return r
}

// replace ends a node and starts it again with another binary, on the same configuration and data directory.
func (r *rollout) replace(node int, binary string, end func(*service)) {
	r.test.Helper()
	r.watch.begin()
	end(r.nodes[node])
	r.nodes[node].binary = binary
	r.start(node)
	r.awaitWork()
	for lane, stall := range r.watch.longest() {
		if stall >= hungAfter {
			r.test.Errorf("lane %s stalled for %s while %s was replaced", lane, stall, nodeName(node))
		}
	}
}

// awaitWork waits until every node reports all three as alive with the right version, each copies lanes, and records and the
// group's offsets reach the target.
func (r *rollout) awaitWork() {
	r.test.Helper()
	for _, asked := range r.nodes {
		kafkatest.Eventually(r.test, startPatience, func() (bool, string) {
			c, err := asked.cluster()
			ok := err == nil
			for i, s := range r.nodes {
				m := memberOf(c, i)
				ok = ok && m.State == api.MemberAlive && (m.Version == releasedVersion) == (s.binary != program(r.test))
			}
			return ok, fmt.Sprintf("%+v, %v", c, err)
		})
	}
	r.awaitShared(0, 1, 2)
	r.watch.awaitMoving(r.test, copyPatience)
	r.awaitMoves(r.test, r.group, standing(r.test, r.dst, r.group))
}

// finish stops the consumer and the traffic, and compares all records and the group's offsets.
func (r *rollout) finish() {
	r.test.Helper()
	r.leave()
	r.watch.awaitMoving(r.test, copyPatience) // so that there is a record at each committed offset
	r.x.end()
	r.nodes[0].equal(r.src, r.dst, r.topics...)
	r.standAtTheSameRecords(r.test, r.group)
	r.end()
}

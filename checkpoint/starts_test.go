package checkpoint

import "testing"

// The cached log start of a target topic does not apply after the topic was recreated.
//
//lockstep:race
func TestSyncer_StartOfAnotherLog(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	lane := r.lanes[orders]
	lane.DstStart = -1
	r.lanes[orders] = lane
	r.sides.starts = map[Key]int64{orders: 500}
	r.sides.put("src", "billing", 100)
	r.pass()
	r.wants("billing", StateSynced, 500)

	lane.Opening++
	r.lanes[orders] = lane
	r.sides.starts = map[Key]int64{orders: 0}
	delete(r.sides.dst, "billing")
	r.pass()
	r.wants("billing", StateSynced, 90)
}

package failover

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"lockstep/internal/model"
)

//lockstep:race
func TestHold_StoresALargeLinkInRecordsThatKafkaAccepts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := &topic{}
		ctx, h := hold(t, l.machine(t), "one", false)
		defer h.Close(t.Context())
		run := aRun("one", nil)
		var names []string
		for i := range 2000 {
			name := fmt.Sprintf("%0249d", i)
			run.Plan.RPO, run.Unsealed = append(run.Plan.RPO, model.TopicRisk{Topic: name}), append(run.Unsealed, name+"/0")
			names = append(names, name+name+name)
		}
		run.StoredOffsets = &model.StoredOffsets{Doubts: []model.OffsetsDoubt{{Topics: names}}}
		if err := KeepAll(ctx, h, "names", names); err != nil {
			t.Fatal(err)
		}
		for _, run.State = range []model.RunState{model.RunRunning, model.RunDone} {
			if err := h.Save(ctx, run); err != nil {
				t.Fatal(err)
			}
		}
		other := l.machine(t)
		stored, _ := other.Run("one")
		kept, err := KeptOf[string](other, "one", "names")
		if !cmp.Equal(run, stored) || !cmp.Equal(names, kept) || err != nil {
			t.Errorf("read back %d topics, %d unsealed and %d names: %v", len(stored.Plan.RPO), len(stored.Unsealed), len(kept), err)
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		for _, e := range l.entries {
			if len(e.Value) > 1_000_000 {
				t.Errorf("%s has %d bytes", e.Key, len(e.Value))
			}
		}
	})
}

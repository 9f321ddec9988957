package orders

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"lockstep/internal/model"
	"lockstep/offsetsync"
	"lockstep/replicator/internal/logread"
)

var (
	planLaneID = model.Lane{Link: "dr", Topic: "orders", Partition: 1}
	planIdent  = model.Identity{DstTopic: "orders", Src: model.TopicID{1}, Dst: model.TopicID{2}}
)

// stopAt is a lane that copied source offsets 100 to 149 to target offsets 0 to 49, and stopped for a reason. The source
// holds offsets 20 to 199.
func stopAt(r model.Reason) Snapshot {
	m := offsetsync.NewMap(100, 0)
	if err := m.Append(model.Span{Src: 100, Dst: 0, N: 50}); err != nil {
		panic(err)
	}
	at := model.Cursor{Src: 150, Dst: 50, Count: 50, SrcEpoch: -1}
	return Snapshot{
		Lane: planLaneID, State: model.StateStopped, Reason: r, Cursor: at, Now: planIdent, dstID: planIdent.Dst, dstParts: 3,
		Found: true, Stored: offsetsync.LaneState{Map: m, Cursor: at, Clean: true,
			Opening: offsetsync.Opening{N: 1, Identity: planIdent, Origin: model.Cursor{Src: 100}}},
		Src: logread.Bounds{Start: 20, End: 200}, Dst: logread.Bounds{Start: 0, End: 50},
	}
}

// with returns a modified snapshot.
func (p Snapshot) with(change func(*Snapshot)) Snapshot {
	change(&p)
	return p
}

// planCase is the expected plan for a command and a snapshot.
type planCase struct {
	p       Snapshot
	o       model.Order
	does    string // a part of it
	refused string // a part of it; "" means not refused
	leaves  int64
	deletes int64
}

func checkPlans(t *testing.T, cases map[string]planCase) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := Plan(c.o, c.p)
			if (s.Refused != "") != (c.refused != "") || !strings.Contains(s.Refused, c.refused) {
				t.Errorf("refused: %q, want %q", s.Refused, c.refused)
			}
			if c.refused == "" && (s.Does == "" || !strings.Contains(s.Does, c.does) || s.Leaves != c.leaves || s.Deletes != c.deletes) {
				t.Errorf("does %q, leaves %d, deletes %d; want %q, %d, %d", s.Does, s.Leaves, s.Deletes, c.does, c.leaves, c.deletes)
			}
			if s.Subject != c.p.Lane.String() || s.Done || s.Error != "" {
				t.Errorf("step %+v", s)
			}
		})
	}
}

func TestPlan_Retry(t *testing.T) {
	t.Parallel()
	o := model.Order{Kind: model.OrderRetry}
	gone := func(p *Snapshot) { p.dstGone, p.Dst.Err = true, kerr.UnknownTopicOrPartition }
	checkPlans(t, map[string]planCase{
		"too large":               {p: stopAt(model.ReasonTooLarge), o: o, does: "source offset 150"},
		"corrupt":                 {p: stopAt(model.ReasonCorrupt), o: o, does: "source offset 150"},
		"gap":                     {p: stopAt(model.ReasonGap).with(func(p *Snapshot) { p.Src.Start = 180 }), o: o, does: "resumes at source offset 180", leaves: 30},
		"gap that is none":        {p: stopAt(model.ReasonGap), o: o, does: "source offset 150"},
		"gap, source unknown":     {p: stopAt(model.ReasonGap).with(func(p *Snapshot) { p.Src.Err = kerr.NotLeaderForPartition }), o: o, refused: "not known"},
		"source deleted":          {p: stopAt(model.ReasonSourceDeleted), o: o, refused: "source topic is gone"},
		"superseded":              {p: stopAt(model.ReasonSuperseded), o: o, refused: "another instance"},
		"source replaced":         {p: stopAt(model.ReasonSourceReplaced), o: o, refused: "links accept dr"},
		"target lost and gone":    {p: stopAt(model.ReasonTargetLost).with(gone), o: o, refused: "lanes rebuild dr:orders/1"},
		"target lost, few parts":  {p: stopAt(model.ReasonTargetLost).with(func(p *Snapshot) { p.dstParts = 1 }), o: o, refused: "lanes rebuild"},
		"target lost and back":    {p: stopAt(model.ReasonTargetLost), o: o, does: "checks again"},
		"copying":                 {p: stopAt("").with(func(p *Snapshot) { p.State = model.StateCopying }), o: o, refused: "not stopped"},
		"paused":                  {p: stopAt(model.ReasonTooLarge).with(func(p *Snapshot) { p.Held = "paused by me" }), o: o, refused: "paused by me"},
		"never copied, not empty": {p: stopAt(model.ReasonNotEmpty).with(func(p *Snapshot) { p.Found = false }), o: o, does: "checks again"},
	})
}

func TestPlan_Skip(t *testing.T) {
	t.Parallel()
	to := func(n int64) model.Order { return model.Order{Kind: model.OrderSkip, To: n} }
	lost := func(p *Snapshot) { p.Dst.End = 30 } // 20 copied records are gone
	checkPlans(t, map[string]planCase{
		"one record":                {p: stopAt(model.ReasonTooLarge), o: to(151), does: "skips source offset 150, and resumes at 151", leaves: 1},
		"up to the source's end":    {p: stopAt(model.ReasonCorrupt), o: to(200), does: "skips source offsets 150 to 199, and resumes at 200", leaves: 50},
		"behind the source's end":   {p: stopAt(model.ReasonCorrupt), o: to(201), refused: "ends at offset 200"},
		"before the source's start": {p: stopAt(model.ReasonCorrupt), o: to(19), refused: "starts at offset 20"},
		"where it stands":           {p: stopAt(model.ReasonCorrupt), o: to(150), refused: "lanes retry dr:orders/1"},
		"into what is copied":       {p: stopAt(model.ReasonCorrupt), o: to(149), refused: "below source offset 150, up to target offset 50"},
		"retrying": {p: stopAt(model.ReasonCorrupt).with(func(p *Snapshot) { p.State, p.Cursor.Src, p.Cursor.Dst = model.StateRetrying, 160, 60 }),
			o: to(161), leaves: 1},
		"retrying, further than stored": {p: stopAt(model.ReasonCorrupt).with(func(p *Snapshot) { p.State, p.Cursor.Src, p.Cursor.Dst = model.StateRetrying, 160, 60 }),
			o: to(155), refused: "twice"},
		"diverged, where it stands":       {p: stopAt(model.ReasonDiverged), o: to(150), does: "resumes at source offset 150, and skips nothing"},
		"target lost its end":             {p: stopAt(model.ReasonDiverged).with(lost), o: to(130), does: "after target offset 30"},
		"target lost its end, further on": {p: stopAt(model.ReasonDiverged).with(lost), o: to(155), leaves: 25},
		"target lost its end, too far":    {p: stopAt(model.ReasonDiverged).with(lost), o: to(129), refused: "may go back to source offset 130"},
		"source truncated": {p: stopAt(model.ReasonSourceTruncated).with(func(p *Snapshot) { p.Src.End = 140 }), o: to(140),
			does: "does not have any more", leaves: 10},
		"plan lost":       {p: stopAt(model.ReasonPlanLost), o: to(160), leaves: 10},
		"recreated":       {p: stopAt(model.ReasonRecreated), o: to(160), refused: "topics accept dr:orders"},
		"target lost":     {p: stopAt(model.ReasonTargetLost), o: to(160), refused: "lanes rebuild"},
		"source deleted":  {p: stopAt(model.ReasonSourceDeleted), o: to(160), refused: "gone"},
		"copying":         {p: stopAt("").with(func(p *Snapshot) { p.State = model.StateCopying }), o: to(160), refused: "not stopped"},
		"never copied":    {p: stopAt(model.ReasonInternal).with(func(p *Snapshot) { p.Found = false }), o: to(160), refused: "ever copied"},
		"stored at odds":  {p: stopAt(model.ReasonDiverged).with(func(p *Snapshot) { p.Stored.Fault = errors.New("7 of 8") }), o: to(160), refused: "7 of 8"},
		"target unknown":  {p: stopAt(model.ReasonCorrupt).with(func(p *Snapshot) { p.Dst.Err = kerr.NotLeaderForPartition }), o: to(160), refused: "target's log"},
		"source unknown":  {p: stopAt(model.ReasonCorrupt).with(func(p *Snapshot) { p.Src.Err = kerr.NotLeaderForPartition }), o: to(160), refused: "source's log"},
		"link is paused":  {p: stopAt(model.ReasonCorrupt).with(func(p *Snapshot) { p.Held = "paused" }), o: to(160), refused: "resume"},
		"source replaced": {p: stopAt(model.ReasonSourceReplaced), o: to(160), refused: "links accept"},
	})
}

func TestPlan_Rebuild(t *testing.T) {
	t.Parallel()
	o := model.Order{Kind: model.OrderRebuild}
	gone := func(p *Snapshot) {
		p.dstGone, p.Dst, p.dstID = true, logread.Bounds{Err: kerr.UnknownTopicOrPartition}, model.TopicID{}
	}
	other := func(p *Snapshot) { p.dstID = model.TopicID{9} }
	checkPlans(t, map[string]planCase{
		"diverged":               {p: stopAt(model.ReasonDiverged), o: o, does: "deletes target offsets 0 to 49, and copies again from source offset 20", deletes: 50},
		"source's start is lost": {p: stopAt(model.ReasonPlanLost).with(func(p *Snapshot) { p.Src.Start = 120 }), o: o, leaves: 20, deletes: 50},
		"… and the target's start too": {p: stopAt(model.ReasonPlanLost).with(func(p *Snapshot) { p.Src.Start, p.Dst.Start = 120, 15 }), o: o,
			leaves: 5, deletes: 35},
		"target gone":           {p: stopAt(model.ReasonTargetLost).with(gone), o: o, does: "recreates the target topic"},
		"target gone, and more": {p: stopAt(model.ReasonTargetLost).with(gone).with(func(p *Snapshot) { p.Src.Start = 120 }), o: o, does: "recreates the target topic", leaves: 20},
		"target made by others": {p: stopAt(model.ReasonTargetLost).with(other), o: o, does: "deletes target offsets 0 to 49", deletes: 50},
		"… and empty":           {p: stopAt(model.ReasonTargetLost).with(other).with(func(p *Snapshot) { p.Dst.End = 0 }), o: o, does: "into the empty"},
		"… and smaller":         {p: stopAt(model.ReasonTargetLost).with(other).with(func(p *Snapshot) { p.dstParts, p.Dst.Err = 1, errNoPartition }), o: o, does: "adds partitions"},
		"compacted only":        {p: stopAt(model.ReasonDiverged).with(func(p *Snapshot) { p.deleteErr = fmt.Errorf("x: %w", kerr.PolicyViolation) }), o: o, refused: "delete it on the target"},
		"not allowed":           {p: stopAt(model.ReasonDiverged).with(func(p *Snapshot) { p.deleteErr = kerr.TopicAuthorizationFailed }), o: o, refused: "cannot be deleted"},
		"compacted only, empty": {p: stopAt(model.ReasonPlanLost).with(func(p *Snapshot) { p.Dst.Start = 50 }), o: o, does: "copies again"},
		"recreated":             {p: stopAt(model.ReasonRecreated), o: o, refused: "topics accept"},
		"not empty":             {p: stopAt(model.ReasonNotEmpty), o: o, refused: "topics adopt"},
		"other link":            {p: stopAt(model.ReasonOtherLink), o: o, refused: "topics.exclude"},
		"source deleted":        {p: stopAt(model.ReasonSourceDeleted), o: o, refused: "keeps its copy"},
		"copying":               {p: stopAt("").with(func(p *Snapshot) { p.State = model.StateCopying }), o: o, refused: "not stopped"},
		"copying, mirror gone":  {p: stopAt("").with(func(p *Snapshot) { p.State, p.dstGone = model.StateCopying, true }), o: o, refused: "once it shows target_lost"},
		"source unknown":        {p: stopAt(model.ReasonDiverged).with(func(p *Snapshot) { p.Src.Err = kerr.NotLeaderForPartition }), o: o, refused: "not known"},
		"copying, and the mirror deleted what the source has": {p: stopAt("").with(func(p *Snapshot) { p.State, p.Dst.Start = model.StateCopying, 15 }), o: o,
			does: "copies again from source offset 20", deletes: 35},
		"copying, and both deleted the same": {p: stopAt("").with(func(p *Snapshot) { p.State, p.Src.Start, p.Dst.Start = model.StateCopying, 115, 15 }), o: o,
			refused: "not stopped"},
	})
}

func TestPlan_AcceptAndAdopt(t *testing.T) {
	t.Parallel()
	accept, adopt := model.Order{Kind: model.OrderAccept}, model.Order{Kind: model.OrderAdopt}
	fresh := func(p *Snapshot) { p.Found, p.From = false, 20 }
	checkPlans(t, map[string]planCase{
		"recreated":            {p: stopAt(model.ReasonRecreated), o: accept, does: "after offset 150 is unknown"},
		"recreated, smaller":   {p: stopAt(model.ReasonRecreated).with(func(p *Snapshot) { p.Src.Err = errNoPartition }), o: accept, does: "no such partition"},
		"target recreated too": {p: stopAt(model.ReasonRecreated).with(func(p *Snapshot) { p.dstID = model.TopicID{9} }), o: accept, refused: "lanes rebuild"},
		"not recreated":        {p: stopAt(model.ReasonTooLarge), o: accept, refused: "not stopped as recreated"},
		"not empty":            {p: stopAt(model.ReasonNotEmpty).with(fresh), o: adopt, does: "copies from source offset 20, after target offset 50"},
		"from the start":       {p: stopAt(model.ReasonNotEmpty).with(fresh), o: adopt, does: "20 to 199 that the target holds already will be there twice"},
		"from the end":         {p: stopAt(model.ReasonNotEmpty).with(fresh).with(func(p *Snapshot) { p.From = 200 }), o: adopt, does: "20 to 199 are not copied", leaves: 180},
		"another link's":       {p: stopAt(model.ReasonOtherLink).with(fresh), o: adopt, refused: "another link"},
		"not stopped for that": {p: stopAt(model.ReasonDiverged), o: adopt, refused: "not_empty"},
		"copied before":        {p: stopAt(model.ReasonNotEmpty), o: adopt, refused: "copied before"},
	})
}

func TestPlan_Pause(t *testing.T) {
	t.Parallel()
	held := &model.Pause{By: "anna", Reason: "maintenance"}
	pause, resume := model.Order{Kind: model.OrderPause}, model.Order{Kind: model.OrderResume}
	for name, c := range map[string]struct {
		o       model.Order
		held    *model.Pause
		lanes   int
		refused bool
		does    string
	}{
		"pause":                     {o: pause, lanes: 3, does: "stops 3 lanes"},
		"pause twice":               {o: pause, held: held, does: "paused already"},
		"pause what comes in":       {o: pause, held: held, lanes: 1, does: "stops 1 lane "},
		"resume below a pause":      {o: resume, held: held, does: "lifts the pause"},
		"resume":                    {o: resume, held: held, lanes: 3, does: "restarts 3 lanes"},
		"resume what is not paused": {o: resume, refused: true},
		"finish a resume":           {o: resume, lanes: 1, does: "restarts 1 lane,"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := PlanPause(c.o, "dr", c.held, c.lanes)
			if (s.Refused != "") != c.refused || !strings.Contains(s.Does, c.does) || c.held != nil && !strings.Contains(s.State, "anna: maintenance") {
				t.Errorf("step %+v", s)
			}
		})
	}
}

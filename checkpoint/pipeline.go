package checkpoint

import (
	"maps"
	"slices"
	"time"

	"lockstep/internal/model"
)

// A pipeline is a group that consumes records and produces its output to Kafka. Its committed offsets imply that the output is
// on the source, so they may be committed on the target only once the output is copied. The output topics are unknown, so the
// offsets wait until all selected partitions are copied up to the high watermarks read after them. DESIGN.md has the argument.

// pipelineFilter is implemented by a Filter that knows groups.pipelines.
type pipelineFilter interface {
	Pipeline(group string) bool
}

// isPipeline reports whether a group's offsets are held until its output is copied.
func isPipeline(f Filter, name string, g Group) bool {
	named, ok := f.(pipelineFilter)
	return g.Supported() && (g.Streams || ok && named.Pipeline(name))
}

// pipeline holds the offsets of one pipeline group.
type pipeline struct {
	// latest are the newest stable offsets. The map is shared with observations and never changed.
	latest map[Key]Committed
	// safe are the newest offsets whose output is on the target. A partition may have none yet.
	safe map[Key]Committed
	// released says that release has marked offsets of the group as safe since this process started to sync. Until then, safe
	// comes from the bases, and held rows show as pending.
	released bool
}

// observation is the offsets of all pipelines, and the high watermarks that were read after them.
type observation struct {
	at      time.Time
	offsets map[string]map[Key]Committed
	marks   watermarks
}

// maxObservations bounds the observations that wait. Each takes eight bytes per selected partition, besides changed offsets.
const maxObservations = 32

// pipelines tracks a link's pipelines. A pass calls update, addObservation, release and hold, in that order.
type pipelines struct {
	groups  map[string]*pipeline
	waiting []observation // oldest first
	waits   string        // for operators: the partitions that the oldest observation waits for; "" if none waits
}

// update records the source's current offsets. Groups that could not be read are not changed.
func (ps *pipelines) update(source Picture, f Filter, bases map[string]map[Key]Base) {
	for name := range ps.groups {
		g, onSource := source.Groups[name]
		deleted := !onSource && source.Failed[name] == nil && source.Partial == nil
		if deleted || onSource && !isPipeline(f, name, g) {
			delete(ps.groups, name)
			for _, o := range ps.waiting {
				delete(o.offsets, name)
			}
		}
	}
	for name, g := range source.Groups {
		if isPipeline(f, name, g) {
			ps.updateGroup(name, g, bases[name])
		}
	}
}

// updateGroup records a pipeline's latest offsets. Where the safe offset is missing or above the latest, it becomes the lower of
// the latest and the base's, since bases hold only safe offsets. Without a base the partition then has none.
func (ps *pipelines) updateGroup(name string, g Group, bases map[Key]Base) {
	p := ps.groups[name]
	if p == nil {
		p = &pipeline{safe: make(map[Key]Committed)}
		if ps.groups == nil {
			ps.groups = make(map[string]*pipeline)
		}
		ps.groups[name] = p
	}
	before := p.latest
	p.latest = stableOffsets(g, before)
	for k, was := range before {
		if now, ok := p.latest[k]; !ok || now.Offset < was.Offset {
			ps.dropFromWaiting(name, k)
		}
	}
	for k, now := range p.latest {
		safe, ok := p.safe[k]
		switch b, stored := bases[k]; {
		case ok && safe.Offset == now.Offset:
			p.safe[k] = now
		case ok && safe.Offset < now.Offset, !stored, b.Source < 0:
			if safe.Offset > now.Offset {
				delete(p.safe, k)
			}
		case b.Source >= now.Offset: // the stored offset is safe, and so is any up to it
			p.safe[k] = now
		default:
			p.safe[k] = Committed{Offset: b.Source, LeaderEpoch: -1}
		}
	}
	maps.DeleteFunc(p.safe, func(k Key, _ Committed) bool { _, ok := p.latest[k]; return !ok })
}

// stableOffsets returns a group's offsets, with the previous ones where a transaction is about to change them.
func stableOffsets(g Group, previous map[Key]Committed) map[Key]Committed {
	if len(g.Unstable) == 0 {
		return g.Offsets
	}
	out := make(map[Key]Committed, len(previous))
	maps.Copy(out, g.Offsets)
	for k := range g.Unstable {
		if c, ok := previous[k]; ok {
			out[k] = c
		}
	}
	return out
}

// dropFromWaiting removes a rewound or deleted offset from the waiting observations: the group will write its output again.
func (ps *pipelines) dropFromWaiting(name string, k Key) {
	for _, o := range ps.waiting {
		if _, ok := o.offsets[name][k]; ok {
			o.offsets[name] = maps.Clone(o.offsets[name])
			delete(o.offsets[name], k)
		}
	}
}

// holding reports whether any offset in a copied topic is held.
func (ps *pipelines) holding(lanes map[Key]Lane) bool {
	for _, p := range ps.groups {
		for k := range p.latest {
			if l, copied := lanes[k]; copied && l.Held != model.ReasonFailedOver && p.holds(k) {
				return true
			}
		}
	}
	return false
}

func (p *pipeline) holds(k Key) bool {
	safe, ok := p.safe[k]
	now, seen := p.latest[k]
	return seen && (!ok || safe.Offset != now.Offset)
}

// addObservation queues the latest offsets, with high watermarks that were read after them.
func (ps *pipelines) addObservation(at time.Time, marks watermarks) {
	o := observation{at: at, offsets: make(map[string]map[Key]Committed, len(ps.groups)), marks: marks}
	for name, p := range ps.groups {
		o.offsets[name] = p.latest
	}
	for _, older := range ps.waiting {
		older.marks.complete(marks)
	}
	ps.waiting = append(ps.waiting, o)
	if len(ps.waiting) <= maxObservations {
		return
	}
	// Drop the observation whose neighbours are closest in time. The oldest stays, or under steady lag none would be released. So
	// does the newest: older ones may wait for a deleted topic.
	gap := func(i int) time.Duration { return ps.waiting[i+1].at.Sub(ps.waiting[i-1].at) }
	closest := len(ps.waiting) - 2
	for i := closest - 1; i > 0; i-- {
		if gap(i) < gap(closest) {
			closest = i
		}
	}
	ps.waiting = slices.Delete(ps.waiting, closest, closest+1)
}

// release finds the newest observation whose high watermarks the lanes have passed, and marks its offsets as safe.
func (ps *pipelines) release(lanes map[Key]Lane) {
	for i, o := range slices.Backward(ps.waiting) {
		if !o.marks.copied(lanes) {
			continue
		}
		for name, offsets := range o.offsets {
			maps.Copy(ps.groups[name].safe, offsets)
			ps.groups[name].released = true
		}
		ps.waiting = slices.Delete(ps.waiting, 0, i+1)
		break
	}
	ps.waits = ""
	if !ps.holding(lanes) {
		ps.waiting = nil
	}
	if len(ps.waiting) > 0 {
		ps.waits = ps.waiting[0].marks.missing(lanes)
	}
}

// hold replaces the pipelines' offsets in Plan's input by their safe ones, and withholds those that have none.
func (ps *pipelines) hold(r *resumption) {
	for name, p := range ps.groups {
		if _, ok := r.source.Groups[name]; !ok {
			continue
		}
		for k, now := range p.latest {
			if l, copied := r.lanes[k]; !copied || l.Held == model.ReasonFailedOver {
				continue
			}
			safe, ok := p.safe[k]
			switch {
			case !ok:
				e := r.postpone(name, k, now, &HeldError{ps.waits})
				e.waits = ps.waits
			case safe.Offset != now.Offset:
				e := r.replace(name, k, now, safe)
				e.waits = ps.waits
				if !p.released {
					e.pending = &HeldError{ps.waits}
				}
			case r.source.Groups[name].Unstable[k] != nil:
				r.replace(name, k, now, safe)
			}
		}
	}
}

// HeldError says that a pipeline has no offset in a partition yet whose output is known to be on the target.
type HeldError struct{ Waits string }

func (e *HeldError) Error() string {
	return "held until the group's output is copied; it waits for " + e.Waits
}

package archive

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"lockstep/internal/base/parallel"
	"lockstep/replicator/batch"
)

// Report is what Check found.
type Report struct {
	Commits     int64     `json:"commits"`               // that have not expired
	CommittedAt time.Time `json:"committed_at,omitzero"` // of the newest commit that could be read
	Packs       int       `json:"packs"`
	Bytes       int64     `json:"bytes"`
	ReadData    bool      `json:"read_data"`
	// UnusedPacks were left by a writer that crashed or lost a commit. They do no harm.
	UnusedPacks int `json:"unused_packs"`
	// Damaged counts the objects with a fault that is not repaired. Faults has the first of them.
	Damaged int      `json:"damaged"`
	Faults  []string `json:"faults"`

	Repaired int      `json:"repaired"` // objects whose faults a repair has dealt with
	Lost     []string `json:"lost"`     // what earlier times lack even so
	Misdated []string `json:"misdated"`
	// OtherKey counts the oldest commits, which were not checked because they were written for other keys.
	OtherKey      int64 `json:"other_key"`
	NeedsOtherKey bool  `json:"needs_other_key"` // the newest commit needs some of them

	faults []*objectError // all those of the damaged objects
	bad    map[part]bool  // those of the repaired ones too
}

const faultsListed = 100

// Share selects the objects whose blocks a check reads: those of Parts of every Of, from part First on. The zero value selects none.
type Share struct{ First, Parts, Of uint32 }

// Everything is the share that has all objects.
var Everything = Share{Parts: 1, Of: 1}

func (s Share) has(object string) bool {
	return s.Of > 0 && (binary.BigEndian.Uint32(hashOf([]byte(object)))%s.Of+s.Of-s.First)%s.Of < s.Parts
}

type checker struct {
	*Archive
	Report
	share   Share
	sizes   map[string]int64 // of the listed objects
	patches []string
	loading chan struct{} // holds an element for each block that is being read

	used     map[string]bool // the packs that a commit names
	lost     map[int64]bool  // the commits that could not be read
	repaired map[part]repaired
	times    []dated
	newest   int64

	previous  string // the hash of the last commit, "" if that is damaged
	lastState int64
}

// checked is a commit or a patch, with the faults of its objects.
type checked struct {
	c      *commit // nil if it is unusable
	number int64
	errs   []error
}

// Check follows the hashes of all commits, compares the states and the sizes of packs with them, and reads a byte of each pack. In a
// share of the objects it also reads every block and batch. Its error means that the check could not be made.
func (a *Archive) Check(ctx context.Context, share Share, progress func(done, commits int64)) (Report, error) {
	k := &checker{Archive: &Archive{bucket: a.bucket, key: a.key}, share: share, loading: make(chan struct{}, blocksAtOnce),
		Report: Report{ReadData: share.Of > 0, Faults: []string{}, Lost: []string{}, Misdated: []string{}, bad: make(map[part]bool)},
		sizes:  make(map[string]int64), used: make(map[string]bool), lost: make(map[int64]bool), repaired: make(map[part]repaired)}
	if err := k.list(ctx); err != nil {
		return Report{}, err
	}
	after, err := k.checkOldest(ctx)
	if err != nil {
		return Report{}, err
	}
	for result, err := range inOrder(ctx, after, k.newest, k.checkNumber) {
		if err := cmp.Or(err, k.follow(ctx, result)); err != nil {
			return Report{}, err
		}
		progress(result.number-after, k.newest-after)
	}
	for _, name := range patchesOf(k.patches, after, math.MaxInt64) {
		number, _ := numberOf(patchFolder, name)
		result := k.checkObject(ctx, name, number)
		for _, named := range cmp.Or(result.c, &commit{}).Patches {
			if _, listed := k.sizes[named]; !listed {
				result.errs = append(result.errs, inObject(named, errMissing))
			}
		}
		if err := k.note(result); err != nil {
			return Report{}, err
		}
	}
	for name := range k.sizes {
		if n, ok := numberOf(packFolder, name); ok && n <= k.newest && (k.OtherKey == 0 || n > after) && !k.used[name] && !k.lost[n] {
			k.UnusedPacks++
		}
	}
	k.Misdated = append(k.Misdated, misdated(k.times, time.Now())...)
	err = k.listFaults(ctx)
	return k.Report, err
}

// checkOldest returns the number after which commits are checked, and checks the state with which they begin.
func (k *checker) checkOldest(ctx context.Context) (after int64, _ error) {
	t, err := k.timeline(ctx)
	if err != nil && !errors.Is(err, ErrEmpty) || t.after != nil { // an empty one has only packs left
		return 0, cmp.Or(t.after, err)
	}
	after = t.head.Kept.After
	k.Commits, k.lastState = max(k.newest-after, 0), after
	if t.closed > 0 {
		s, err := k.stateAt(ctx, t, t.states(), time.Time{})
		if err != nil {
			return 0, err
		}
		if t.keysChanged(s) {
			k.OtherKey, k.NeedsOtherKey, k.lastState = t.closed-after, t.wholeFrom(s).IsZero(), t.closed
			return t.closed, nil
		}
	}
	s, err := k.storedState(ctx, after)
	if err == nil {
		k.previous = s.Hash
	}
	return after, k.note(&checked{errs: []error{err}})
}

// listFaults leaves out the objects that have expired during the check, and sets apart those that are repaired.
func (k *checker) listFaults(ctx context.Context) error {
	w, err := k.currentWindow(ctx)
	damaged, repaired := make(map[string]bool), make(map[string]bool)
	k.faults = slices.DeleteFunc(k.faults, func(fault *objectError) bool {
		done, isRepaired := k.repaired[fault.part]
		if isRepaired && !w.expired(fault.Object) {
			repaired[fault.Object] = true
			k.Lost = append(k.Lost, done.Lost...)
		}
		return isRepaired || w.expired(fault.Object)
	})
	for _, fault := range k.faults {
		if !damaged[fault.Object] && len(k.Faults) < faultsListed {
			k.Faults = append(k.Faults, fault.Error())
		}
		damaged[fault.Object] = true
		delete(repaired, fault.Object)
	}
	k.Damaged, k.Repaired = len(damaged), len(repaired)
	return err
}

// list finds the objects. Packs are listed last, so that those of all listed commits are there while a writer runs.
func (k *checker) list(ctx context.Context) error {
	var lastPack int64
	for _, folder := range []string{stateFolder, commitFolder, patchFolder, packFolder} {
		for o, err := range k.bucket.List(ctx, folder, "") {
			if err != nil {
				return err
			}
			n, ok := numberOf(folder, o.Key)
			if !ok {
				continue
			}
			k.sizes[o.Key], k.Bytes = o.Size, k.Bytes+o.Size
			switch folder {
			case packFolder:
				k.Packs, lastPack = k.Packs+1, n
			case patchFolder:
				k.patches = append(k.patches, o.Key)
			default:
				k.newest = max(k.newest, n)
			}
		}
	}
	if lastPack-1 > k.newest { // a pack is written only after the commit before its own
		_, err := k.commit(ctx, lastPack-1)
		return k.note(&checked{errs: []error{err}})
	}
	if k.newest == 0 {
		return fmt.Errorf("%w at %s", ErrEmpty, k.bucket)
	}
	return nil
}

// note records the faults of objects and what a document names, and returns the first other error.
func (k *checker) note(result *checked) error {
	for _, err := range result.errs {
		if fault, ok := errors.AsType[*objectError](err); ok && Unusable(err) {
			k.faults, k.bad[fault.part] = append(k.faults, fault), true
		} else if err != nil {
			return err
		}
	}
	if result.c == nil {
		return nil
	}
	for _, b := range result.c.Blocks {
		if b.Pack != "" {
			k.used[packName(result.number, b.Pack)] = true
		}
	}
	for _, r := range result.c.Repaired {
		k.repaired[r.part] = r
	}
	return nil
}

// follow checks what depends on the commit before.
func (k *checker) follow(ctx context.Context, result *checked) error {
	c := result.c
	if c == nil {
		k.previous, k.lost[result.number] = "", true
		return k.note(result)
	}
	result.errs = append(result.errs, c.follows(cmp.Or(k.previous, c.Previous)))
	k.previous, k.CommittedAt, k.times = c.hash, c.Time, append(k.times, dated{c.Number, c.Time.UnixMilli()})
	if _, listed := k.sizes[objectName(stateFolder, c.LastState)]; c.LastState > k.lastState && !listed {
		k.lastState = c.LastState
		_, err := k.storedState(ctx, c.LastState) // it may be newer than the listing
		result.errs = append(result.errs, err)
	}
	return k.note(result)
}

// checkNumber checks a commit, its packs, and the state that was stored after it. Calls run side by side.
func (k *checker) checkNumber(ctx context.Context, number int64) (*checked, error) {
	result, name := k.checkObject(ctx, objectName(commitFolder, number), number), objectName(stateFolder, number)
	if _, listed := k.sizes[name]; listed {
		k.loading <- struct{}{}
		s, err := k.storedState(ctx, number)
		<-k.loading
		if err == nil && result.c != nil && s.Hash != result.c.hash {
			err = inObject(name, fmt.Errorf("%w: it is not the state after its commit", ErrDamaged))
		}
		result.errs = append(result.errs, err)
	}
	return result, ctx.Err()
}

// checkObject checks a commit or a patch, and its packs. It reads the blocks of an object with a fault, to tell which are lost.
func (k *checker) checkObject(ctx context.Context, name string, number int64) *checked {
	c, err := k.commitIn(ctx, name, number)
	if err != nil {
		return &checked{number: number, errs: []error{err}}
	}
	result, locations, sizes := &checked{c: c, number: number}, c.locations(), map[string]int64{name: c.size}
	for _, l := range locations {
		sizes[l.object] = max(sizes[l.object], l.At+l.Size)
	}
	read := make(map[string]bool)
	for _, object := range slices.Sorted(maps.Keys(sizes)) {
		var err error
		if size, ok := k.sizes[object]; !ok {
			err = inObject(object, errMissing)
		} else if size != sizes[object] {
			err = inObject(object, fmt.Errorf("%w: it has %d bytes, and was written with %d", ErrDamaged, size, sizes[object]))
		} else if object != name && !k.share.has(object) {
			_, err = k.read(ctx, object, 0, 1)
		}
		result.errs, read[object] = append(result.errs, err), err != nil || k.share.has(object)
	}
	errs, extents := make([]error, len(locations)), make([][]extent, len(locations))
	for _, e := range c.Extents {
		if e.Size > 0 {
			extents[e.Block] = append(extents[e.Block], e)
		}
	}
	parallel.For(len(locations), blocksAtOnce, func(i int) {
		if l := locations[i]; read[l.object] {
			errs[i] = k.checkBlock(ctx, l, extents[i])
		}
	})
	result.errs = append(result.errs, errs...)
	return result
}

func (k *checker) checkBlock(ctx context.Context, l location, extents []extent) error {
	size := int64(0)
	for _, e := range extents {
		size += int64(e.Size)
	}
	if size > firstRead {
		k.loading <- struct{}{}
		defer func() { <-k.loading }()
	}
	data, err := k.block(ctx, l)
	if err != nil {
		return err
	}
	return l.fault(checkBatches(data, extents))
}

func checkBatches(data []byte, extents []extent) error {
	for _, e := range extents {
		if int(e.Size) > len(data) {
			return errShortBlock
		}
		next, size := e.From, 0
		for h, b := range batch.Split(data[:e.Size]) {
			if h.Next() <= next || h.Next() > e.to() || batch.VerifyCRC(h, b) != nil {
				break
			}
			next, size = h.Next(), size+len(b)
		}
		if size != int(e.Size) {
			return fmt.Errorf("%w: the batch at offset %d of run %d is not valid", ErrDamaged, next, e.Run)
		}
		data = data[size:]
	}
	return nil
}

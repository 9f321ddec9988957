package schemas

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"lockstep/internal/base/xslices"
)

type state int

const (
	unknown state = iota // not looked for yet, because what it refers to has no place on the target yet
	absent               // to be written
	present
	assumed // absent, in a pass that writes nothing; what refers to it expects the source's version number
	failed
)

// item is a version of the source that the link copies.
type item struct {
	version
	role
	references []*item
	referenced bool
	aliases    map[string]string // the source's name of each copied alias of its subject, by the target's

	state    state
	schema   content    // with the target's subjects and versions in its references
	keepID   bool       // its id is free on the target, or identifies the same schema
	restores bool       // the target has it under the same number and id, but soft-deleted
	copy     targetItem // if present or assumed

	refused        bool
	detail, remedy string // if failed
}

func (it *item) fail(detail, remedy string) { it.state, it.detail, it.remedy = failed, detail, remedy }

func (it *item) refuse(detail, remedy string) {
	it.fail(detail, remedy)
	it.refused = true
}

// targetItem is a version of the target.
type targetItem struct {
	versionKey
	id      int32 // 0 if the registry hides it
	digest  digest
	deleted bool
}

// catalog is what the target had when a pass began.
type catalog struct {
	subjects map[string][]targetItem // in order of version
	ids      map[contextID]targetItem
}

func newCatalog(versions []version) catalog {
	c := catalog{make(map[string][]targetItem), make(map[contextID]targetItem)}
	for _, v := range versions {
		t := targetItem{v.versionKey, v.ID, v.digest(), v.deleted}
		c.subjects[v.Subject], c.ids[v.contextID()] = append(c.subjects[v.Subject], t), t
	}
	return c
}

// choose returns the versions that the link copies and those they refer to, in the source's order.
func choose(source []version, scope *scope, ended map[string]bool) (items []*item, hidden []string) {
	all := make(map[versionKey]*item, len(source))
	for _, v := range source {
		all[v.versionKey] = &item{version: v, role: scope.roleOf(v)}
	}
	chosen := make(map[*item]bool)
	var add func(*item)
	add = func(it *item) {
		if chosen[it] {
			return
		}
		chosen[it] = true
		for _, r := range it.inContext(contextOf(it.Subject)).References {
			to := all[r.versionKey]
			if to == nil || to.hidden() {
				it.fail("it refers to "+r.versionKey.String()+", which the source's registry does not list", "let the source's user read that subject")
				return
			}
			to.referenced, it.references = true, append(it.references, to)
			add(to)
		}
	}
	for _, v := range source {
		it := all[v.versionKey]
		it.chooseAliases(scope, ended)
		switch {
		case !it.wanted && it.aliases == nil, it.topic != "" && ended[it.topic]:
		case it.hidden():
			hidden = append(hidden, it.versionKey.String())
		default:
			add(it)
		}
	}
	origins := make(map[string]string)
	for _, v := range source {
		it := all[v.versionKey]
		if !chosen[it] {
			continue
		}
		items = append(items, it)
		if origins[it.target] = cmp.Or(origins[it.target], it.Subject); origins[it.target] != it.Subject {
			it.refuse(fmt.Sprintf("subjects %q and %q would both be %q on the target", origins[it.target], it.Subject, it.target), "give the topic another name on the target")
		}
	}
	return items, hidden
}

// chooseAliases notes the aliases that the link would copy if they were subjects.
func (it *item) chooseAliases(scope *scope, ended map[string]bool) {
	for _, name := range it.Aliases {
		alias := it.version
		alias.Subject = name
		if r := scope.roleOf(alias); r.wanted && (r.topic == "" || !ended[r.topic]) {
			if it.aliases == nil {
				it.aliases, it.referenced = make(map[string]string), true
			}
			it.aliases[r.target] = name
		}
	}
}

// locateAll looks on the target for every item whose references have a place there.
func (p *pass) locateAll(ctx context.Context) error {
	for {
		var ready []*item
		progress := false
		for _, it := range p.items {
			if it.state != unknown {
				continue
			}
			if i := slices.IndexFunc(it.references, func(r *item) bool { return r.state == failed }); i >= 0 {
				it.fail("it refers to "+it.references[i].versionKey.String()+", which is missing", it.references[i].remedy)
				progress = true
			} else if !slices.ContainsFunc(it.references, func(r *item) bool { return r.state != present && r.state != assumed }) {
				ready = append(ready, it)
			}
		}
		if len(ready) == 0 && !progress {
			return nil
		}
		if err := each(ctx, ready, p.locate); err != nil {
			return err
		}
	}
}

func (p *pass) locate(ctx context.Context, it *item) error {
	places := xslices.Map(it.references, func(r *item) versionKey { return r.copy.versionKey })
	it.schema = it.withReferences(places)
	found, ok, err := p.equalVersion(ctx, it)
	if err != nil {
		return it.failIfOwn(err)
	}
	versions := p.target.subjects[it.target]
	// The source has registered an earlier schema again, which must become the target's latest version too.
	again := ok && !it.rewritable && it.Version > versions[len(versions)-1].Version
	if ok && (found.id == it.ID || it.rewritable) && !again {
		it.state, it.copy = present, found
		return nil
	}
	owner, taken := p.target.ids[it.contextID()]
	if taken && owner.digest != it.schema.digest() {
		same, ok, err := p.lookUp(ctx, owner.Subject, it.schema)
		if err != nil {
			return it.failIfOwn(err)
		}
		it.keepID = ok && same.id == it.ID
	} else {
		it.keepID = true
	}
	i := slices.IndexFunc(versions, func(t targetItem) bool { return t.Version == it.Version })
	it.restores = i >= 0 && it.keepID && versions[i].id == it.ID
	switch {
	case !it.rewritable && !it.keepID:
		it.refuse(fmt.Sprintf("id conflict: id %d is in subject %q on the source, and another schema in subject %q on the target", it.ID, it.Subject, owner.Subject),
			fmt.Sprintf("delete %s permanently on the target, or %s", owner.versionKey, it.askForRewrite()))
	case !it.rewritable && i >= 0 && !it.restores:
		it.refuse(fmt.Sprintf("id conflict: %s has id %d on the source, and %s has id %d on the target", it.versionKey, it.ID, versions[i].versionKey, versions[i].id),
			fmt.Sprintf("delete %s permanently on the target, or %s", versions[i].versionKey, it.askForRewrite()))
	default:
		it.state = absent
	}
	return nil
}

func (it *item) askForRewrite() string {
	if it.topic == "" {
		return "add the topics that use it to " + it.rewriteKey
	}
	return "add topic " + it.topic + " to " + it.rewriteKey
}

// equalVersion returns the version of the item's subject on the target that has its schema, preferably with its id and number.
// A soft-deleted version counts only for a soft-deleted item, or if its subject only gets additions.
func (p *pass) equalVersion(ctx context.Context, it *item) (best targetItem, ok bool, err error) {
	versions, want := p.target.subjects[it.target], it.schema.digest()
	deletedCounts := it.deleted || p.onlyAdds(it)
	for _, t := range versions {
		switch {
		case t.digest != want, t.deleted && !deletedCounts:
		case t.id == it.ID && t.Version == it.Version:
			return t, true, nil
		case !ok || t.id == it.ID || best.id != it.ID:
			best, ok = t, true
		}
	}
	if ok || len(versions) == 0 {
		return best, ok, nil
	}
	best, ok, err = p.lookUp(ctx, it.target, it.schema)
	return best, ok && (deletedCounts || !best.deleted), err
}

// lookUp asks the target, which may spell a schema differently, for the listed version of a subject that has it.
func (p *pass) lookUp(ctx context.Context, subject string, schema content) (targetItem, bool, error) {
	key := lookupKey{subject, schema.digest()}
	known, ok := p.oldLookups.get(key)
	if ok && slices.Contains(p.target.subjects[subject], known.listed) {
		p.lookups.put(key, known)
		return known.found, true, nil
	}
	v, ok, err := p.dst.lookUp(ctx, subject, schema)
	i := slices.IndexFunc(p.target.subjects[subject], func(t targetItem) bool { return t.Version == v.Version })
	if !ok || i < 0 {
		return targetItem{}, false, err
	}
	listed := p.target.subjects[subject][i]
	found := listed
	found.id = v.ID
	p.lookups.put(key, lookup{listed, found})
	return found, true, nil
}

type lookupKey struct {
	subject string
	digest  digest
}

// lookup is the target's response, which holds for as long as it lists that version unchanged.
type lookup struct{ listed, found targetItem }

type lookups struct {
	mu sync.Mutex
	m  map[lookupKey]lookup
}

func newLookups() *lookups { return &lookups{m: make(map[lookupKey]lookup)} }

func (l *lookups) get(k lookupKey) (lookup, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v, ok := l.m[k]
	return v, ok
}

func (l *lookups) put(k lookupKey, v lookup) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.m[k] = v
}

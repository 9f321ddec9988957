package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
)

// unlistedPerPass bounds the ids that a pass asks the source for although its listing lacks them. Most are binary data.
const unlistedPerPass = 100

// byID is a listing's versions by their ids, those of the default context first.
type byID map[int32][]version

func indexByID(versions []version) byID {
	index := make(byID)
	for _, inDefault := range []bool{true, false} {
		for _, v := range versions {
			if !v.hidden() && inDefault == (contextOf(v.Subject) == "") {
				index[v.ID] = append(index[v.ID], v)
			}
		}
	}
	return index
}

func (index byID) versions(id contextID) []version {
	return slices.DeleteFunc(slices.Clone(index[id.id]), func(v version) bool { return v.contextID() != id })
}

// identify finds out which of the new uses are schemas of the source, and forgets the others.
func (p *pass) identify(ctx context.Context, source []version) error {
	p.sourceIDs = indexByID(source)
	var due, unlisted, numeric []*use
	for _, u := range p.uses.sorted() {
		switch {
		case u.confirmed:
		case len(u.examples) == 0 || len(p.sourceIDs[u.id]) > 0:
			due = append(due, u)
		case u.numeric:
			numeric = append(numeric, u)
		default:
			unlisted = append(unlisted, u)
		}
	}
	unlisted = append(unlisted, numeric...)
	asked := min(len(unlisted), unlistedPerPass)
	for _, u := range unlisted[asked:] {
		delete(p.uses, u.useKey)
	}
	return p.eachUse(ctx, append(due, unlisted[:asked]...), func(ctx context.Context, u *use) error {
		err := p.identifyUse(ctx, u, source)
		switch {
		case err == nil && u.confirmed:
			u.examples = nil
		case err == nil, denied(err) && u.numeric:
			p.forget(u)
			return nil
		}
		return p.src.withoutMessage(err)
	})
}

// eachUse calls f for as many uses as the pass has time for. The topics of the others, and those for which this user may not ask,
// count as unchecked.
func (p *pass) eachUse(ctx context.Context, due []*use, f func(context.Context, *use) error) error {
	last := time.Now().Add(p.lookupTime)
	return each(ctx, due, func(ctx context.Context, u *use) error {
		if time.Now().Before(last) {
			if err := f(ctx, u); !denied(err) {
				return err
			}
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.unchecked[u.topic] = true
		return nil
	})
}

func (p *pass) forget(u *use) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.uses, u.useKey)
}

func denied(err error) bool { return hasStatus(err, http.StatusForbidden) || errors.Is(err, errDenied) }

// unresolved reports whether a deserializer would find no schema. A registry without GUIDs does not have that path.
func (u *use) unresolved(err error) bool {
	return notFound(err) || u.id == 0 && hasStatus(err, http.StatusNotFound)
}

// withoutMessage removes the registry's own words from an error, since they may repeat an id that is four bytes of a record.
func (c *client) withoutMessage(err error) error {
	if e, ok := errors.AsType[*responseError](err); ok {
		return fmt.Errorf("schema registry of %s: read the schema of a record: %w", c.cluster, &responseError{status: e.status, via: e.via, proxied: e.proxied})
	}
	return err
}

// identifyUse confirms a use if a subject of its topic has the id, or else if the schema of that id fits its examples.
func (p *pass) identifyUse(ctx context.Context, u *use, source []version) (err error) {
	versions := p.sourceIDs[u.id]
	if len(versions) == 0 {
		if versions, err = p.askForVersions(ctx, u, source); err != nil {
			return err
		}
	}
	byContext := make(map[string][]version)
	for _, v := range versions {
		prefix := contextOf(v.Subject)
		byContext[prefix] = append(byContext[prefix], v)
		switch topic, suffix, _ := splitSubject(v); {
		case topic != u.topic:
		case suffix == u.part:
			u.confirmed, u.schema = true, v.contextID()
			return nil
		case suffix != partKey && suffix != partValue && !u.confirmed:
			u.confirmed, u.schema, u.context = true, v.contextID(), prefix
		}
	}
	for _, prefix := range slices.Sorted(maps.Keys(byContext)) {
		if u.confirmed || u.context != "" && u.context != prefix {
			continue
		}
		u.confirmed, err = p.fits(ctx, u, byContext[prefix])
		if err != nil || u.confirmed {
			u.schema, u.context = byContext[prefix][0].contextID(), prefix
			break
		}
	}
	return err
}

// askForVersions returns the versions of a GUID, or of an id that the listing lacks. A schema in no subject has one without a name.
func (p *pass) askForVersions(ctx context.Context, u *use, source []version) (versions []version, _ error) {
	ref := u.ref(u.topic)
	schema, err := p.src.byRef(ctx, ref)
	if u.unresolved(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if u.id == 0 {
		for _, v := range source {
			if v.Schema == schema.Schema && v.inContext(contextOf(v.Subject)).digest() == schema.digest() {
				versions = append(versions, v)
			}
		}
	} else {
		keys, err := p.src.versionsOfID(ctx, u.id, ref.Subject)
		if err != nil && !unavailable(err) {
			return nil, err
		}
		for _, k := range keys {
			versions = append(versions, version{versionKey: k, ID: u.id, content: schema})
		}
		u.unlisted = versions
	}
	if len(versions) == 0 {
		return []version{{ID: u.id, content: schema}}, nil
	}
	return versions, nil
}

// fits reports whether a use's records were written with the schema of some versions, and do not just start with its id.
func (p *pass) fits(ctx context.Context, u *use, versions []version) (bool, error) {
	if u.numeric && !slices.ContainsFunc(versions, func(v version) bool { _, _, named := splitSubject(v); return !named }) {
		return false, nil // three bytes fit too many schemas, and this one is known to be that of other data
	}
	decoder, decoded := p.formats[versions[0].schemaType()], 0
	if decoder == nil {
		return true, nil
	}
	for _, data := range u.examples {
		in := format.Input{Data: data, Subject: versions[0].Subject}
		_, err := decoder.Decode(ctx, in, mask.Fields{})
		switch {
		case err == nil:
			decoded++
		case !mask.IsUnreadable(err):
			return false, err
		case versions[0].schemaType() != format.TypeJSON:
			if _, err := decoder.Outline(ctx, in); mask.IsUnreadable(err) {
				return true, nil // the schema does not compile here, which says nothing against the record
			}
		}
	}
	return 2*decoded > len(u.examples) || len(u.examples) == 0, nil
}

// withUsed adds the versions that records use to the source's listing if it lacks them, and to the scope.
func (p *pass) withUsed(source []version, scope *scope) []version {
	all := make(map[versionKey]version)
	for _, u := range p.uses {
		for _, v := range u.unlisted {
			if u.confirmed && len(p.sourceIDs.versions(u.schema)) == 0 {
				all[v.versionKey] = v
			}
		}
	}
	if len(all) > 0 {
		for _, v := range source {
			if shown, ok := all[v.versionKey]; ok && v.hidden() {
				shown.deleted = true
				v = shown
			}
			all[v.versionKey] = v
		}
		source = slices.SortedFunc(maps.Values(all), func(a, b version) int { return a.compare(b.versionKey) })
		p.sourceIDs = indexByID(source)
	}
	used := make(map[versionKey]bool)
	for _, u := range p.uses {
		if v, ok := scope.holder(p.sourceIDs.versions(u.schema), u.topic); ok {
			p.holders[u.useKey], used[v.versionKey] = v.versionKey, true
			if _, _, named := splitSubject(v); !named { // records between the sampled ones may use its other versions
				used[versionKey{Subject: v.Subject}] = true
			}
		}
	}
	scope.used = used
	return source
}

// holder returns the version that is copied for an id in a topic's records: one of the topic's own subjects, or one that is copied
// anyway, or one that is named after no topic, or any other that is not excluded.
func (s *scope) holder(versions []version, topic string) (best version, ok bool) {
	bestRank := 0
	for _, v := range versions {
		_, _, named := splitSubject(v)
		r := s.roleOf(v)
		rank := slices.Index([]bool{r.wanted && r.topic == topic, r.wanted, !named, true}, true)
		if !s.exclude.Matches(v.Subject) && (!ok || cmp.Or(rank-bestRank, v.compare(best.versionKey)) < 0) {
			best, bestRank, ok = v, rank, true
		}
	}
	return best, ok
}

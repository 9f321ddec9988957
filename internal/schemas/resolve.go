package schemas

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"lockstep/internal/model"
)

// recheckedPerPass is how many uses a pass resolves although the listings show nothing wrong with them.
const recheckedPerPass = 50

// resolveUses asks both registries for the schemas of records, as their consumers would. A version that is known to be missing is
// not asked for.
func (p *pass) resolveUses(ctx context.Context) error {
	items, contexts := make(map[versionKey]*item), make(map[int32]int)
	for _, it := range p.items {
		items[it.versionKey] = it
	}
	for id := range p.target.ids {
		contexts[id.id]++
	}
	var due, others []*use
	for _, u := range p.uses.sorted() {
		it := items[p.holders[u.useKey]]
		if it != nil && it.topic != u.topic {
			it.referenced = true // so that it also counts in a failover of that topic alone
		}
		id := p.onTarget(u, it)
		listed := p.target.ids[id]
		copied := it != nil && it.copy.id == id.id || slices.ContainsFunc(p.sourceIDs.versions(u.schema), func(v version) bool { return v.digest() == listed.digest })
		switch {
		case !u.confirmed:
		case it != nil && it.state != present:
			u.problem, u.checkedIn = nil, 0
		case u.problem != nil, u.checkedIn > 0 && u.listed != listed, u.checkedIn == 0 && (!copied || contexts[id.id] > 1 || u.id == 0):
			due = append(due, u)
		default:
			others = append(others, u)
		}
	}
	p.resolved++
	resolve := func(ctx context.Context, u *use) error { return p.resolveUse(ctx, u, items[p.holders[u.useKey]]) }
	slices.SortStableFunc(others, func(a, b *use) int { return cmp.Compare(a.checkedIn, b.checkedIn) })
	return p.eachUse(ctx, append(due, others[:min(len(others), recheckedPerPass)]...), resolve)
}

// onTarget returns the id that a use has in the target's records. it may be nil.
func (p *pass) onTarget(u *use, it *item) contextID {
	parts := p.scope.Rewrites(u.topic)
	if it != nil && (u.id == 0 || !u.inHeader && (u.part == partKey && parts.Key || u.part == partValue && parts.Value)) {
		return contextID{u.schema.context, it.copy.id}
	}
	return u.schema
}

func (p *pass) resolveUse(ctx context.Context, u *use, it *item) error {
	want, err := p.src.byRef(ctx, u.ref(u.topic))
	if u.unresolved(err) { // it was deleted permanently
		p.forget(u)
		return nil
	} else if err != nil {
		return err
	}
	id, ref := p.onTarget(u, it), u.ref(p.link.TargetTopic(u.topic))
	if u.id != 0 {
		ref.ID = id.id
	}
	listed, same := p.target.ids[id], false
	have, err := p.dst.byRef(ctx, ref)
	found := err == nil
	if found {
		same, err = p.sameSchema(ctx, want, have, listed.Subject, make(map[[2]versionKey]bool))
	} else if u.unresolved(err) {
		err = nil
	}
	if err != nil {
		return err
	}
	u.checkedIn, u.listed, u.problem = p.resolved, listed, nil
	if !same {
		u.problem = p.useProblem(u, it, found)
	}
	return nil
}

// sameSchema reports whether a schema of the source decodes records as one of the target does. The target decides on different
// texts, by a lookup in its subject. seen has the references that were compared.
func (p *pass) sameSchema(ctx context.Context, want, have content, subject string, seen map[[2]versionKey]bool) (bool, error) {
	if want.schemaType() != have.schemaType() || len(want.References) != len(have.References) {
		return false, nil
	}
	if want.Schema != have.Schema {
		asked := have
		asked.Schema = want.Schema
		if subject == "" {
			return false, nil
		}
		if v, ok, err := p.dst.lookUp(ctx, subject, asked); !ok || v.Schema != have.Schema {
			return false, err
		}
	}
	for _, r := range want.References {
		i := slices.IndexFunc(have.References, func(o reference) bool { return o.Name == r.Name })
		if i < 0 {
			return false, nil
		}
		pair := [2]versionKey{r.versionKey, have.References[i].versionKey}
		if seen[pair] {
			continue
		}
		seen[pair] = true
		a, err := p.src.version(ctx, pair[0], true)
		if notFound(err) {
			continue // the source's consumers fail too
		} else if err != nil {
			return false, err
		}
		b, err := p.dst.version(ctx, pair[1], true)
		if notFound(err) {
			return false, nil
		} else if err != nil {
			return false, err
		}
		if same, err := p.sameSchema(ctx, a.inContext(contextOf(a.Subject)), b.inContext(contextOf(b.Subject)), b.Subject, seen); !same {
			return false, err
		}
	}
	return true, nil
}

// useProblem explains why the target's consumers find no schema for a use, or with other set, a different one.
func (p *pass) useProblem(u *use, it *item, other bool) *model.SchemaProblem {
	out := &model.SchemaProblem{ID: u.id, Topic: u.topic, Record: u.record(), Refused: true, Detail: "the target's registry does not have it"}
	if other {
		out.Detail = "the target's registry has another schema under that id"
	}
	versions := p.sourceIDs.versions(u.schema)
	if len(versions) > 0 {
		out.Subject, out.Version = versions[0].Subject, versions[0].Version
	}
	holder, allowed := p.holders[u.useKey]
	switch {
	case !p.link.Schemas.Sync:
		out.Remedy = "set schemas.sync: true, or import the schema into the target's registry with its id"
	case len(versions) > 0 && !allowed:
		out.Detail += ", and schemas.exclude matches its subject"
		out.Remedy = fmt.Sprintf("change schemas.exclude so that it does not match %q", out.Subject)
	case p.skipped[holder] != "":
		out.Detail += ": " + p.skipped[holder]
		out.Remedy = contextRemedy(contextOf(holder.Subject))
	case it == nil:
		out.Remedy = "import the schema into the target's registry with its id, or let the source's user read its subject"
	case u.id == 0:
		out.Remedy = "use a registry with GUIDs on the target (Confluent's since 8.0), and do not rename the subjects that the schema refers to"
	case u.inHeader && it.copy.id != u.id:
		out.Remedy = "ids in headers are not rewritten: let the target's registry import the schema with its id"
	case it.copy.id != p.onTarget(u, it).id:
		out.Remedy = "add topic " + u.topic + " to schemas.rewrite_" + u.part + "s"
	case other:
		out.Remedy = "delete the target's schema permanently, or end the target's schema_registry.url in /contexts/.NAME to keep the ids apart"
	default: // an instance of the registry may not have read the write yet
		out.Refused, out.Detail = false, "the target's registry lists it, but does not find it by its id"
	}
	return out
}

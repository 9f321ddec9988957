package quota

import (
	"cmp"
	"slices"
	"strings"

	"lockstep/internal/base/ownership"
	"lockstep/internal/statelog"
)

// The types of entities that Kafka knows.
const (
	typeUser   = "user"
	typeClient = "client-id"
	typeIP     = "ip"
)

var entityTypes = []string{typeUser, typeClient, typeIP}

// entityPart is one component of an entity. The zero value is an absent component.
type entityPart struct {
	present   bool
	isDefault bool // applies to every name without a quota of its own
	name      string
}

// entity is the subject of a quota: a user, a client id, both, or an IP address, each named or the default. It is indexed like
// entityTypes.
type entity [3]entityPart

// limit identifies one quota of an entity.
type limit struct {
	entity entity
	key    string // producer_byte_rate and the like
}

// String returns for example "user alice producer_byte_rate".
func (l limit) String() string { return l.entity.String() + " " + l.key }

// String returns for example "user alice, client-id <default>".
func (e entity) String() string {
	var out []string
	for i, l := range e {
		switch {
		case l.isDefault:
			out = append(out, entityTypes[i]+" <default>")
		case l.present:
			out = append(out, entityTypes[i]+" "+l.name)
		}
	}
	return strings.Join(out, ", ")
}

// user returns the user that the entity names, if it names one.
func (e entity) user() (string, bool) { return e[0].name, e[0].present && !e[0].isDefault }

// owner returns whether the entity's quotas serve applications on the source, those that a wave has moved to the target, or both.
func (e entity) owner(moved ownership.Applications) ownership.Owner { return moved.Quota(e[0].name) }

// matchesClient reports whether the entity's client id is one of clients, or starts with one of them and a dash.
func (e entity) matchesClient(clients []string) bool {
	c := e[1]
	return c.present && !c.isDefault && slices.ContainsFunc(clients, func(own string) bool {
		return own != "" && (c.name == own || strings.HasPrefix(c.name, own+"-"))
	})
}

// The encodings of an entityPart in a state record's key.
const (
	keyAbsent     = "-"
	keyDefault    = "*"
	keyNamePrefix = "="
)

func (e entity) recordKey() string {
	parts := []string{kindQuota}
	for _, l := range e {
		switch {
		case !l.present:
			parts = append(parts, keyAbsent)
		case l.isDefault:
			parts = append(parts, keyDefault)
		default:
			parts = append(parts, keyNamePrefix+l.name)
		}
	}
	return statelog.Key(parts...)
}

func parseRecordKey(key string) (e entity, ok bool) {
	parts, ok := statelog.SplitKey(key)
	if !ok || len(parts) != len(e)+1 {
		return e, false
	}
	for i, p := range parts[1:] {
		name, named := strings.CutPrefix(p, keyNamePrefix)
		switch {
		case named:
			e[i] = entityPart{present: true, name: name}
		case p == keyDefault:
			e[i] = entityPart{present: true, isDefault: true}
		case p != keyAbsent:
			return e, false
		}
	}
	return e, true
}

func (l limit) compare(m limit) int {
	return cmp.Or(cmp.Compare(l.entity.recordKey(), m.entity.recordKey()), cmp.Compare(l.key, m.key))
}

// Package acl syncs the ACLs of a link's topics, groups and transactional ids, and fences producers for a failover. Read
// part.go first; the decisions are in translate.go and plan.go.
//
// ACLs are translated to the target's names, and never allow more than on the source. A "copy" is a mirror or a synced group;
// other names on the target are "foreign". A "wide" ACL is prefixed or a wildcard. If it would cover foreign names, it is
// "narrowed" to one literal ACL per copy. ACLs that allow changes are "staged": they are created only at promotion, unless the
// link is a migration.
//
// Lockstep owns the ACLs that it created, or took over at a failback or an adoption, and a sync removes no others. Owned and
// staged ACLs are recorded in the link's state topic, so a promotion does not need the source. No change may lock Lockstep's
// own user out; see guard.go.
package acl

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/base/xslices"
)

// Binding is one Kafka ACL binding. It is comparable.
type Binding struct {
	Type      kmsg.ACLResourceType
	Name      string
	Pattern   kmsg.ACLResourcePatternType // literal or prefixed
	Principal string                      // such as User:billing, or User:*
	Host      string                      // * is any
	Operation kmsg.ACLOperation
	Deny      bool
}

// wildcard matches every name, user or host.
const wildcard = "*"

// String returns a binding in one line, such as "allow User:billing READ topic orders (literal) from *".
func (b Binding) String() string {
	verb := "allow"
	if b.Deny {
		verb = "deny"
	}
	return fmt.Sprintf("%s %s %s %s %s (%s) from %s", verb, b.Principal, b.Operation, strings.ToLower(b.Type.String()), b.Name, strings.ToLower(b.Pattern.String()), b.Host)
}

// compare orders bindings by resource, then by principal.
func (b Binding) compare(o Binding) int {
	return cmp.Or(cmp.Compare(b.Type, o.Type), cmp.Compare(b.Name, o.Name), cmp.Compare(b.Pattern, o.Pattern), cmp.Compare(b.Principal, o.Principal),
		cmp.Compare(b.Operation, o.Operation), cmp.Compare(b.Host, o.Host), cmp.Compare(xslices.OneIf(b.Deny), xslices.OneIf(o.Deny)))
}

// resource is the resource pattern of a binding.
type resource struct {
	Type    kmsg.ACLResourceType
	Name    string
	Pattern kmsg.ACLResourcePatternType
}

func (b Binding) resource() resource { return resource{b.Type, b.Name, b.Pattern} }

// covers reports whether a resource covers a name of its type.
func (r resource) covers(name string) bool {
	if r.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		return strings.HasPrefix(name, r.Name)
	}
	return r.Name == wildcard || r.Name == name
}

// wide reports whether a resource may cover several names.
func (r resource) wide() bool {
	return r.Pattern == kmsg.ACLResourcePatternTypePrefixed || r.Name == wildcard
}

// includes reports whether a resource covers every name that o does.
func (r resource) includes(o resource) bool {
	if o.wide() {
		return r.Type == o.Type && r.wide() && strings.HasPrefix(o.prefix(), r.prefix())
	}
	return r.Type == o.Type && r.covers(o.Name)
}

// overlaps reports whether two wide resources may cover the same name.
func (r resource) overlaps(o resource) bool {
	a, b := r.prefix(), o.prefix()
	return r.Type == o.Type && (strings.HasPrefix(a, b) || strings.HasPrefix(b, a))
}

// prefix returns the prefix that a wide resource matches; "" for the wildcard.
func (r resource) prefix() string {
	if r.Pattern == kmsg.ACLResourcePatternTypePrefixed {
		return r.Name
	}
	return ""
}

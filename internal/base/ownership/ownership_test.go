package ownership

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestApplications_Owners(t *testing.T) {
	t.Parallel()
	name := func(n string) Resource { return Resource{Name: n} }
	prefix := func(n string) Resource { return Resource{Name: n, Prefixed: true} }
	usage := Usage{
		Reads: map[string]map[string]bool{"billing": {"orders": true, "prices": true}, "audit": {"logs": true}},
		Grants: []Grant{{Principal: "User:shop", Topics: prefix("ord")}, {Principal: "User:shop", Topics: name("mails"), Writes: true},
			{Principal: "User:audit", Topics: name("logs"), Writes: true}},
	}
	moved, open, none := usage.Of(map[string]bool{"orders": true}), usage.Of(map[string]bool{"prices": true}), Applications{}
	for what, c := range map[string]struct{ got, want Owner }{
		"an ACL on the moved topic":            {moved.TopicACL("User:audit", name("orders")), Target},
		"a prefix that covers it":              {moved.TopicACL("User:audit", prefix("or")), Both},
		"a prefix that equals its name":        {moved.TopicACL("User:audit", prefix("orders")), Both},
		"all topics":                           {moved.TopicACL("User:audit", prefix("")), Both},
		"a name that is a prefix of it":        {moved.TopicACL("User:shop", name("or")), Source},
		"another input of its group":           {moved.TopicACL("User:shop", name("prices")), Both},
		"the same, for every user":             {moved.TopicACL("User:*", name("prices")), Both},
		"the same, for another user":           {moved.TopicACL("User:audit", name("prices")), Source},
		"WRITE on that input":                  {moved.WriteACL(name("prices")), Source},
		"an unrelated topic of its user":       {moved.TopicACL("User:shop", name("logs")), Source},
		"its group":                            {moved.GroupACL("User:audit", name("billing")), Both},
		"an unknown group of its user":         {moved.GroupACL("User:shop", name("new")), Both},
		"a group that reads only other topics": {moved.GroupACL("User:shop", name("audit")), Source},
		"an unknown group of another user":     {moved.GroupACL("User:audit", name("new")), Source},
		"its user's transactional ids":         {moved.TransactionalACL("User:shop"), Both},
		"another user's transactional ids":     {moved.TransactionalACL("User:audit"), Source},
		"its user's quota":                     {moved.Quota("shop"), Target},
		"a default quota":                      {moved.Quota(""), Both},
		"another user's quota":                 {moved.Quota("audit"), Source},
		"any quota, if the topic has no ACLs":  {open.Quota("audit"), Both},
		"a default quota without a wave":       {none.Quota(""), Source},
		"every user's ACL without a wave":      {none.GroupACL("User:*", prefix("")), Source},
	} {
		if c.got != c.want {
			t.Errorf("%s has owner %d, want %d", what, c.got, c.want)
		}
	}
	if diff := cmp.Diff(map[string][]string{"User:shop": {"mails"}}, moved.AlsoWrites()); diff != "" {
		t.Errorf("other topics that are written: %s", diff)
	}
}

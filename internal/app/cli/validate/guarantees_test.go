package validate

import (
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/base/grants"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
)

func TestSeal_FollowsTheACLs(t *testing.T) {
	t.Parallel()
	alter := grants.Grant{Resource: grants.Cluster, Operation: grants.Alter}
	write := grants.Grant{Resource: grants.TransactionalID, Name: grants.Name{Text: "lockstep.dr"}, Operation: grants.Write}
	drill := grants.Grant{Resource: grants.TransactionalID, Name: grants.Name{Text: config.DrillTopics, Prefixed: true}, Operation: grants.Write}
	current, old := kafka.Seals{Direct: true, Transaction: true, ByAlter: true}, kafka.Seals{Direct: true, Transaction: true}
	for name, c := range map[string]struct {
		seals      kafka.Seals
		acls       *grants.Report
		want, says string // the results of exactly-once and seal
	}{
		"all ACLs":             {current, &grants.Report{Authorizer: true}, "yes yes", "direct"},
		"no ALTER":             {current, &grants.Report{Authorizer: true, Options: []grants.Grant{alter, drill}}, "yes yes", "by transaction; direct and faster with ALTER"},
		"neither":              {current, &grants.Report{Authorizer: true, Options: []grants.Grant{alter}, Missing: []grants.Grant{write}}, "weaker no", "the target's ACLs"},
		"not reported":         {current, &grants.Report{Authorizer: true, Options: []grants.Grant{alter}, Unknown: []grants.Grant{write}}, "unknown unknown", "the ACLs"},
		"not checked":          {current, nil, "unknown unknown", "the ACLs"},
		"before 3.8":           {old, &grants.Report{Authorizer: true}, "yes yes", "by transaction; direct and faster with CLUSTER_ACTION"},
		"before 3.8, no ACLs ": {old, &grants.Report{}, "yes yes", "direct"},
	} {
		p := &pair{seals: c.seals, acls: map[grants.Side]grants.Report{}}
		if c.acls != nil {
			p.acls[grants.Target] = *c.acls
		}
		once, _ := p.exactlyOnce(t.Context())
		if seal, detail := p.seal(t.Context()); once+" "+seal != c.want || !strings.HasPrefix(detail, c.says) {
			t.Errorf("%s: %s %s: %s", name, once, seal, detail)
		}
	}
}

func TestGranted_CountsOnlyWhatTheCopyNeeds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		topic string
		op    grants.Operation
		want  string
	}{
		{"orders", grants.Delete, givenNo},
		{"lockstep.dr.state", grants.Write, givenNo},
		{"lockstep.dr.state", grants.Delete, givenYes},
		{"lockstep.dr.pending", grants.Write, givenYes},
		{"__consumer_offsets", grants.Read, givenYes},
	} {
		missing := grants.Grant{Resource: grants.Topic, Name: grants.Name{Text: c.topic}, Operation: c.op}
		p := &pair{link: config.Link{Name: "dr"}, acls: map[grants.Side]grants.Report{grants.Target: {Missing: []grants.Grant{missing}}}}
		if got := p.granted(grants.Target, grants.Topic, c.op); got != c.want {
			t.Errorf("without %s: %s, want %s", missing, got, c.want)
		}
	}
}

func TestPermissions_CommandsGrantWhatTheSameOffsetsNeed(t *testing.T) {
	t.Parallel()
	for offsets, want := range map[string]string{"map": resultOK, "preserve": resultWarning} {
		needed := grants.Needed(config.Link{Name: "dr", Offsets: offsets}, grants.Target, grants.Own{State: "state"})
		report := grants.Report{Authorizer: true, Options: xslices.Filter(needed, func(g grants.Grant) bool { return g.Optional })}
		f := finding{Result: resultOK}
		err := f.permissions("link", report, func() (grants.Admin, error) { return grants.Admin{}, nil })
		printed := strings.Contains(strings.Join(f.Commands, "\n"), "--operation Alter --cluster")
		if err != nil || f.Result != want || printed != (offsets == "preserve") {
			t.Errorf("offsets: %s: %+v, %v", offsets, f, err)
		}
	}
}

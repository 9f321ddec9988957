package cli

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

func (s *lossScene) allow(c *kafkatest.Fake, b *kadm.ACLBuilder) {
	s.Helper()
	if _, err := kadm.NewClient(c.Admin()).CreateACLs(s.Context(), b); err != nil {
		s.Fatal(err)
	}
}

func reads(user string) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
}

func (s *lossScene) addUsers(c *kafkatest.Fake, users ...string) {
	s.Helper()
	for _, user := range users {
		upsert := []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}}
		if _, err := kadm.NewClient(c.Admin()).AlterUserSCRAMs(s.Context(), nil, upsert); err != nil {
			s.Fatal(err)
		}
	}
}

func failACLs(c *kafkatest.Fake, err *kerr.Error) {
	c.ControlKey(kmsg.DescribeACLs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return &kmsg.DescribeACLsResponse{Version: r.GetVersion(), ErrorCode: err.Code}, nil, true
	})
}

// wantFinding checks the finding of a kind, as "level: detail" or "" for none: in the plan, in a node's verdict, and in the plan
// without the source.
func (s *lossScene) wantFinding(kind, want string) {
	s.Helper()
	check := func(when string) (found model.Finding) {
		s.Helper()
		plan := clitest.JSON[api.FailoverPlan](lockstep(s.T).With("-c", s.file), "failover", "plan", "dr").Plan
		got := ""
		if i := slices.IndexFunc(plan.Findings, func(f model.Finding) bool { return f.Kind == kind }); i >= 0 {
			found = plan.Findings[i]
			got = string(found.Level) + ": " + found.Detail
		}
		if plan.Safe != "yes" || !strings.HasPrefix(got, want) || (got == "") != (want == "") || found.Level == model.LevelWarning && len(found.Subjects) == 0 {
			s.Errorf("%s: safe %s, and %q about %v; want %q", when, plan.Safe, got, found.Subjects, want)
		}
		return found
	}
	node := s.start()
	<-time.After(10 * time.Second)
	found := check("with the source")
	links, err := node.Client.Links(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	verdict := links[slices.IndexFunc(links, func(l api.Link) bool { return l.Name == "dr" })].SafeToFailOver
	if said := slices.Concat(verdict.Warnings, verdict.Notes); verdict.Answer != "yes" || want != "" && !strings.Contains(strings.Join(said, "\n"), found.Detail) || want == "" && kind == "acls_off" && len(said) > 0 {
		s.Errorf("the node's verdict is %+v; want %q", verdict, want)
	}
	lockstep(s.T).Through(node).Line(ui.ExitOK, "status")
	lockstep(s.T).Through(node).Line(ui.ExitOK, "ready")
	s.run(ui.ExitOK, "validate")
	node.Stop()
	s.sourceDown.Store(true)
	check("without the source")
}

func TestEvidence_ACLs(t *testing.T) {
	t.Parallel()
	shop := func(s *lossScene) { s.allow(s.src, reads("shop").Topics("one", "other").Groups("app")) }
	for name, c := range map[string]struct {
		arrange func(*lossScene)
		want    string
	}{
		"no ACL":          {func(*lossScene) {}, ""},
		"of other topics": {func(s *lossScene) { s.allow(s.src, reads("shop").Topics("other").Groups("other")) }, ""},
		"Lockstep's own":  {func(s *lossScene) { s.allow(s.src, reads("ANONYMOUS").Topics("one")) }, ""},
		"no authorizer on the source": {func(s *lossScene) {
			failACLs(s.src, kerr.SecurityDisabled)
			failACLs(s.dst, kerr.ClusterAuthorizationFailed)
		}, ""},
		"no authorizer on the target":  {func(s *lossScene) { shop(s); failACLs(s.dst, kerr.SecurityDisabled) }, ""},
		"none, and the target is mute": {func(s *lossScene) { failACLs(s.dst, kerr.ClusterAuthorizationFailed) }, ""},
		"the same":                     {func(s *lossScene) { shop(s); s.allow(s.dst, reads("shop").Topics("one").Groups("app")) }, ""},
		"wider on the target": {func(s *lossScene) {
			shop(s)
			s.allow(s.dst, reads("shop").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternPrefixed).Topics("o").Groups("a"))
		}, ""},
		"lacking": {shop, "warning: acls.sync is false, and the target lacks 2 ACLs"},
		"a prefix, in part": {func(s *lossScene) {
			s.allow(s.src, reads("shop").ResourcePatternType(kadm.ACLPatternPrefixed).Topics("t"))
			s.allow(s.dst, reads("shop").Topics("two"))
		}, "warning: acls.sync is false, and the target lacks 1 ACL "},
		"denied on the source": {func(s *lossScene) { failACLs(s.src, kerr.ClusterAuthorizationFailed) }, "note: acls.sync is false"},
		"denied on the target": {func(s *lossScene) { shop(s); failACLs(s.dst, kerr.ClusterAuthorizationFailed) }, "note: acls.sync is false"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				c.arrange(s)
				s.wantFinding("acls_off", c.want)
			})
		})
	}
}

func TestEvidence_Users(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		arrange func(*lossScene)
		want    string
	}{
		"no authorizer":   {func(s *lossScene) { failACLs(s.src, kerr.SecurityDisabled) }, "warning: SCRAM user shop SCRAM-SHA-256 "},
		"with an ACL":     {func(s *lossScene) { s.allow(s.src, reads("shop").Topics("one")) }, "warning: SCRAM user shop SCRAM-SHA-256 "},
		"of other topics": {func(s *lossScene) { s.allow(s.src, reads("shop").Topics("other")) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				s.addUsers(s.src, "shop", "both", "ANONYMOUS")
				s.addUsers(s.dst, "both")
				c.arrange(s)
				s.wantFinding("users_differ", c.want)
			})
		})
	}
}

func (s *lossScene) writeFramed(topic string) {
	s.Helper()
	if err := s.src.DeleteRecords(topic, 0, 100); err != nil {
		s.Fatal(err)
	}
	var records []*kgo.Record
	for range 5 {
		records = append(records, &kgo.Record{Topic: topic, Value: append(binary.BigEndian.AppendUint32([]byte{0}, 7), "an order"...)})
	}
	if err := kafkatest.NewClient(s.T, s.src).ProduceSync(s.Context(), records...).FirstErr(); err != nil {
		s.Fatal(err)
	}
}

func TestEvidence_SchemaIDs(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.writeFramed("three")
		s.wantFinding("schemas_unchecked", "warning: topic three with schema ids")
	})
}

func TestEvidence_FailsNoDrill(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		s.start()
		<-time.After(10 * time.Second)
		_, _, before := lockstep(t).With("-c", s.file).Run("drill", "run", "dr")
		s.addUsers(s.src, "shop")
		s.allow(s.src, reads("shop").Topics("one"))
		s.run(before, "drill run dr")
		s.run(ui.ExitOK, "failover plan dr", "SCRAM user shop", "lacks 1 ACL")
	})
}

func TestEvidence_EachRemedyEndsTheWarningOfSchemaIDs(t *testing.T) {
	t.Parallel()
	const registry = `schema_registry: {url: "http://127.0.0.1:1"}, brokers:`
	for name, edit := range map[string]*strings.Replacer{
		"one registry": strings.NewReplacer("brokers:", registry),
		"excluded":     strings.NewReplacer("name: dr,", "name: dr, schemas: {exclude: [three-value]},"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulateLoss(t, func(s *lossScene) {
				s.writeFramed("three")
				s.run(ui.ExitOK, "run --once")
				s.run(ui.ExitOK, "failover plan dr", "schema ids", "schema_registry", "schemas.exclude")
				s.file = clitest.TempFile(t, "lockstep.yaml", edit.Replace(clitest.ReadFile(t, s.file)))
				s.run(ui.ExitOK, "run --once")
				if out := s.run(ui.ExitOK, "failover plan dr"); strings.Contains(out, "schema") {
					t.Error(out)
				}
			})
		})
	}
}

func TestEvidence_IsNotRequestedWithoutDescribe(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		var requests atomic.Int32
		for _, c := range []*kafkatest.Fake{s.src, s.dst} {
			c.ControlKey(kmsg.DescribeCluster.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				return &kmsg.DescribeClusterResponse{Version: r.GetVersion()}, nil, r.(*kmsg.DescribeClusterRequest).IncludeClusterAuthorizedOperations
			})
			c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeACLs, kmsg.DescribeUserSCRAMCredentials}, Err: kerr.ClusterAuthorizationFailed, Count: -1,
				When: func(kmsg.Request) bool { return requests.Add(1) > 0 }})
		}
		node := s.start()
		<-time.After(3 * time.Minute)
		s.run(ui.ExitOK, "failover plan dr", "note: acls.sync is false")
		if n := requests.Load(); n > 0 || strings.Contains(node.Log(), "AUTHORIZATION") {
			t.Errorf("%d requests were denied\n%s", n, node.Log())
		}
	})
}

func TestEvidence_FailsNoFailover(t *testing.T) {
	t.Parallel()
	simulateLoss(t, func(s *lossScene) {
		ignore(s.T, s.src, kmsg.DescribeUserSCRAMCredentials, always)
		s.run(ui.ExitOK, "failover run dr --yes --timeout 4s")
	})
}

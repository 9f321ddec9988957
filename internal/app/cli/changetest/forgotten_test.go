package changetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/test/kafkatest"
)

// failOverWithoutAccess fails over a link that syncs neither ACLs nor quotas, and then turns both on.
func (w *world) failOverWithoutAccess(flags ...string) {
	complete := w.links
	w.links = strings.ReplaceAll(complete, "sync: true", "sync: false")
	w.start().failOver(flags...)
	w.links = complete
	w.node.Reload(w.links)
}

// lacks waits until topics diff fails for what is missing, and names all parts.
func (w *world) lacks(parts ...string) {
	w.t.Helper()
	w.says(w.lockstep().Await(patience, "topics diff dr", func(o clitest.Output) bool { return strings.Contains(o.Stdout, "missing") }).Stdout, parts...)
	w.lockstep().Want(1, "topics", "diff", w.link)
}

func (w *world) wantACLs(topic string, want []string) {
	w.t.Helper()
	if diff := cmp.Diff(want, w.dst.acls(topic)); diff != "" {
		w.t.Errorf("the ACLs of %s on the target: %s", topic, diff)
	}
}

func (c *cluster) revokeWrite(topic string) {
	c.t.Helper()
	_, err := c.admin.DeleteACLs(c.t.Context(), aclsOn(allowing(topic).Topics(topic), kadm.OpWrite))
	c.check(err)
}

func TestForgottenSync_AddsACLsAndQuotasAfterAFailover(t *testing.T) {
	simulate(t, func(w *world) {
		w.failOverWithoutAccess("--fence", "acl")
		w.dst.setQuota(old, 5e6)
		w.dst.deny(old)
		w.dst.configure(orders, "segment.ms", "86400000")
		w.src.grow(orders)
		own := w.dst.acls(old)
		w.lacks("User:t.orders WRITE topic t.orders", "user t.orders producer_byte_rate", "lockstep topics sync dr --kinds acls")
		w.restart()
		w.lacks("User:t.orders WRITE topic t.orders")
		w.refused("topics", "sync", w.link, "--kinds", "configs", "--yes")
		w.must("topics", "sync", w.link, "--dry-run")
		w.wantACLs(orders, nil)

		w.must("topics", "sync", w.link, "--yes")
		w.wantACLs(orders, w.src.acls(orders))
		w.wantACLs(old, slices.Concat(w.src.acls(old), own))
		all, err := w.dst.admin.DescribeACLs(w.t.Context(), aclsOn(kadm.NewACLs().Deny("User:*").DenyHosts().Topics(orders), kadm.OpWrite))
		w.dst.check(err)
		if len(all[0].Described) > 0 {
			w.t.Errorf("the fence was copied: %+v", all)
		}
		if w.dst.quota(orders) != 1e7 || w.dst.quota(old) != 5e6 || w.dst.config(orders, "segment.ms") != "86400000" || w.dst.topics()[orders] != 2 {
			w.t.Errorf("the target has %+v and %+v", w.dst.application(orders), w.dst.application(old))
		}

		w.t.Log("what is revoked on the target stays revoked")
		w.dst.revokeWrite(orders)
		w.dst.setQuota(orders, 0)
		w.refused("topics", "sync", w.link, "--yes")
		w.node.Stop()
		if out, _ := w.run("topics", "diff", w.link); strings.Contains(out, "missing") || strings.Contains(out, "translates differently") {
			w.t.Error(out)
		}
	}, orders, old)
}

func TestForgottenSync_CopiesNoThrottlingQuota(t *testing.T) {
	simulate(t, func(w *world) {
		w.failOverWithoutAccess("--fence", "quota")
		w.lacks("User:t.orders WRITE topic t.orders", "fence")
		w.must("topics", "sync", w.link, "--yes")
		got, err := w.dst.admin.DescribeClientQuotas(w.t.Context(), false, nil)
		if err != nil || len(got) > 0 {
			w.t.Errorf("the target has the quotas %+v: %v", got, err)
		}
	}, orders)
}

func TestForgottenSync_AddsOnlyTheACLsOfAWave(t *testing.T) {
	simulate(t, func(w *world) {
		_, err := w.src.admin.CreateACLs(w.t.Context(), allowing("t.").Topics("t.").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite))
		w.src.check(err)
		w.failOverWithoutAccess("--topics", orders)
		w.moved[orders] = true
		w.await(w.sameAccess)
		standby := w.dst.acls(old)
		w.lacks("User:t.orders WRITE topic t.orders", "User:t. WRITE topic t.orders", "lockstep topics sync dr:t.orders --kinds acls")
		w.must("topics", "sync", "dr:"+orders, "--yes")
		w.awaitPasses()
		w.wantACLs(orders, w.src.acls(orders))
		w.wantACLs(old, standby)
		w.wantACLs("t.", []string{"ALLOW WRITE TOPIC"})
		w.must("topics", "diff", w.link)
		w.refused("topics", "sync", "dr:"+orders, "--yes")

		w.must(w.discardFailover()...)
		w.await(func() error {
			if got := w.dst.acls(orders); !slices.Equal(got, standby) {
				return fmt.Errorf("the standby has %q", got)
			}
			return nil
		})
	}, orders, old)
}

func TestForgottenSync_AddsNothingAfterAFailback(t *testing.T) {
	simulate(t, func(w *world) {
		complete := w.links
		w.links = strings.ReplaceAll(complete, "sync: true", "sync: false")
		w.start().switchSides(func() {})
		w.links = strings.Replace(w.links, "sync: false", "sync: true", 2)
		w.restart()
		w.lockstep().Await(patience, "topics sync dr --yes", func(o clitest.Output) bool { return strings.Contains(o.Stderr, "is idle") })
		if got := w.src.acls(orders); got != nil {
			w.t.Errorf("the active cluster has %q", got)
		}
	}, orders)
}

func TestForgottenSync_NeedsTheSource(t *testing.T) {
	simulate(t, func(w *world) {
		w.failOverWithoutAccess()
		w.lacks("User:t.orders WRITE topic t.orders")
		w.src.Target.(*kafkatest.Fake).Close()
		w.lockstep().Line(3, "topics sync dr --yes", "both clusters must be reachable")
		w.lockstep().Line(1, "topics diff dr", "both clusters must be reachable")
	}, orders)
}

func TestForgottenSync_AddsTheQuotaOfAWavesUser(t *testing.T) {
	simulate(t, func(w *world) {
		complete := w.links
		w.links = strings.ReplaceAll(complete, "quotas: {sync: true}", "quotas: {sync: false}")
		w.start().awaitPasses()
		w.failOver("--topics", orders)
		w.node.Reload(complete)
		w.lacks("user t.orders producer_byte_rate", "lockstep topics sync dr:t.orders --kinds quotas")
		w.must("topics", "sync", "dr:"+orders, "--kinds", "quotas", "--yes")
		w.await(w.sameAccess)
	}, orders)
}

func TestForgottenSync_AddsADenyOnlyWithItsAllow(t *testing.T) {
	simulate(t, func(w *world) {
		w.src.deny(old)
		w.failOverWithoutAccess()
		w.lacks("deny User:t.old READ topic t.old")
		w.must("topics", "sync", w.link, "--yes")
		w.wantACLs(old, w.src.acls(old))

		want := w.dst.acls(orders)
		w.src.deny(orders) // keeps the application from the old source
		w.says(w.refused("topics", "sync", w.link, "--yes"), "deny User:t.orders READ topic t.orders", "if it is meant for the target too")
		w.wantACLs(orders, want)
	}, orders, old)
}

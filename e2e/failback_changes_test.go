package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"lockstep/internal/test/kafkatest"
)

// What is changed on the standby applies at home, also after an aborted and a killed failback.
func TestFailback_ChangesOnTheStandbyComeHome(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := guardedPair(t, kafkatest.Kafka4, kafkatest.Kafka4)
	r, c := newRound(t, src, dst, 1)
	retired := kafkatest.Topic(t, src, kafkatest.TopicOptions{Partitions: 2})
	for i := range c.links {
		c.links[i].include = linkBetween(src, dst, []string{r.topic, retired}).links[0].include
		c.links[i].more = append(c.links[i].more, "acls: {sync: true}", "quotas: {sync: true}")
	}
	for _, on := range []*kafkatest.Cluster{src, dst} {
		grant(t, on, aclOf().Topics("*").Groups("*").TransactionalIDs("*").Clusters().Allow("User:lockstep").AllowHosts("*").Operations(kadm.OpAll))
	}
	c.primaryMore, c.backupUser = sasl("lockstep"), "lockstep"
	access := func(users ...string) *kadm.ACLBuilder {
		return aclOf().Topics(r.topic).Allow(users...).AllowHosts("*").Operations(kadm.OpRead, kadm.OpWrite)
	}
	const rate = "consumer_byte_rate"
	has := func(on *kafkatest.Cluster, want string) {
		t.Helper()
		kafkatest.Eventually(t, 20*time.Second, func() (bool, string) {
			var acls []string
			results, err := on.Kadm().DescribeACLs(t.Context(), access("User:ann", "User:bob"))
			for _, result := range results {
				for _, a := range result.Described {
					acls = append(acls, fmt.Sprint(a.Principal, " ", a.Operation))
				}
			}
			slices.Sort(acls)
			got := fmt.Sprintf("%v %s %v", acls, ownSetting(t, on, r.topic, "retention.ms"), quotaOf(t, on, "bob", rate))
			return err == nil && got == want, fmt.Sprintf("%s, want %s; %v", got, want, err)
		})
	}
	grant(t, src, access("User:ann", "User:bob"))
	setTopic(t, src, r.topic, map[string]string{"retention.ms": "90000000"})
	setQuota(t, src, "bob", rate, 1000)
	r.write(src, 0, 10)
	kafkatest.Produce(t, src, retired, 1, kafkatest.Records(10, 1))
	r.s = newService(t, c).start()
	r.s.copied(src, r.topic, retired)
	has(dst, "[User:ann READ User:bob READ] -1 1000")
	r.turns("failover", "run", r.s.link(), "--planned", "--quiet", "0.3")

	setTopic(t, dst, r.topic, map[string]string{"retention.ms": "80000000"})
	setQuota(t, dst, "bob", rate, 2000)
	if _, err := dst.Kadm().DeleteTopic(t.Context(), retired); err != nil {
		t.Fatal(err)
	}
	revoke(t, dst, access("User:ann"))
	r.s.command("failback", "plan", r.s.link()).show(t).want(t, 0).says(t, "gets 2 ACL changes", "gets 1 topic config change", "1000 to 2000", retired)
	dies := func(point string) {
		r.s.command(failsAt+point+":1", "failback", "run", r.s.link(), "--quiet", "0.3", "--yes").want(t, -1)
	}
	dies("failover_after_positions")
	r.turns("failback", "abort", r.s.link(), "--take-over")
	has(src, "[User:ann READ User:ann WRITE User:bob READ User:bob WRITE] 90000000 1000")
	dies("failover_after_release")
	r.turns("failback", "resume", r.s.link(), "--take-over")
	has(src, "[User:bob READ User:bob WRITE] 80000000 2000")

	r.write(dst, 0, 10)
	r.back().copied(dst, r.topic)
	r.turns("failover", "run", r.back().link(), "--planned", "--quiet", "0.3")
	r.turns("failback", "run", r.back().link(), "--quiet", "0.3")
	has(dst, "[User:bob READ] -1 2000")
	has(src, "[User:bob READ User:bob WRITE] 80000000 2000")
	r.s.copied(src, r.topic, retired)
	r.s.equal(src, dst, retired)
	r.s.awaitVerdicts("yes")
}

package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/service/servicetest"
	"lockstep/internal/app/ui"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
	"lockstep/topicsync/acl"
	"lockstep/topicsync/configs"
	"lockstep/topicsync/quota"
)

// site is a cluster on which an operator changes the ACLs and configs of one topic, and quotas.
type site struct {
	t     *testing.T
	c     *kafka.Cluster
	topic string
}

func newSite(t *testing.T, f *kafkatest.Fake, topic string) site {
	c := linktest.Dial(t, "site", f)
	return site{t, c, topic}
}

// change takes "READ user", "WRITE user", "config key value" and "quota user rate". A leading minus removes it.
func (s site) change(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		line, remove := strings.CutPrefix(line, "-")
		var errs []error
		switch w := strings.Fields(line); w[0] {
		case "config":
			setting := configs.Setting{Topic: s.topic, Key: w[1]}
			if !remove {
				setting.Value = &w[2]
			}
			errs = configs.Write(s.t.Context(), s.c, []configs.Setting{setting})
		case "quota":
			l := quota.Limit{Of: []quota.Component{{Type: "user", Name: &w[1]}}, Key: "producer_byte_rate"}
			if !remove {
				errs = append(errs, json.Unmarshal([]byte(w[2]), &l.Value))
			}
			errs = append(errs, quota.Write(s.t.Context(), s.c, []quota.Limit{l})...)
		default:
			op, err := kmsg.ParseACLOperation(w[0])
			write := acl.Create
			if remove {
				write = acl.Remove
			}
			errs = append(write(s.t.Context(), s.c, []acl.Binding{{Type: kmsg.ACLResourceTypeTopic, Name: s.topic,
				Pattern: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:" + w[1], Host: "*", Operation: op}}), err)
		}
		if err := errors.Join(errs...); err != nil {
			s.t.Fatal(line, err)
		}
	}
}

// has waits for exactly these lines. Of the configs it compares retention.ms and segment.*.
func (s site) has(want ...string) {
	s.t.Helper()
	kafkatest.Eventually(s.t, 20*time.Second, func() (bool, string) {
		var got []string
		acls, aclErr := acl.Read(s.t.Context(), s.c)
		for _, b := range acls {
			if b.Name == s.topic {
				got = append(got, fmt.Sprint(b.Operation, " ", strings.TrimPrefix(b.Principal, "User:")))
			}
		}
		limits, quotaErr := quota.Read(s.t.Context(), s.c)
		for _, l := range limits {
			got = append(got, fmt.Sprint("quota ", strings.Fields(l.String())[1], " ", *l.Value))
		}
		topic := configs.Read(s.t.Context(), s.c, []string{s.topic}, nil, false)[s.topic]
		for key, value := range topic.Explicit {
			if key == "retention.ms" || strings.HasPrefix(key, "segment.") {
				got = append(got, "config "+key+" "+value)
			}
		}
		slices.Sort(got)
		diff, err := cmp.Diff(slices.Sorted(slices.Values(want)), got), errors.Join(aclErr, quotaErr, topic.Err)
		return diff == "" && err == nil, fmt.Sprint("-want +got: ", diff, err)
	})
}

// trip is a link and its reverse link between two sites.
type trip struct {
	*servicetest.Node
	t             *testing.T
	home, standby site
}

const syncsAll = ", acls: {sync: true}, quotas: {sync: true}"

func tripLinks(prefix, backKeys string) string {
	return "  - {name: dr, source: a, target: b, topics: {include: ['.*'], rename: '" + prefix + "{topic}'}, groups: {interval: 500ms}" + syncsAll + "}\n" +
		"  - {name: dr-back, source: b, target: a, reverse_of: dr, topics: {include: ['.*']}, groups: {interval: 500ms}" + backKeys + "}\n"
}

// startTrip copies topic orders, which has these lines at home.
func startTrip(t *testing.T, prefix, backKeys string, lines ...string) trip {
	src, dst := kafkatest.FakePair(t)
	r := trip{t: t, home: newSite(t, src, "orders"), standby: newSite(t, dst, prefix+"orders")}
	kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders", Partitions: 1})
	rs, _ := numbered("old", 20)
	kafkatest.Produce(t, src, "orders", 0, rs)
	r.home.change(lines...)
	r.Node = servicetest.StartBetween(t, src, dst, tripLinks(prefix, backKeys))
	r.Await("dr:orders/0 copying")
	return r
}

// failOver waits until a planned failover is safe, and runs it.
func (r trip) failOver(link string, args ...string) {
	r.t.Helper()
	kafkatest.Eventually(r.t, 20*time.Second, func() (bool, string) {
		out, errs, code := lockstep(r.t).Run("failover", "plan", link, "--planned", "-c", r.File)
		return code == ui.ExitOK && !strings.Contains(out, "no comparison"), out + errs
	})
	lockstep(r.t).For(r.Node).Want(ui.ExitOK, append([]string{"failover", "run", link, "--planned", "--quiet", "0.1", "--yes"}, args...)...)
}

func (r trip) failBack(link string) {
	r.t.Helper()
	lockstep(r.t).For(r.Node).Want(ui.ExitOK, "failback", "run", link, "--quiet", "0.1", "--yes", "--export", filepath.Join(r.t.TempDir(), "%s"))
}

// plans compares the items of a failback plan's causes, by kind, and checks that its text has them.
func (r trip) plans(link string, want map[string][]string) {
	r.t.Helper()
	plan := clitest.JSON[api.FailoverPlan](lockstep(r.t).For(r.Node), "failback", "plan", link)
	text, _, _ := lockstep(r.t).Run("failback", "plan", link, "-c", r.File)
	got := make(map[string][]string)
	for _, c := range plan.Plan.Causes {
		for _, item := range c.Items {
			if got[c.Kind] = append(got[c.Kind], item); !strings.Contains(strings.Join(strings.Fields(text), " "), item) {
				r.t.Errorf("the text lacks %q:\n%s", item, text)
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		r.t.Errorf("-want +got: %s\n%s", diff, text)
	}
}

func onOrders(verb, grant string) string {
	return verb + " allow User:" + grant + " topic orders (literal) from *"
}

//lockstep:race
func TestFailback_ChangesComeHome(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		r := startTrip(t, "a.", syncsAll, "READ ann", "READ bob", "WRITE cy", "WRITE di", "quota ann 1000", "quota bob 1000",
			"config retention.ms 90000000", "config segment.ms 700000")
		r.standby.has("READ ann", "READ bob", "quota ann 1000", "quota bob 1000", "config retention.ms -1", "config segment.ms 700000")
		r.failOver("dr", "--fence", "quota")
		r.standby.change("-READ ann", "-WRITE cy", "READ eve", "quota ann 2000", "-quota bob", "config retention.ms 80000000", "-config segment.ms")
		r.plans("dr", map[string][]string{
			"acls_changed":    {onOrders("remove", "ann READ"), onOrders("remove", "cy WRITE"), onOrders("add", "eve READ")},
			"configs_changed": {"orders retention.ms: 90000000 to 80000000", "orders segment.ms: 700000 to unset"},
			"quotas_changed":  {"user ann producer_byte_rate: 1000 to 2000", "user bob producer_byte_rate: 1000 to unset"},
		})
		r.failBack("dr")
		r.home.has("READ bob", "READ eve", "WRITE di", "quota ann 2000", "config retention.ms 80000000")

		r.standby.change("-READ bob", "-WRITE di", "config retention.ms 95000000")
		lockstep(t).For(r.Node).Want(ui.ExitOK, "topics", "sync", "dr-back", "--kinds", "partitions", "--yes").Text() // starts an ordinary pass
		r.home.has("READ eve", "quota ann 2000", "config retention.ms 95000000")
		r.failOver("dr-back")

		r.home.change("-READ eve", "READ ann", "quota ann 3000", "quota bob 500", "config segment.ms 800000")
		r.failBack("dr-back")
		r.standby.has("READ ann", "quota ann 3000", "quota bob 500", "config retention.ms -1", "config segment.ms 800000")
		r.failOver("dr")
		r.standby.has("READ ann", "quota ann 3000", "quota bob 500", "config retention.ms 95000000", "config segment.ms 800000")
		r.plans("dr", map[string][]string{})
	})
}

func TestFailback_ChangesAtHomeStay(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	r := startTrip(t, "", syncsAll, "READ ann", "WRITE bob", "WRITE cy", "quota ann 1000", "config retention.ms 90000000", "config segment.ms 700000")
	r.standby.has("READ ann", "quota ann 1000", "config retention.ms -1", "config segment.ms 700000")
	r.failOver("dr")
	r.home.change("-READ ann", "-WRITE bob", "READ di", "-quota ann", "quota di 500", "config retention.ms 99000000", "-config segment.ms")
	r.plans("dr", map[string][]string{
		"acls_kept":    {onOrders("add", "ann READ"), onOrders("add", "bob WRITE")},
		"configs_kept": {"orders retention.ms: 99000000 to 90000000", "orders segment.ms: unset to 700000"},
		"quotas_kept":  {"user ann producer_byte_rate: unset to 1000"},
	})
	r.failBack("dr")
	r.home.change("-WRITE cy")
	r.failOver("dr-back")
	r.home.has("READ di", "quota di 500", "config retention.ms 99000000")
	r.failBack("dr-back")
	r.standby.has("READ di", "quota di 500", "config retention.ms -1")
}

func TestFailback_NamesWhatTheReverseLinkDoesNotSync(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		r := startTrip(t, "", ", configs: {sync: false}", "READ ann", "READ bob", "quota ann 1000", "config retention.ms 90000000")
		r.standby.has("READ ann", "READ bob", "quota ann 1000", "config retention.ms -1")
		r.failOver("dr")
		r.standby.change("-READ ann", "-quota ann", "config retention.ms 95000000")
		r.plans("dr", map[string][]string{
			"acls_not_synced":    {onOrders("remove", "ann READ")},
			"configs_not_synced": {"orders retention.ms: 90000000 to 95000000"},
			"quotas_not_synced":  {"user ann producer_byte_rate: 1000 to unset"},
		})
		r.failBack("dr")
		r.home.has("READ ann", "READ bob", "quota ann 1000", "config retention.ms 90000000")
		r.Reload(tripLinks("", syncsAll))
		r.home.has("READ bob", "config retention.ms 95000000")
	})
}

func TestFailback_TopicDeletedOnTheStandby(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	for _, when := range []string{"before", "after", "recreated"} {
		t.Run(when, func(t *testing.T) {
			t.Parallel()
			r := startTrip(t, "a.", syncsAll)
			rs, want := numbered("retired", 20)
			kafkatest.Topic(t, r.Src, kafkatest.TopicOptions{Name: "retired", Partitions: 1})
			kafkatest.Produce(t, r.Src, "retired", 0, rs)
			r.Await("dr:orders/0 copying", "dr:retired/0 copying")
			remove := func(c *kafkatest.Fake, topic string) {
				if _, err := kadm.NewClient(c.Admin()).DeleteTopic(t.Context(), topic); err != nil {
					t.Fatal(err)
				}
			}
			r.failOver("dr")
			switch when {
			case "before":
				remove(r.Dst, "a.retired")
				r.plans("dr", map[string][]string{"topics_deleted": {"retired"}})
				r.failBack("dr")
			case "after":
				r.failBack("dr")
				remove(r.Dst, "a.retired")
			case "recreated":
				remove(r.Dst, "a.retired")
				kafkatest.Topic(t, r.Dst, kafkatest.TopicOptions{Name: "a.retired", Partitions: 1})
				r.plans("dr", map[string][]string{"topics_recreated": {"retired"}})
				lockstep(t).For(r.Node).Want(ui.ExitRefused, "failback", "run", "dr", "--yes")
				holds(t, r.Src, "retired", want...)
				remove(r.Src, "retired")
				r.failBack("dr")
				want = nil
			}
			r.failOver("dr-back")
			r.failBack("dr-back")
			rs, later := numbered("later", 2)
			kafkatest.Produce(t, r.Src, "retired", 0, rs)
			r.failOver("dr")
			holds(t, r.Src, "retired", append(want, later...)...)
			holds(t, r.Dst, "a.retired", append(want, later...)...)
		})
	}
}

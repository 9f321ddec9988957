package e2e

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

// An administrator signs in, finds the brokers' data on every page, and fails over by clicking.
func TestConsole_EveryPageAndAFailover(t *testing.T) {
	t.Parallel()
	src, dst := pair(t)
	wide := kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: kafkatest.TopicName(t) + "-wide", Partitions: 50})
	groups := []string{"<img src=x onerror=alert(1)>", "../a/b%2F c#d?e=f&g"}
	c := newConsoleScene(t, src, dst, groups, func(f *conf) { f.links[0].include = append(f.links[0].include, exactly(wide)) })
	lane := laneKey(c.topic, 0)

	b, signedIn := c.keys.open(c.service)
	b.sendToken("not-one-of-the-tokens")
	b.shows("[role=alert]", "not valid")
	b.screenshot("sign-in")
	b.sendToken(c.keys.tokens["admin"])
	b.showsPage("Overview")
	signedIn()
	b.shows("header", "the-admin")

	b.visit("Topics")
	b.showsRow(row{"Topic": wide, "State": "copying", "Source partitions": "50", "Target partitions": "50"})
	b.screenshot("topics")
	b.click("link", wide)
	b.shows("main", "50 copying", "All 50 lanes", "No known difference")

	b.visit("Lanes")
	for _, step := range []struct {
		button, says string
		rows         int
	}{{"Next", "51–52 of 52", 2}, {"Previous", "1–50 of 52", 50}} {
		b.click("button", step.button)
		b.shows("main", step.says)
		if rows := b.rows(); len(rows) != step.rows {
			t.Errorf("the page %s has %d rows", step.says, len(rows))
		}
	}
	b.screenshot("lanes")
	b.fill("searchbox", "Search", strings.ToUpper(lane[len(lane)-12:]))
	b.shows("main", "1–1 of 1")
	srcEnd, dstEnd := fmt.Sprint(kafkatest.End(t, src, c.topic, 0)), fmt.Sprint(kafkatest.End(t, dst, c.topic, 0))
	b.showsRow(row{"Lane": lane, "State": "copying", "Lag (records)": "0", "Source offset": srcEnd, "Target offset": dstEnd})
	b.click("link", lane)
	b.shows("main", "Log start offset 130", "High watermark "+srcEnd, "Next offset to write "+dstEnd)
	b.screenshot("lane")

	b.visit("Gaps")
	b.showsRow(row{"Lane": lane, "From offset": "100", "To (exclusive)": "130", "Offsets": "30"})
	b.screenshot("gaps")

	for _, group := range groups {
		b.visit("Groups")
		b.showsRow(row{"Group": group, "Partitions": "1", "Lag (records)": "50"})
		b.hasNoImage()
		b.screenshot("groups")
		b.click("link", group)
		b.shows("main h2", group)
		source, target := fmt.Sprint(committedAt(t, src, group, c.topic, 0)), fmt.Sprint(committedAt(t, dst, group, c.topic, 0))
		b.showsRow(row{"Lane": lane, "Source offset": source, "Translated offset": target, "Target offset": target})
		b.hasNoImage()
		b.screenshot("group")
	}

	b.visit("Nodes")
	b.shows("main", "This node runs alone")
	b.screenshot("nodes")

	b.visit("Verification")
	b.confirm("Run verification", c.link())
	b.shows("main", "Result: equal. 70 records compared", "the-admin")
	b.screenshot("verification")

	b.visit("Drills")
	b.confirm("Run drill", c.link())
	b.showsPage("Drill")
	b.showsRow(row{"Check": "translation", "Result": "ok"})
	b.screenshot("drill")
	b.visit("Drills")
	b.showsRow(row{"By": "the-admin", "Result": c.linkStatus().Drill.Result})
	b.screenshot("drills")

	b.visit("Overview")
	c.drawsCharts(b)
	b.answers("Yes")
	b.shows("main", c.link(), "primary → backup", "What would I lose? 0 records", "52 copying", "2 synced")
	b.screenshot("overview")

	b.click("link", "Plan failover")
	b.planUnplanned()
	b.shows("main", "Is this failover safe? Yes")
	for _, wrong := range []string{"", c.link()[1:], strings.ToUpper(c.link()), c.link() + "x"} {
		b.fill("textbox", c.confirmLabel(), wrong)
		if !b.control("button", "Fail over").disabled {
			t.Fatalf("the name %q enables the button", wrong)
		}
	}
	b.fill("textbox", "Reason (optional)", "<b>a test</b>")
	b.fill("textbox", c.confirmLabel(), c.link())
	b.screenshot("failover-plan")
	stand(t, src, groups[0], at(c.topic, 0, 175))
	c.awaitStands(dst, groups[0], at(c.topic, 0, 145))
	b.click("button", "Fail over")
	b.shows("main", "It is complete.", "by the-admin: <b>a test</b>")
	b.screenshot("failover-done")
	b.visit("Overview")
	b.answers("Already failed over")
	b.shows(".cause.bad", "no standby")
	b.visit("Changes")
	b.showsRow(row{"By": "the-admin", "Action": "failover", "Reason": "<b>a test</b>"})

	if runs, err := c.client.FailoverRuns(t.Context(), c.link()); err != nil || len(runs) != 1 || runs[0].State != model.RunDone {
		t.Errorf("the service has the runs %+v, %v; want one that is done", runs, err)
	}
	c.resumesAt(groups[0], kafkatest.Read(t, src, c.topic, 0, true)[175-130].Value)
	c.resumesAt(groups[1], kafkatest.Read(t, src, c.topic, 0, true)[150-130].Value)
}

// hasNoImage fails if a name became markup.
func (b *browser) hasNoImage() {
	b.t.Helper()
	if n := evaluate[int](b, `document.querySelectorAll("main img, [onerror]").length`); n > 0 {
		b.t.Errorf("the page has %d images", n)
	}
}

// resumesAt checks the record at a group's committed offset on the target.
func (c *consoleScene) resumesAt(group string, value []byte) {
	c.t.Helper()
	offset := committedAt(c.t, c.dst, group, c.topic, 0)
	if got := recordAt(c.t, c.dst, c.topic, 0, offset); string(got.Value) != string(value) {
		c.t.Errorf("group %s resumes at offset %d with %q, want %q", group, offset, got.Value, value)
	}
}

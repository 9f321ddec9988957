package demo

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/api"
	"lockstep/checkpoint"
	"lockstep/internal/app/ui"
)

// story is what happens, from top to bottom.
func (d *demo) story() []chapter {
	return []chapter{
		{d.ordinaryDay, "An ordinary day",
			"Two Kafka clusters run here, both simulated: a primary and a backup. A shop writes orders and payments to the primary, and the " +
				"groups shipping and billing read them. Lockstep copies every record to the backup, and syncs the committed offsets."},
		{d.lightsOut, "The primary fails",
			"Now the site of the primary loses power in the middle of the traffic. Its brokers are gone at once, and with them the shop, its " +
				"groups and Lockstep itself. Nothing shuts down cleanly."},
		{d.mayItBe, "Is it safe to switch?",
			"Only the backup is left, and what it holds is enough to plan a failover. The plan changes nothing. How many records are " +
				"lost is not known until the primary responds again."},
		{d.takeOver, "The backup takes over",
			"One command stops and fences the old link, finds each partition's end offset, and commits the groups' offsets. It may be " +
				"interrupted at any step, and resumed from another machine."},
		{d.openAgain, "The shop opens again",
			"The shop and its groups restart on the backup. Each group must resume at the record after the last one that it had " +
				"committed on the primary: none skipped, none read twice."},
		{d.turnRound, "The old primary comes back",
			"The site has power again, and the disks of its brokers are intact. A failback makes the old primary the standby of the backup. The " +
				"records that were never copied from it can be counted now, and are exported first."},
		{d.goHome, "Back to the primary",
			"Nothing is broken this time, so nothing may be lost. The shop closes for a moment, a planned failover waits until the last record " +
				"is copied, and the shop opens on the primary."},
		{d.compare, "Both clusters compared",
			"The backup becomes the standby again. Then every record of both clusters is compared: key, value, time, headers and order. Only the " +
				"primary may hold more, and only what was exported before."},
	}
}

// ordinaryDay lets everything run until there is something to see.
func (d *demo) ordinaryDay(ctx context.Context) (err error) {
	if err := steadyWorkload().createTopics(d.primary, nil); err != nil {
		return err
	}
	if err := d.copier.start(ctx); err != nil {
		return err
	}
	d.shop, err = openShop(d.primary, steadyWorkload(), map[demoPart]int{})
	if err != nil {
		return err
	}
	if err := d.copier.copied(ctx, demoLink, func(l api.Lane) bool { return l.CopiedRecords >= 500 }); err != nil {
		return err
	}
	for _, r := range d.shop.readers {
		if _, err := r.awaitFirst(ctx); err != nil {
			return err
		}
		if err := d.copier.groupIs(ctx, demoLink, r.name, func(g api.GroupDetail) bool { return g.State == string(checkpoint.StateSynced) }); err != nil {
			return err
		}
	}
	if err := d.run(ctx, "lag"); err != nil {
		return err
	}
	return d.run(ctx, "groups", "list")
}

// lightsOut ends the copier first and the brokers a moment later, so that some records are written and never arrive.
func (d *demo) lightsOut(ctx context.Context) error {
	if err := d.shop.pause(); err != nil {
		return err
	}
	if err := d.groupsFollow(ctx); err != nil {
		return err
	}
	d.copier.kill()
	if err := d.shop.writer.writes(ctx, 10); err != nil {
		return err
	}
	d.shop.writer.betweenTransactions(d.primary.crash) // an open one would delay the failback until its timeout
	d.shop.die()
	d.say("The primary is down. Its last records were never copied. What both groups had committed did reach the backup: that takes " +
		"about two seconds.")
	return nil
}

// groupsFollow waits until the backup has both groups where they have committed, and records behind that. A commit that lockstep
// has not seen when the source dies is lost, and its group reads a few records again.
func (d *demo) groupsFollow(ctx context.Context) error {
	all := make(map[demoPart]int64)
	for _, r := range d.shop.readers {
		at := r.committed()
		maps.Copy(all, at)
		if err := d.copier.groupIs(ctx, demoLink, r.name, func(g api.GroupDetail) bool { return standsAt(g, at) }); err != nil {
			return err
		}
	}
	return d.copier.copied(ctx, demoLink, func(l api.Lane) bool { return l.SourceOffset > all[demoPart{l.Topic, l.Partition}]+20 })
}

// mayItBe shows the plan of a failover.
func (d *demo) mayItBe(ctx context.Context) error {
	return d.run(ctx, "failover", "plan", demoLink)
}

// takeOver carries the failover out.
func (d *demo) takeOver(ctx context.Context) error {
	return d.run(ctx, "failover", "run", demoLink, "--yes")
}

// openAgain moves the shop to the backup and checks where its groups resume.
func (d *demo) openAgain(ctx context.Context) error {
	return d.moveShop(ctx, d.backup, steadyWorkload(), true)
}

// moveShop opens the shop on another cluster, and shows where each group resumes. With exact, that must be the record after its last one.
func (d *demo) moveShop(ctx context.Context, to *demoCluster, load workload, exact bool) (err error) {
	before := d.shop
	d.shop, err = openShop(to, load, before.writer.last)
	if err != nil {
		return err
	}
	rows := &ui.Table{Head: []string{"GROUP", "PARTITION", "LAST ON " + strings.ToUpper(before.at.name), "OFFSET", "NEXT ON " + strings.ToUpper(to.name), "OFFSET"}}
	for i, r := range d.shop.readers {
		next, err := r.awaitFirst(ctx)
		if err != nil {
			return err
		}
		for _, p := range demoParts(r.topic) {
			last := cmp.Or(before.readers[i].last[p], &kgo.Record{Value: []byte("nothing"), Offset: -1})
			if exact && numberOf(next[p]) != numberOf(last)+1 {
				return fmt.Errorf("group %s committed %q of %s last, and resumes at %q", r.name, last.Value, p, next[p].Value)
			}
			rows.Add(r.name, p.String(), string(last.Value), strconv.FormatInt(last.Offset, 10), string(next[p].Value), strconv.FormatInt(next[p].Offset, 10))
		}
	}
	if err := d.showTable(rows); err != nil || !exact {
		return err
	}
	d.say("Checked: it is the very next record in each of the %d partitions.", len(rows.Rows))
	return nil
}

package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
	"lockstep/internal/feature/archive"
)

const archiveConfig = `archives:
  - name: vault
    source: primary
    url: ./vault   # or s3://bucket/kafka
    key: file:vault.key
    topics: {include: [".*"]}
    every: 1s
`

// archiveDemo deletes the topic payments, and restores it.
type archiveDemo struct {
	*demo
	before paymentsState // when the topic was deleted
	until  string        // the last time at which the archive has the topic
}

// paymentsState is the topic's committed records, and the committed offsets of its group.
type paymentsState struct {
	records map[demoPart][]*kgo.Record
	offsets map[demoPart]int64
}

// RunArchive is Run for the demo of an archive.
func RunArchive(ctx context.Context, in io.Reader, out io.Writer, waits bool) error {
	return play(ctx, newTalk(in, out, waits), (*demo).openArchive, (*demo).archiveStory)
}

func (d *demo) archiveStory() []chapter {
	a := &archiveDemo{demo: d}
	return []chapter{
		{a.startArchive, "An archive",
			"One simulated Kafka cluster runs here. A shop writes orders and payments, and the groups shipping and billing read them. Every " +
				"second, Lockstep adds the new records and committed offsets to an encrypted archive in a directory."},
		{a.deletePayments, "A topic is deleted",
			"The shop closes for maintenance, with some payments still unread. Then an operator deletes the topic payments by mistake. " +
				"Kafka removes its records, and the committed offsets of billing with them."},
		{a.findPayments, "What the archive holds",
			"The archive lists each topic with the times to which it can be restored. The row of payments has ended."},
		{a.restorePayments, "The restore",
			"One command creates the topic as it was at that time, copies and verifies its records, and commits the group's offsets. It " +
				"needs only the archive and its key. The topic orders is left alone."},
		{a.comparePayments, "Before and after",
			"Every record is compared with what the topic held: key, value, time, headers and order. The offsets are new, because " +
				"aborted transactions are not restored, so the committed offsets must have been translated."},
		{a.reopen, "The shop opens again",
			"Each group must resume at the record after the last one that it had committed: none skipped, none read twice."},
	}
}

func (d *demo) openArchive(dir string) (err error) {
	d.primary, err = newDemoCluster("primary", dir)
	if err != nil {
		return err
	}
	port, err := demoPort()
	if err != nil {
		return err
	}
	d.copier, err = newCopier(dir, loopback(port), archiveConfig, d.primary)
	return err
}

func (a *archiveDemo) startArchive(ctx context.Context) (err error) {
	if err := steadyWorkload().createTopics(a.primary, nil); err != nil {
		return err
	}
	if err := a.run(ctx, "archive", "keygen", "vault.key"); err != nil {
		return err
	}
	a.show(archiveConfig)
	a.shop, err = openShop(a.primary, steadyWorkload(), map[demoPart]int{})
	if err != nil {
		return err
	}
	if err := a.copier.start(ctx); err != nil {
		return err
	}
	a.show("$ lockstep run &")
	for _, r := range a.shop.readers {
		if _, err := r.awaitFirst(ctx); err != nil {
			return err
		}
	}
	if err := a.awaitArchived(ctx); err != nil {
		return err
	}
	return a.run(ctx, "status")
}

// awaitArchived waits until the archive has what the cluster holds now. The first commit after now may have read the cluster
// earlier, so it waits for two.
func (a *archiveDemo) awaitArchived(ctx context.Context) error {
	after, commits := time.Now(), 0
	return poll(ctx, "the archive has a complete commit", func() (bool, error) {
		status, err := a.copier.client.Status(ctx)
		if err == nil && len(status.Archives) == 1 && status.Archives[0].CompleteAt.After(after) {
			after, commits = status.Archives[0].CompleteAt, commits+1
		}
		return commits == 2, err
	})
}

func (a *archiveDemo) deletePayments(ctx context.Context) (err error) {
	if err := a.shop.pause(); err != nil {
		return err
	}
	if err := a.shop.writer.writes(ctx, 10); err != nil {
		return err
	}
	if err := a.shop.close(); err != nil {
		return err
	}
	a.before, err = readPayments(ctx, a.primary)
	if err != nil {
		return err
	}
	if err := a.awaitArchived(ctx); err != nil {
		return err
	}
	err = withAdmin(a.primary, func(admin *kadm.Client) error {
		if _, err := admin.DeleteTopic(ctx, paymentsTopic); err != nil {
			return err
		}
		topics, err := admin.ListTopics(ctx)
		if topics.Has(paymentsTopic) {
			return fmt.Errorf("topic %s was not deleted", paymentsTopic)
		}
		return err
	})
	if err != nil {
		return err
	}
	left, err := billingOffsets(ctx, a.primary)
	if err != nil {
		return err
	}
	if len(left) > 0 {
		return fmt.Errorf("group %s still has the committed offsets %v", paymentsGroup, left)
	}
	a.say("Checked: the topic is gone with its %d records, and billing has no committed offset.", a.before.count())
	return nil
}

func (a *archiveDemo) findPayments(ctx context.Context) error {
	list := []string{"archive", "list", "./vault", "--key", "vault.key"}
	err := poll(ctx, "the archive notices the deletion", func() (bool, error) {
		text, err := a.copier.command(ctx, append(list, "-o", "json")...)
		if err != nil {
			return false, err
		}
		var listed struct {
			Topics []struct {
				Name string `json:"name"`
				archive.Period
			} `json:"topics"`
		}
		err = json.Unmarshal([]byte(text), &listed)
		for _, t := range listed.Topics {
			if t.Name == paymentsTopic && t.Ended {
				a.until = archive.TimeText(t.Until)
			}
		}
		return a.until != "", err
	})
	if err != nil {
		return err
	}
	return a.run(ctx, list...)
}

func (a *archiveDemo) restorePayments(ctx context.Context) error {
	return a.run(ctx, "restore", "./vault", "--key", "vault.key", "--to", "primary", "--topics", paymentsTopic, "--at", a.until, "--yes")
}

func (a *archiveDemo) comparePayments(ctx context.Context) error {
	after, err := readPayments(ctx, a.primary)
	if err != nil {
		return err
	}
	if err := a.before.restoredAs(after); err != nil {
		return err
	}
	rows := &ui.Table{Head: []string{"PARTITION", "RECORDS BEFORE", "AFTER", "COMMITTED OFFSET BEFORE", "AFTER"}}
	for _, p := range demoParts(paymentsTopic) {
		rows.Add(p.String(), strconv.Itoa(len(a.before.records[p])), strconv.Itoa(len(after.records[p])),
			strconv.FormatInt(a.before.offsets[p], 10), strconv.FormatInt(after.offsets[p], 10))
	}
	if err := a.showTable(rows); err != nil {
		return err
	}
	a.say("Checked: all %d records are back, and so is each committed offset of billing, at the same record.", after.count())
	return nil
}

func (a *archiveDemo) reopen(ctx context.Context) error {
	if err := a.moveShop(ctx, a.primary, steadyWorkload(), true); err != nil {
		return err
	}
	a.say("Every check held. docs/archive.md shows how to do this with your cluster.")
	return nil
}

func (s paymentsState) count() (n int) {
	for records := range maps.Values(s.records) {
		n += len(records)
	}
	return n
}

// restoredAs checks that after has the same records, and that its group has the same ones left to read.
func (s paymentsState) restoredAs(after paymentsState) error {
	for _, p := range demoParts(paymentsTopic) {
		if !slices.EqualFunc(s.records[p], after.records[p], func(x, y *kgo.Record) bool { return identity(x) == identity(y) }) {
			return fmt.Errorf("%s had %d records, and the %d restored ones differ from them", p, len(s.records[p]), len(after.records[p]))
		}
		if _, ok := after.offsets[p]; !ok {
			return fmt.Errorf("group %s has no committed offset for %s", paymentsGroup, p)
		}
		if want, got := s.consumed(p), after.consumed(p); got != want {
			return fmt.Errorf("group %s had consumed %d records of %s, and its restored offset is after %d", paymentsGroup, want, p, got)
		}
	}
	return nil
}

// consumed counts the records before the group's committed offset.
func (s paymentsState) consumed(p demoPart) int {
	return sort.Search(len(s.records[p]), func(i int) bool { return s.records[p][i].Offset >= s.offsets[p] })
}

func readPayments(ctx context.Context, c *demoCluster) (s paymentsState, err error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	s.records, err = readAll(ctx, c.brokers)
	if err != nil {
		return s, err
	}
	maps.DeleteFunc(s.records, func(p demoPart, _ []*kgo.Record) bool { return p.topic != paymentsTopic })
	s.offsets, err = billingOffsets(ctx, c)
	return s, err
}

func billingOffsets(ctx context.Context, c *demoCluster) (map[demoPart]int64, error) {
	out := make(map[demoPart]int64)
	return out, withAdmin(c, func(admin *kadm.Client) error {
		offsets, err := admin.FetchOffsets(ctx, paymentsGroup)
		if errors.Is(err, kerr.GroupIDNotFound) { // a group without members and offsets may be removed
			return nil
		}
		offsets.Each(func(o kadm.OffsetResponse) { out[demoPart{o.Topic, o.Partition}] = o.At })
		return errors.Join(err, offsets.Error())
	})
}

func withAdmin(c *demoCluster, fn func(*kadm.Client) error) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...))
	if err != nil {
		return err
	}
	defer cl.Close()
	return fn(kadm.NewClient(cl))
}

package demo

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/internal/app/ui"
)

const usersTopic = "users"

const stagingLink = `links:
  - name: staging
    purpose: staging
    source: prod
    target: staging
    topics: {include: [".*"]}
    mask_key: file:mask.key
    rules:
      - topics: [users]
        keep: 'value.country == "DE"'
        strict: true
        allow: [key, value.country]
        mask:
          - {field: value.email, with: email}
          - {field: value.name, with: name}
      - topics: [orders]
        strict: true
        allow: [key, value.item]
        mask:
          - {field: value.customer, with: email}
          - {field: value.card, with: last, n: 4}
`

// user and order are the values of their topics. An order's Customer is a user's Email.
type (
	user struct {
		Name    string `json:"name"`
		Email   string `json:"email"`
		Country string `json:"country"`
	}
	order struct {
		Item     string `json:"item"`
		Customer string `json:"customer"`
		Card     string `json:"card"`
	}
)

func productionUsers() []user {
	return []user{{"Anna Weber", "anna@example.com", "DE"}, {"Luc Martin", "luc@example.com", "FR"}, {"Emre Kaya", "emre@example.com", "DE"}}
}

func productionOrders() []order {
	return []order{{"mug", "emre@example.com", "5555555555554444"}, {"bed", "anna@example.com", "4111111111111111"},
		{"pen", "emre@example.com", "5555555555554444"}}
}

// RunStaging is Run for the demo of a staging link. Its primary is production, and its backup the staging cluster.
func RunStaging(ctx context.Context, in io.Reader, out io.Writer, waits bool) error {
	return play(ctx, newTalk(in, out, waits), (*demo).openStaging, (*demo).stagingStory)
}

func (d *demo) stagingStory() []chapter {
	return []chapter{
		{d.fillProduction, "Production",
			"Two Kafka clusters run here, both simulated: production and an empty staging cluster. Production has users, their orders, and " +
				"payments. All three topics hold personal data."},
		{d.testRules, "The rules",
			"A staging link copies only the users in Germany, and masks names, addresses and cards. No rule names payments, so that topic " +
				"is not copied at all. The rules are tested on real records first, which writes nothing."},
		{d.copyToStaging, "What arrives", "One command copies what production has now, and exits."},
		{d.joinOnStaging, "The join survives",
			"Orders name their customer by e-mail address. An address gets the same made-up one in every topic, so staging can still join orders to users."},
	}
}

func (d *demo) openStaging(dir string) (err error) {
	d.primary, err = newDemoCluster("prod", dir)
	if err != nil {
		return err
	}
	d.backup, err = newDemoCluster("staging", dir)
	if err != nil {
		return err
	}
	d.copier = &copier{dir: dir}
	text := fmt.Sprintf("clusters:\n  prod: {brokers: [%q]}\n  staging: {brokers: [%q]}\napi: {listen: %q}\n%s",
		d.primary.brokers[0], d.backup.brokers[0], loopback(0), stagingLink)
	return errors.Join(os.WriteFile(filepath.Join(dir, "lockstep.yaml"), []byte(text), 0o600),
		os.WriteFile(filepath.Join(dir, "mask.key"), []byte(rand.Text()), 0o600))
}

func (d *demo) fillProduction(ctx context.Context) error {
	err := errors.Join(fill(ctx, d.primary, usersTopic, productionUsers()), fill(ctx, d.primary, ordersTopic, productionOrders()),
		fill(ctx, d.primary, paymentsTopic, []map[string]string{{"iban": "DE89370400440532013000"}}))
	if err != nil {
		return err
	}
	_, err = d.showTopics(ctx, d.primary)
	return err
}

// fill creates a topic of one partition, with the values as JSON.
func fill[V any](ctx context.Context, c *demoCluster, topic string, values []V) error {
	if err := c.fake.CreateTopic(topic, 1, nil); err != nil {
		return err
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...))
	if err != nil {
		return err
	}
	defer cl.Close()
	var records []*kgo.Record
	for i, v := range values {
		value, err := json.Marshal(v)
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "%s-%d", strings.TrimSuffix(topic, "s"), i+1), Value: value})
	}
	return cl.ProduceSync(ctx, records...).FirstErr()
}

func (d *demo) testRules(ctx context.Context) error {
	d.show(stagingLink)
	return d.run(ctx, "rules", "test", "staging", "--show", "1")
}

func (d *demo) copyToStaging(ctx context.Context) error {
	if err := d.run(ctx, "run", "--once"); err != nil {
		return err
	}
	arrived, err := d.showTopics(ctx, d.backup)
	if err != nil {
		return err
	}
	if _, copied := arrived[paymentsTopic]; copied {
		return errors.New("topic payments has no rule, and was copied")
	}
	var personal []string
	for _, u := range productionUsers() {
		personal = append(personal, u.Name, u.Email)
	}
	for _, o := range productionOrders() {
		personal = append(personal, o.Card)
	}
	for _, r := range slices.Concat(arrived[usersTopic], arrived[ordersTopic]) {
		if slices.ContainsFunc(personal, func(text string) bool { return strings.Contains(string(r.Value), text) }) {
			return fmt.Errorf("offset %d of topic %s on staging holds personal data", r.Offset, r.Topic)
		}
	}
	d.say("Checked: no name, address or card number of production is on staging.")
	return nil
}

func (d *demo) joinOnStaging(ctx context.Context) error {
	want, err := buyers(ctx, d.primary)
	if err != nil {
		return err
	}
	got, err := buyers(ctx, d.backup)
	if err != nil {
		return err
	}
	if len(got) != len(productionOrders()) || !maps.Equal(got, want) {
		return fmt.Errorf("the join gives %v on staging, and %v in production", got, want)
	}
	rows := &ui.Table{Head: []string{"ORDER", "USER IN PRODUCTION", "USER ON STAGING"}}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		rows.Add(key, want[key], got[key])
	}
	if err := d.showTable(rows); err != nil {
		return err
	}
	d.say("Every check held. docs/staging.md shows how to do this with your clusters.")
	return nil
}

// buyers joins a cluster's orders to its users by e-mail address, and returns the users' keys by the orders' keys.
func buyers(ctx context.Context, c *demoCluster) (map[string]string, error) {
	records, err := readTopics(ctx, c)
	if err != nil {
		return nil, err
	}
	byEmail, out := map[string]string{}, map[string]string{}
	for _, r := range records[usersTopic] {
		var u user
		err = errors.Join(err, json.Unmarshal(r.Value, &u))
		byEmail[u.Email] = string(r.Key)
	}
	for _, r := range records[ordersTopic] {
		var o order
		err = errors.Join(err, json.Unmarshal(r.Value, &o))
		out[string(r.Key)] = byEmail[o.Customer]
	}
	return out, err
}

// showTopics prints and returns the records of a cluster.
func (d *demo) showTopics(ctx context.Context, c *demoCluster) (map[string][]*kgo.Record, error) {
	records, err := readTopics(ctx, c)
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	for _, r := range slices.Concat(records[usersTopic], records[ordersTopic], records[paymentsTopic]) {
		fmt.Fprintf(&b, "%s %s\n", r.Key, r.Value)
	}
	d.show(b.String())
	return records, nil
}

// readTopics returns the records of those of the demo's topics that a cluster has.
func readTopics(ctx context.Context, c *demoCluster) (map[string][]*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx)
	if err != nil {
		return nil, err
	}
	out, left := map[string][]*kgo.Record{}, int64(0)
	for _, topic := range []string{usersTopic, ordersTopic, paymentsTopic} {
		if end, ok := ends.Lookup(topic, 0); ok {
			out[topic], left = nil, left+end.Offset
			cl.AddConsumeTopics(topic)
		}
	}
	for left > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, r := range fetches.Records() {
			if left--; !r.Attrs.IsControl() {
				out[r.Topic] = append(out[r.Topic], r)
			}
		}
	}
	return out, nil
}

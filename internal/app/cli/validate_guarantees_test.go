package cli

import (
	"encoding/csv"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/statelog"
	"lockstep/internal/test/kafkatest"
)

// validation is what validate prints as JSON.
type validation struct {
	Checks     []struct{ What, Result, Detail, Remedy string }
	Guarantees []struct{ Link, Name, Result, Detail string }
}

func validateJSON(t *testing.T, file string, wantCode int) (v validation, text string) {
	t.Helper()
	text, errs, code := lockstep(t).Run("validate", "-o", "json", "-c", file)
	if err := json.Unmarshal([]byte(text), &v); err != nil || code != wantCode {
		t.Fatalf("exit code %d, want %d; %v: %s%s", code, wantCode, err, text, errs)
	}
	return v, text
}

// results returns the results of exactly-once, seal, re-creation detection, trimming and ACLs.
func (v validation) results() string {
	var out []string
	for _, g := range v.Guarantees {
		out = append(out, g.Result)
	}
	return strings.Join(out, " ")
}

func withLinkKeys(t *testing.T, file, keys string) string {
	t.Helper()
	return clitest.Edit(t, file, "name: dr,", "name: dr, "+keys)
}

func TestValidate_GuaranteesFollowWhatIsOffered(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		src, dst     []kmsg.Key // hidden
		srcOpts      []kfake.Opt
		link, target string // further keys
		want, says   string
		code         int
	}{
		"everything":       {link: "acls: {sync: true},", want: "yes yes yes yes yes", says: `"direct"`},
		"switched off":     {link: "configs: {retention: source},", want: "yes yes yes no no", says: "acls.sync is false"},
		"no markers":       {dst: []kmsg.Key{kmsg.WriteTxnMarkers}, want: "weaker no yes yes no", says: "does not offer WriteTxnMarkers"},
		"opted in":         {dst: []kmsg.Key{kmsg.WriteTxnMarkers}, target: "seal_by_transaction: true, ", want: "weaker weaker yes yes no", says: "seal_by_transaction"},
		"no topic ids":     {srcOpts: []kfake.Opt{kafkatest.WithoutTopicIDs()}, want: "yes yes weaker yes no", says: "no topic ids on primary:"},
		"no DeleteRecords": {dst: []kmsg.Key{kmsg.DeleteRecords}, want: "yes yes yes no no", says: "does not offer DeleteRecords"},
		"no CreateACLs":    {dst: []kmsg.Key{kmsg.CreateACLs}, link: "acls: {sync: true},", want: "yes yes yes yes no", says: "does not offer CreateACLs"},
		"no Produce":       {dst: []kmsg.Key{kmsg.Produce}, want: "no no no no no", says: "UNSUPPORTED_BROKER", code: ui.ExitFailed},
		"no Metadata":      {src: []kmsg.Key{kmsg.Metadata}, want: "no no no no no", says: "UNSUPPORTED_BROKER", code: ui.ExitFailed},
		"no CreateTopics":  {dst: []kmsg.Key{kmsg.CreateTopics}, want: "no no no no no", says: "the cluster's own tools", code: ui.ExitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src := kafkatest.NewFake(t, append(c.srcOpts, kfake.ClusterID("a"), kfake.SeedTopics(1, "orders"))...)
			dst := kafkatest.NewFake(t, kfake.ClusterID("b"))
			file := configFor(t, kafkatest.NewRelay(t, src, c.src...), kafkatest.NewRelay(t, dst, c.dst...))
			clitest.Edit(t, withLinkKeys(t, file, c.link), "backup: {", "backup: {"+c.target)
			if got, text := validateJSON(t, file, c.code); got.results() != c.want || !strings.Contains(text, c.says) {
				t.Errorf("got %q, want %q and %q: %s", got.results(), c.want, c.says, text)
			}
		})
	}
}

func TestValidate_GuaranteesInEveryFormat(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.SeedTopics(1, "orders"))
	file := configFor(t, src, dst)
	got, _ := validateJSON(t, file, ui.ExitOK)
	table, _, _ := lockstep(t).Run("validate", "--verbose", "-c", file)
	t.Log("\n" + table)
	text, _, _ := lockstep(t).Run("validate", "-o", "csv", "-c", file)
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	if err != nil || len(got.Guarantees) != 5 {
		t.Fatalf("%v: %+v", err, got.Guarantees)
	}
	for _, g := range got.Guarantees {
		if want := g.Result + " " + strings.Replace(g.Name, "exactly-once", "no duplicates after a crash", 1) + ": " + g.Detail; !strings.Contains(strings.Join(strings.Fields(table), " "), want) {
			t.Errorf("the table lacks %q", want)
		}
		want := []string{"link dr guarantee " + g.Name, g.Result, g.Detail}
		if !slices.ContainsFunc(rows, func(row []string) bool { return slices.Equal(row, want) }) {
			t.Errorf("the CSV lacks %q:\n%s", want, text)
		}
	}

	dst.Close()
	if got, text := validateJSON(t, file, ui.ExitFailed); got.results() != "unknown unknown unknown unknown unknown" {
		t.Errorf("without the target: %s", text)
	}
}

// rejectConfigs gives a fake a topic policy that rejects configs, written as key=value or as key.
func rejectConfigs(c *kafkatest.Fake, rejected ...string) {
	c.ControlKey(kmsg.CreateTopics.Int16(), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp, violated := req.ResponseKind().(*kmsg.CreateTopicsResponse), false
		for _, topic := range req.Topics {
			result := kmsg.NewCreateTopicsResponseTopic()
			result.Topic = topic.Topic
			for _, config := range topic.Configs {
				if slices.Contains(rejected, config.Name) || slices.Contains(rejected, config.Name+"="+*config.Value) {
					result.ErrorCode, result.ErrorMessage, violated = kerr.PolicyViolation.Code, new("not allowed here"), true
				}
			}
			resp.Topics = append(resp.Topics, result)
		}
		return resp, nil, violated
	})
}

// Under a topic policy, validate fails exactly if run does.
func TestValidate_TriesTheRealConfigs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rejected, link string
		want, says     string
		code           int
	}{
		"optional for the state topic": {rejected: "segment.bytes", want: "yes yes yes yes no", says: "segment.bytes 4194304 becomes its default"},
		"compaction":                   {rejected: "cleanup.policy=compact", want: "no no no no no", says: "POLICY_VIOLATION", code: ui.ExitFailed},
		"a source's config":            {rejected: "compression.type=lz4", want: "yes yes yes yes no", says: "compression.type of orders, payments is not copied"},
		"strictly":                     {rejected: "compression.type=lz4", link: "configs: {strict: true},", want: "yes yes yes yes no", says: "the same for payments", code: ui.ExitFailed},
		"unlimited retention":          {rejected: "retention.ms=-1", want: "yes yes yes weaker no", says: "rejects unlimited retention for orders, payments"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			src, dst := kafkatest.FakePair(t)
			for _, topic := range []string{"orders", "payments"} {
				kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: topic, Configs: map[string]string{"compression.type": "lz4", "retention.ms": "3600000"}})
			}
			rejectConfigs(dst, c.rejected)
			file := withLinkKeys(t, configFor(t, src, dst), c.link)
			if got, text := validateJSON(t, file, c.code); got.results() != c.want || !strings.Contains(text, c.says) {
				t.Errorf("got %q, want %q and %q: %s", got.results(), c.want, c.says, text)
			}
			if _, log, code := lockstep(t).Run("run", "--once", "-c", file); (code == ui.ExitOK) != (c.code == ui.ExitOK) {
				t.Errorf("run exits with %d, validate with %d: %s", code, c.code, log)
			}
		})
	}
}

// changes reports whether a request can change a cluster. The checks of ACLs name a topic that does not exist.
func changes(kreq kmsg.Request, exists func(topic string) bool) bool {
	switch req := kreq.(type) {
	case *kmsg.MetadataRequest:
		return req.AllowAutoTopicCreation
	case *kmsg.CreateTopicsRequest:
		return !req.ValidateOnly
	case *kmsg.CreatePartitionsRequest:
		return !req.ValidateOnly
	case *kmsg.IncrementalAlterConfigsRequest:
		return !req.ValidateOnly
	case *kmsg.AlterConfigsRequest:
		return !req.ValidateOnly
	case *kmsg.AlterClientQuotasRequest:
		return !req.ValidateOnly
	case *kmsg.OffsetCommitRequest:
		return slices.ContainsFunc(req.Topics, func(t kmsg.OffsetCommitRequestTopic) bool { return t.Topic == "" || exists(t.Topic) })
	case *kmsg.OffsetDeleteRequest:
		return slices.ContainsFunc(req.Topics, func(t kmsg.OffsetDeleteRequestTopic) bool { return exists(t.Topic) })
	case *kmsg.AddPartitionsToTxnRequest:
		return req.ProducerID >= 0
	}
	name := kmsg.NameForKey(kreq.Key())
	return !strings.Contains(name, "Describe") && !strings.HasPrefix(name, "List") &&
		!slices.Contains([]string{"ApiVersions", "Fetch", "FindCoordinator", "OffsetFetch", "OffsetForLeaderEpoch", "GetTelemetrySubscriptions"}, name)
}

func TestValidate_OnlyTheProbeWrites(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		src, dst := kafkatest.FakePair(t)
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "orders"})
		kafkatest.Produce(t, src, "orders", 0, kafkatest.Records(3, 1))
		file := withLinkKeys(t, configFor(t, src, dst), "acls: {sync: true}, quotas: {sync: true},")

		var mu sync.Mutex // guards written and validated
		var written, validated []string
		for _, c := range []*kafkatest.Fake{src, dst} {
			c.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
				mu.Lock()
				defer mu.Unlock()
				if changes(req, func(topic string) bool {
					return slices.Contains([]string{"orders", "payments", "lockstep.dr.state"}, topic)
				}) {
					written = append(written, kmsg.NameForKey(req.Key()))
				} else if create, ok := req.(*kmsg.CreateTopicsRequest); ok {
					for _, topic := range create.Topics {
						if len(topic.Configs) > 0 {
							validated = append(validated, topic.Topic)
						}
					}
				}
				return nil, nil, false
			})
		}
		watch := func(args ...string) (writes, tried []string) {
			mu.Lock()
			written, validated = nil, nil
			mu.Unlock()
			lockstep(t).With("-c", file).Want(ui.ExitOK, args...)
			mu.Lock()
			defer mu.Unlock()
			return written, validated
		}

		if writes, tried := watch("validate"); len(writes) > 0 || !slices.Contains(tried, "lockstep.dr.state") || !slices.Contains(tried, "orders") {
			t.Errorf("before the first run it sent %v, and tried the configs of %v", writes, tried)
		}
		watch("run", "--once")
		kafkatest.Topic(t, src, kafkatest.TopicOptions{Name: "payments"})
		if writes, tried := watch("validate"); len(writes) > 0 || !slices.Equal(tried, []string{"payments"}) {
			t.Errorf("after a run it sent %v, and tried the configs of %v", writes, tried)
		}
		if writes, _ := watch("validate", "--probe"); !slices.Contains(writes, "Produce") {
			t.Errorf("the probe sent %v: this test misses writes", writes)
		}
	})
}

//lockstep:race
func TestValidate_TopicRecreatedWithoutIDs(t *testing.T) {
	t.Parallel()
	for side, reason := range []string{"recreated", "target_lost"} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			src, dst := kafkatest.FakePair(t, kafkatest.WithoutTopicIDs())
			fill := func(c *kafkatest.Fake, records int) {
				kafkatest.Topic(t, c, kafkatest.TopicOptions{Name: "orders"})
				kafkatest.Produce(t, c, "orders", 0, kafkatest.Records(records, uint64(records)))
			}
			fill(src, 5)
			file := configFor(t, src, dst)
			lockstep(t).Want(ui.ExitOK, "run", "--once", "-c", file)
			validateJSON(t, file, ui.ExitOK)
			c := []*kafkatest.Fake{src, dst}[side]
			req := kmsg.NewPtrDeleteTopicsRequest()
			req.TopicNames, req.Topics = []string{"orders"}, []kmsg.DeleteTopicsRequestTopic{{Topic: new("orders")}}
			if _, err := req.RequestWith(t.Context(), c.Admin()); err != nil {
				t.Fatal(err)
			}
			fill(c, 9)
			if _, text := validateJSON(t, file, ui.ExitFailed); !strings.Contains(text, "topic orders: "+reason) {
				t.Error(text)
			}
		})
	}
}

func TestValidate_StateOfANewerRelease(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t, kfake.SeedTopics(1, "orders"))
	file := configFor(t, src, dst)
	lockstep(t).Want(ui.ExitOK, "run", "--once", "-c", file)
	const state = "lockstep.dr.state"
	for p := range int32(statelog.Partitions) {
		for _, r := range kafkatest.Read(t, dst, state, p, false) {
			if rest, ok := strings.CutPrefix(string(r.Value), `{"v":1,`); ok {
				kafkatest.Produce(t, dst, state, p, []*kgo.Record{{Key: r.Key, Value: []byte(`{"v":99,` + rest)}})
			}
		}
	}
	if got, text := validateJSON(t, file, ui.ExitFailed); got.results() != "no no no no no" || !strings.Contains(text, "format version 99") {
		t.Error(text)
	}
}

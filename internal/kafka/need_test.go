package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"lockstep/config"
	"lockstep/internal/model"
	"lockstep/internal/test/kafkatest"
)

//lockstep:race
func TestSupports_NamesWhatAnOldBrokerLacks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		versions *kversion.Versions
		source   string // what is lacking as a source; "" for nothing
		target   string
	}{
		"1.0": {kversion.V1_0_0(), "ListOffsets up to version 2, not 4", "Produce up to version 5, not 7"},
		"2.0": {kversion.V2_0_0(), "ListOffsets up to version 3, not 4", "Produce up to version 6, not 7"},
		"2.1": {kversion.V2_1_0(), "", ""},
		"2.8": {kversion.V2_8_0(), "", ""},
		"4.0": {kversion.V4_0_0(), "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cl := dialFake(t, newFake(t, kfake.MaxVersions(c.versions)), Options{})
			for side, want := range map[Side]string{Source: c.source, Target: c.target} {
				_, err := cl.CheckRequests(t.Context(), side, config.Link{Groups: config.Groups{Sync: true}})
				var old *UnsupportedBrokerError
				if want == "" && err != nil {
					t.Errorf("side %d: %v", side, err)
				}
				if want != "" && (!errors.As(err, &old) || !slices.Contains(old.Lacks, want) || !strings.HasPrefix(err.Error(), "UNSUPPORTED_BROKER: broker ")) {
					t.Errorf("side %d: %v, want %q in it", side, err, want)
				}
			}
		})
	}
}

//lockstep:race
func TestUse_MissingIn(t *testing.T) {
	t.Parallel()
	key := kmsg.Fetch
	known := kmsg.NewPtrFetchRequest().MaxVersion()
	for name, c := range map[string]struct {
		offers map[int16]offer
		lacks  bool
	}{
		"not offered":         {map[int16]offer{}, true},
		"too old":             {map[int16]offer{key.Int16(): {0, 9}}, true},
		"just enough":         {map[int16]offer{key.Int16(): {0, 10}}, false},
		"newer as well":       {map[int16]offer{key.Int16(): {4, known + 5}}, false},
		"newer versions only": {map[int16]offer{key.Int16(): {known + 1, known + 5}}, true},
	} {
		if got := (Use{Key: key, Version: 10}).missingIn(c.offers); (got != "") != c.lacks {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// dialWithout returns a cluster that does not offer some requests.
func dialWithout(t *testing.T, cfg config.Cluster, hidden ...kmsg.Key) *Cluster {
	t.Helper()
	cfg.Name, cfg.Brokers = "backup", kafkatest.NewRelay(t, kafkatest.NewFake(t, kfake.SeedTopics(1, "t")), hidden...).Brokers()
	c, err := Dial(cfg, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

//lockstep:race
func TestCheckRequests_DependsOnSideAndLink(t *testing.T) {
	t.Parallel()
	groups := config.Link{Groups: config.Groups{Sync: true}}
	for name, c := range map[string]struct {
		hidden          kmsg.Key
		side            Side
		link            config.Link
		optIn           bool
		refusal, weaker string
	}{
		"no metadata":            {hidden: kmsg.Metadata, side: Source, refusal: "UNSUPPORTED_BROKER: cluster backup is not supported; it accepts no Metadata"},
		"no commits":             {hidden: kmsg.OffsetCommit, side: Target, link: groups, refusal: "no OffsetCommit; committed offsets cannot be synced; set groups.sync: false"},
		"no commits, no groups":  {hidden: kmsg.OffsetCommit, side: Target},
		"no commits on a source": {hidden: kmsg.OffsetCommit, side: Source, link: groups},
		"no markers":             {hidden: kmsg.WriteTxnMarkers, side: Target, weaker: "cluster backup does not offer WriteTxnMarkers: there is no seal"},
		"no markers, opted in":   {hidden: kmsg.WriteTxnMarkers, side: Target, optIn: true},
		"no markers on a source": {hidden: kmsg.WriteTxnMarkers, side: Source},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lacks, err := dialWithout(t, config.Cluster{SealByTransaction: c.optIn}, c.hidden).CheckRequests(t.Context(), c.side, c.link)
			if (err != nil) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
				t.Errorf("error %v, want %q", err, c.refusal)
			}
			lacks = slices.DeleteFunc(lacks, func(l Lack) bool { return l.Effect != Weaker })
			if (len(lacks) > 0) != (c.weaker != "") || !strings.Contains(fmt.Sprint(lacks), c.weaker) {
				t.Errorf("weaker: %v, want %q", lacks, c.weaker)
			}
		})
	}
}

func TestCapabilities_AreWhatEveryBrokerOffers(t *testing.T) {
	t.Parallel()
	fetch, markers := kmsg.Fetch.Int16(), kmsg.WriteTxnMarkers.Int16()
	caps := Capabilities{brokers: map[int32]map[int16]offer{1: {fetch: {0, 17}, markers: {0, 1}}, 2: {fetch: {0, 12}}, 3: {fetch: {0, 15}, markers: {0, 1}}}}
	if v := caps.MaxVersion(kmsg.Fetch); v != 12 || caps.Offers(kmsg.WriteTxnMarkers) || (Capabilities{}).Offers(kmsg.Fetch) {
		t.Errorf("Fetch up to version %d, WriteTxnMarkers up to %d", v, caps.MaxVersion(kmsg.WriteTxnMarkers))
	}
}

// This fails if the client library changes the text of its error.
func TestUnsupported_IsNoNetworkError(t *testing.T) {
	t.Parallel()
	c := dialWithout(t, config.Cluster{}, kmsg.DescribeProducers, kmsg.DeleteGroups)
	p := Part{Topic: "t"}
	named := c.DescribeProducers(t.Context(), []Part{p})[p].Err
	if named == nil || !strings.Contains(named.Error(), "DescribeProducers is not offered") {
		t.Errorf("the error %v does not name the request", named)
	}
	_, bare := kmsg.NewPtrDeleteGroupsRequest().RequestWith(t.Context(), c.Admin().Broker(0))
	for _, err := range []error{named, bare, kerr.UnsupportedVersion} {
		if action, reason := Classify(err); !Unsupported(err) || action != Stop || reason != model.ReasonRefused {
			t.Errorf("%v: unsupported %t, %v, %s", err, Unsupported(err), action, reason)
		}
	}
	if Unsupported(nil) || Unsupported(errNoAnswer) {
		t.Error("another error counts as unsupported")
	}
}

func TestClassify_PolicyViolationOfAProduceRequestIsThrottling(t *testing.T) {
	t.Parallel()
	err := ProduceError(&kmsg.ProduceResponseTopicPartition{ErrorCode: kerr.PolicyViolation.Code, BaseOffset: -1})
	if action, reason := Classify(err); action != Wait || reason != model.ReasonThrottled || Outcome(err) != OutcomeUnknown {
		t.Errorf("%v, %s, %v", action, reason, Outcome(err))
	}
	if action, _ := Classify(kerr.PolicyViolation); action != Stop {
		t.Errorf("in another response: %v", action)
	}
}

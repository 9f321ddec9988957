package model

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func commandsOf(a Advice) (lines []string) {
	for _, step := range a.Steps() {
		if step.Command != "" {
			lines = append(lines, step.Command)
		}
	}
	return lines
}

func TestAdvice_ReachesAnotherNodeInAnyWording(t *testing.T) {
	t.Parallel()
	sent := LaneStatus{Lane: Lane{Link: "dr", Topic: "a", Partition: 3}}
	sent.Remedy, sent.Advice = Say("first look").And(skip(sent.Lane, 8).In("or ", " loses it")).Fields()
	data, err := json.Marshal(sent)
	if err != nil {
		t.Fatal(err)
	}
	var got LaneStatus
	if err := json.Unmarshal(data, &got); err != nil || got.Remedy != "first look; or lockstep lanes skip dr:a/3 --to 8 loses it" {
		t.Fatal(got.Remedy, err)
	}
	want := []NextStep{{Text: "first look"}, {Text: "or this command loses it", Command: "lockstep lanes skip dr:a/3 --to 8",
		Action: &StepAction{Kind: OrderSkip, Label: "Skip", NeedsOffset: true, Order: Order{Kind: OrderSkip, Lanes: []LaneRef{{"a", 3}}, To: 8}}}}
	if d := cmp.Diff(want, LaneAdviceOf(got.Remedy, got.Advice, got.Reason, got.Lane).Steps()); d != "" {
		t.Error(d)
	}
	if AdviceOf("nothing", got.Advice).HasCommand() {
		t.Error("a replaced sentence has kept its command")
	}
}

// The sentences are those that released nodes send.
func TestLaneAdviceOf_AnOlderNode(t *testing.T) {
	t.Parallel()
	const retry, skip, rebuild = "lockstep lanes retry dr:a/3", "lockstep lanes skip dr:a/3 --to ", "lockstep lanes rebuild dr:a/3"
	for _, c := range []struct {
		reason   Reason
		sentence string
		want     []string
	}{
		{ReasonTooLarge, "raise max.message.bytes of the target topic (kafka-configs.sh --alter), then " + retry + "; or skip the record: " + skip + "8", []string{retry, skip + "8"}},
		{ReasonDiverged, "compare the source and target offsets; " + rebuild + " copies the partition again, " + skip + "OFFSET resumes at another offset", []string{rebuild, skip + "OFFSET"}},
		{ReasonTargetLost, rebuild + " copies the partition again from the source", []string{rebuild}},
		{ReasonPaused, "lockstep topics resume dr:a", []string{"lockstep topics resume dr:a"}},
		{ReasonPaused, "lockstep links resume dr", []string{"lockstep links resume dr"}},
		{ReasonUnreadable, MissingFieldRemedy, nil},
		{ReasonTargetLost, rebuild + " in other words", []string{rebuild}},
		{ReasonTargetLost, rebuild + "0 is another lane", nil},
	} {
		got := LaneAdviceOf(c.sentence, nil, c.reason, Lane{Link: "dr", Topic: "a", Partition: 3})
		if got.String() != c.sentence || !slices.Equal(commandsOf(got), c.want) {
			t.Errorf("%s: got %q with %q", c.sentence, got, commandsOf(got))
		}
	}
}

func FuzzStoredAdvice(f *testing.F) {
	const grant = "kafka-acls.sh --bootstrap-server HOST:PORT --add --allow-principal User:NAME --operation Read --topic lockstep."
	seeds := map[string][]string{
		"none if so; else allow it: " + grant:             {grant},
		"if unused: lockstep links remove old --target b": {"lockstep links remove old --target b"},
		"allow it: kafka-acls.sh --topic $(id)":           nil,
		"check its leaders; lockstep retries":             nil,
	}
	for sentence := range seeds {
		f.Add(sentence)
	}
	f.Fuzz(func(t *testing.T, sentence string) {
		got := commandsOf(StoredAdvice(sentence))
		if want, ok := seeds[sentence]; ok && !slices.Equal(got, want) || strings.ContainsAny(strings.Join(got, ""), "$`;|&<>()'\"\n") {
			t.Errorf("%q has the commands %q", sentence, got)
		}
	})
}

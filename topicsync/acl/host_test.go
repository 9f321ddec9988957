package acl

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/topicsync/drift"
)

func from(host string, b Binding) Binding {
	b.Host = host
	return b
}

// runs makes a cluster report a level of metadata.version, or no features for -1.
func (r *rig) runs(cluster int, level int16) {
	offers, err := kmsg.NewPtrApiVersionsRequest().RequestWith(r.t.Context(), r.o.Target.Admin())
	if err != nil {
		r.t.Fatal(err)
	}
	r.fakes[cluster].ControlKey(kmsg.ApiVersions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fakes[cluster].KeepControl()
		resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
		resp.ApiKeys = offers.ApiKeys
		resp.FinalizedFeaturesEpoch = int64(min(level, 1))
		resp.FinalizedFeatures = []kmsg.ApiVersionsResponseFinalizedFeature{{Name: "metadata.version", MinVersionLevel: level, MaxVersionLevel: level}}
		return resp, nil, true
	})
}

func TestBinding_Hosts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		deny, other         string
		overrides, replaces bool
	}{
		{"*", "10.0.0.0/8", true, true},
		{"10.0.0.0/8", "*", true, false},
		{"10.0.0.0/8", "10.1.2.3", true, true},
		{"10.1.2.3", "10.0.0.0/8", true, false},
		{"10.9.9.9/8", "10.1.0.0/16", true, true},
		{"10.0.0.0/16", "10.0.0.0/8", true, false},
		{"10.0.0.0/8", "11.0.0.1", false, false},
		{"10.0.0.0/16", "10.1.0.0/16", false, false},
		{"10.0.0.1", "10.0.0.2", false, false},
		{"2001:db8::/32", "2001:db8:0:0:0:0:0:1", true, true},
		{"2001:db8::/32", "10.0.0.1", false, false},
		{"10.0.0.0/8", "::ffff:10.0.0.1", true, true},
		{"10.0.0.0/8", "010.0.0.1", true, false},
		{"a.example", "b.example", false, false},
	} {
		b := on(topicType, "orders", literal, "a", read)
		denial := deny(from(c.deny, b))
		if o, r := denial.overrides(from(c.other, b)), denial.replaces(deny(from(c.other, b))); o != c.overrides || r != c.replaces {
			t.Errorf("%+v: overrides is %t, replaces is %t", c, o, r)
		}
	}
}

func TestPart_ASubnetNeedsATargetThatMatchesIt(t *testing.T) {
	t.Parallel()
	denial := deny(from("10.0.0.0/8", on(topicType, "orders", literal, "*", all)))
	inside := []Binding{from("10.1.2.3", on(topicType, "orders", literal, "a", read)), on(topicType, "orders", literal, "b", write)}
	outside, subnet := from("11.1.2.3", on(topicType, "orders", literal, "c", read)), from("12.0.0.0/8", on(topicType, "orders", literal, "d", write))
	source := append([]Binding{denial, outside, subnet}, inside...)
	refused := []string{"refused: User:* is no longer denied ALL on topic orders", "refused: User:a loses READ on topic orders",
		"refused: User:b loses WRITE on topic orders", "refused: User:d loses WRITE on topic orders"}
	for name, c := range map[string]struct {
		src, dst     int16
		copied, want []Binding // copied: by 0.6.0
		effects      []string
	}{
		"both match subnets":          {src: 32, dst: 32, want: source},
		"an older target":             {src: 32, dst: 31, want: []Binding{outside}, effects: refused},
		"a target without features":   {src: 32, dst: -1, want: []Binding{outside}, effects: refused},
		"an archive":                  {src: -1, dst: 31, want: []Binding{outside}, effects: refused},
		"copied already":              {src: 32, dst: 31, copied: []Binding{denial, inside[0], outside}, want: []Binding{denial, outside}, effects: refused},
		"the source matches it never": {src: 31, dst: 32, want: append([]Binding{outside}, inside...)},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.runs(0, c.src)
			r.runs(1, c.dst)
			r.holds(0, source...)
			r.inherits(c.copied...)
			r.pass(nil)
			r.pass(nil)
			if got := r.effects(); !slices.Equal(got, c.effects) {
				t.Errorf("the plan says %q", got)
			}
			if o := r.pass(&drift.Order{Promote: true}); o.Blocks() {
				t.Errorf("%+v", o)
			}
			r.has(slices.Clone(c.want)...)
		})
	}
}

// inherits gives the target ACLs that an earlier release has synced.
func (r *rig) inherits(bs ...Binding) {
	r.t.Helper()
	r.holds(1, bs...)
	for _, b := range bs {
		if err := r.o.Journal.storeMarks(r.t.Context(), map[Binding]mark{b: created}); err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestPart_ACopiedSubnetLimitsNothingWithoutAnotherSync(t *testing.T) {
	t.Parallel()
	denial, writes := deny(from("10.0.0.0/8", on(topicType, "orders", literal, "a", write))), on(topicType, "orders", literal, "a", write)
	for name, order := range map[string]*drift.Order{"failover": {Promote: true}, "wave": {Promote: true, Topics: []string{"orders"}}, "afterwards": {AddOnly: true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t)
			r.runs(0, 32)
			r.runs(1, 30)
			r.holds(0, denial, writes)
			r.inherits(denial)
			if err := r.o.Journal.storeMarks(t.Context(), map[Binding]mark{writes: staged}); err != nil {
				t.Fatal(err)
			}
			if got := r.effects(); !slices.Contains(got, "refused: User:a loses WRITE on topic orders") {
				t.Errorf("the plan says %q", got)
			}
			r.pass(order)
			r.has(denial)
		})
	}
}

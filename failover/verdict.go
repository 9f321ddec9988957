package failover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// Judge accounts for everything that the source has: each topic, offset range, committed offset, topic config and ACL is
// either shown to be on the target or named in a finding. Unsafe findings come first. It is the one judgement behind the plan,
// status, drill, validate and the metric, and it is pure.
func Judge(p Picture, o model.FailoverOptions) []model.Finding {
	p.Groups = withoutIdleSuspicions(p.Groups)
	v := &verdict{Picture: p, options: o, link: p.Link.Name, selects: selector(p.Link), index: make(map[string]int)}
	if v.link == "" && len(p.Lanes) > 0 {
		v.link = p.Lanes[0].Link
	}
	v.checkTarget()
	v.checkLink()
	v.checkRequests()
	v.checkTopics()
	v.checkLanes()
	v.checkMismatches()
	v.checkGroups()
	v.checkPromotion()
	v.checkSchemas()
	return v.findings()
}

// Dangers lists why a failover would not be safe, as far as a picture tells; nothing where it would be.
func Dangers(p Picture) []string {
	return model.Texts(Judge(p, model.FailoverOptions{}), model.LevelUnsafe)
}

// verdict collects the findings of one judgement.
type verdict struct {
	Picture
	options model.FailoverOptions
	link    string
	selects func(topic string) bool
	// leaderless are the lanes that checkTarget has named for lack of a leader.
	leaderless map[string]bool

	found []entry
	index map[string]int // of found, by entry.key
}

// entry is a finding in the making. Items with the same level, kind and key share one, with the text and remedy of the first.
type entry struct {
	level        model.Level
	kind, key    string
	noun         string // what an item is, such as "lane"
	text, remedy string // text follows the items, and fits one as well as many
	// needsSource says that the remedy cannot work while the source is down.
	needsSource bool
	items       []string
}

// add notes a finding about an item, or about the link as a whole when item is "".
func (v *verdict) add(e entry, item string) {
	key := string(e.level) + "\x00" + e.kind + "\x00" + e.key
	i, ok := v.index[key]
	if !ok {
		i, v.index[key] = len(v.found), len(v.found)
		v.found = append(v.found, e)
	}
	if items := v.found[i].items; item != "" && (len(items) == 0 || items[len(items)-1] != item) {
		v.found[i].items = append(items, item)
	}
}

// namedItems is how many items a finding's sentence names.
const namedItems = 10

func (v *verdict) findings() []model.Finding {
	out := make([]model.Finding, 0, len(v.found)+len(v.Problems))
	for _, e := range v.found {
		f := model.Finding{Level: e.level, Kind: e.kind, Items: e.items, Detail: e.text, Remedy: e.remedy}
		switch n := len(e.items); {
		case n == 1:
			f.Detail = fmt.Sprintf("%s %s %s", e.noun, e.items[0], e.text)
		case n > 1:
			f.Detail = fmt.Sprintf("%s (%s) %s", phrase.Count(n, e.noun), phrase.ListUpTo(namedItems, e.items), e.text)
		}
		if e.level == model.LevelUnsafe && e.needsSource && v.Source != nil {
			f.Remedy = fmt.Sprintf("once the source is back: %s; without it, %s", e.remedy, v.force())
		}
		out = append(out, f)
	}
	first := 0
	if v.Target.Err != nil {
		first = 1 // the cause of most others
	}
	out = slices.Insert(out, first, v.Problems...)
	levels := []model.Level{model.LevelUnsafe, model.LevelWarning, model.LevelNote}
	slices.SortStableFunc(out, func(a, b model.Finding) int {
		return cmp.Compare(slices.Index(levels, a.Level), slices.Index(levels, b.Level))
	})
	return out
}

func (v *verdict) force() string { return v.command("run") + " --force accepts it" }

// command returns a failover command with the options that decide what it fails over, and how.
func (v *verdict) command(verb string) string {
	o, line := v.options, "lockstep failover "+verb+" "+v.link
	for _, topic := range o.Topics {
		line += " --topics " + topic
	}
	if o.Planned && v.Source == nil {
		if line += " --planned"; o.Fence != "" {
			line += " --fence=" + o.Fence
		}
	}
	return line
}

// covers reports whether the failover is about a source topic.
func (v *verdict) covers(topic string) bool {
	return len(v.options.Topics) == 0 || slices.Contains(v.options.Topics, topic)
}

// checkLink judges what concerns the link as a whole, and says how recent the knowledge of the source is.
func (v *verdict) checkLink() {
	unsafe := func(kind, text, remedy string) {
		v.add(entry{level: model.LevelUnsafe, kind: kind, text: text, remedy: remedy}, "")
	}
	note := func(kind, text string) { v.add(entry{level: model.LevelNote, kind: kind, text: text}, "") }
	if v.Link.StopAt != "" {
		unsafe("stop_at", "the link has stop_at "+v.Link.StopAt+": later records are not copied", "remove stop_at from the link; or "+v.force())
	}
	if len(v.Lanes) == 0 && len(v.Hidden) == 0 {
		unsafe("no_topics", "the target has no topic of this link", "lockstep validate shows what the link selects")
	}
	if v.options.Planned && v.Source != nil {
		unsafe("source_needed", "a planned failover needs the source: "+v.Source.Error(), v.command("run")+" works without the source")
	}
	switch oldest, _ := v.asOf(); {
	case v.Source == nil && !v.options.Planned && !v.Running:
		note("source_alive", "the source is reachable: stop its producers first, or what they write from now on is not copied; --planned waits for that")
	case v.Source != nil && !oldest.IsZero():
		note("source_down", fmt.Sprintf("the source does not answer; its ends were seen last at %s, and what was written to it later is not counted", timeText(oldest)))
	}
	if v.Source == nil && !v.Reported.IsZero() && !v.copying() {
		v.add(entry{level: model.LevelWarning, kind: "not_running", text: "no lockstep node has reported on this link since " + timeText(v.Reported), remedy: "lockstep run resumes copying"}, "")
	}
	if v.Inventory.Topics == nil {
		note("not_listed", "no list of the source's topics and groups is stored, so this plan cannot name those that never reached the target")
	}
	if v.Unlisted != nil {
		v.add(entry{level: model.LevelWarning, kind: "listing_failed", remedy: v.command("plan") + " lists them again",
			text: fmt.Sprintf("the source's topics and groups could not be listed (%v), so those created since lockstep last stored them are not named", v.Unlisted)}, "")
	}
}

// asOf returns when the source reported the lanes' end offsets: the oldest and the newest of those times.
func (p *Picture) asOf() (oldest, newest time.Time) {
	for i := range p.Lanes {
		switch at := p.Lanes[i].AsOf; {
		case at.IsZero(), p.Lanes[i].deleted():
		case oldest.IsZero():
			oldest, newest = at, at
		case at.Before(oldest):
			oldest = at
		case at.After(newest):
			newest = at
		}
	}
	return oldest, newest
}

// LastSeen returns when the source last reported an end offset, or the zero time.
func (p *Picture) LastSeen() time.Time {
	_, newest := p.asOf()
	return newest
}

// SourceReplaced reports whether another cluster responds at the source's address.
func (p *Picture) SourceReplaced() bool { return errors.Is(p.Source, errOtherSource) }

// PauseOf returns the pause that holds a topic, the link's before its own.
func (p *Picture) PauseOf(topic string) (model.Pause, bool) {
	for _, name := range []string{"", topic} {
		if i := slices.IndexFunc(p.Pauses, func(pause model.Pause) bool { return pause.Topic == name }); i >= 0 {
			return p.Pauses[i], true
		}
	}
	return model.Pause{}, false
}

// runningFor is how long after its last report a link still counts as running. Nodes report at least every ten seconds.
const runningFor = 30 * time.Second

// copying reports whether a lockstep node runs the link.
func (p *Picture) copying() bool { return p.Running || !p.Silent && p.At.Sub(p.Reported) < runningFor }

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339) }

package finding

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// NamedItems is how many items a finding's sentence names.
const NamedItems = 10

// Draft is a finding that is still collecting subjects. Drafts with the same level, kind, reason and key become one finding, with
// the text and remedy of the first.
type Draft struct {
	Kind   Kind
	Key    string
	Noun   string // what a subject is; by default a group, a lane or a topic, as the first one's fields say
	Text   string // follows the subjects in the sentence, so it must suit singular and plural
	Remedy model.Advice
	// NeedsSource says that the remedy cannot work while the source is down.
	NeedsSource bool
}

// List collects the findings of one judgement. The zero value is empty.
type List struct {
	// WithoutSource is set while the source is down. It follows the remedy of each unsafe draft that needs the source.
	WithoutSource model.Advice

	found  []model.Finding
	drafts map[draftKey]placed
}

type draftKey struct {
	level             model.Level
	kind, reason, key string
}

// placed is a draft and its index in List.found.
type placed struct {
	Draft
	at int
}

// Put adds findings that have their sentences.
func (l *List) Put(found ...model.Finding) { l.found = append(l.found, found...) }

// Fail adds a finding with the text of an error, unless that is nil.
func (l *List) Fail(k Kind, err error) {
	if err != nil {
		l.Put(k.New(err.Error(), nil))
	}
}

// Count adds a finding about subjects, unless there are none. In text, {count} stands for their number with the noun, and {names}
// for the first ones. A finding that names them has no items, which would be shown again.
func (l *List) Count(k Kind, noun string, subjects []model.Subject, text string, advice model.Advice) {
	if len(subjects) == 0 {
		return
	}
	f := k.About(text, advice, subjects...)
	f.Detail = strings.NewReplacer("{count}", phrase.Count(len(subjects), noun), "{names}", phrase.List(f.Items)).Replace(text)
	if strings.Contains(text, "{names}") {
		f.Items = nil
	}
	l.Put(f)
}

// Topics returns topics as subjects.
func Topics(names []string) []model.Subject { return xslices.Map(names, model.OfTopic) }

// Groups returns groups as subjects.
func Groups(names []string) []model.Subject { return xslices.Map(names, model.OfGroup) }

// Add adds subjects to a draft. Without any, the draft is about the link as a whole.
func (l *List) Add(d Draft, subjects ...model.Subject) {
	key := draftKey{d.Kind.Level, d.Kind.Name, d.Kind.Reason, d.Key}
	if l.drafts == nil {
		l.drafts = make(map[draftKey]placed)
	}
	if _, known := l.drafts[key]; !known {
		if d.Kind.Level == unsafe && d.NeedsSource && l.WithoutSource != nil {
			d.Remedy = d.Remedy.Prefixed("once the source is back: ").And(l.WithoutSource)
		}
		l.drafts[key] = placed{d, len(l.found)}
		l.Put(d.Kind.New(d.Text, d.Remedy))
	}
	f := &l.found[l.drafts[key].at]
	for _, s := range subjects {
		if item := s.String(); len(f.Items) == 0 || f.Items[len(f.Items)-1] != item {
			f.Items = append(f.Items, item)
			f.Subjects = append(f.Subjects, s)
		}
	}
}

// Findings returns the findings by level, the unsafe ones first. The result is not nil.
func (l *List) Findings() []model.Finding {
	out := append([]model.Finding{}, l.found...)
	for _, d := range l.drafts {
		out[d.at].Detail = d.sentence(out[d.at])
	}
	levels := []model.Level{unsafe, warning, note}
	slices.SortStableFunc(out, func(a, b model.Finding) int {
		return cmp.Compare(slices.Index(levels, a.Level), slices.Index(levels, b.Level))
	})
	return out
}

// Err returns the first unsafe finding as an error, or nil.
func (l *List) Err() error {
	if because := model.Texts(l.Findings(), unsafe); len(because) > 0 {
		return errors.New(because[0])
	}
	return nil
}

func (d Draft) sentence(f model.Finding) string {
	if len(f.Items) == 0 {
		return d.Text
	}
	noun := cmp.Or(d.Noun, nounOf(f.Subjects[0]))
	if len(f.Items) == 1 {
		return fmt.Sprintf("%s %s %s", noun, f.Items[0], d.Text)
	}
	return fmt.Sprintf("%s (%s) %s", phrase.Count(len(f.Items), noun), phrase.ListUpTo(NamedItems, f.Items), d.Text)
}

func nounOf(s model.Subject) string {
	switch {
	case s.Group != "":
		return "group"
	case s.Partition != nil:
		return "lane"
	}
	return "topic"
}

// Verdict is what findings amount to, in the words of a plan and of a status.
type Verdict struct {
	Safe                     string // yes or no
	Because, Warnings, Notes []string
	Findings                 []model.Finding
}

// VerdictOf says no if a finding is unsafe.
func VerdictOf(found []model.Finding) Verdict {
	v := Verdict{Safe: "yes", Because: model.Texts(found, unsafe), Warnings: model.Texts(found, warning), Notes: model.Texts(found, note), Findings: found}
	if len(v.Because) > 0 {
		v.Safe = "no"
	}
	return v
}

// In returns a plan with the verdict.
func (v Verdict) In(plan model.FailoverPlan) model.FailoverPlan {
	plan.Safe = v.Safe
	plan.Because = v.Because
	plan.Notes = slices.Concat(v.Warnings, v.Notes)
	plan.Findings = v.Findings
	return plan
}

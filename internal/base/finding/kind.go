// Package finding is the table of what a plan or a status can report. A new finding is a row here, and the check that finds it.
// The manual's tables are generated from the rows.
package finding

import (
	"cmp"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

// Kind is a row of the table.
type Kind struct {
	Name  string
	Level model.Level // the highest that a plan gives it
	// Meaning and Action are Markdown, with links relative to docs.
	Meaning, Action string
	Runbook         string // a page of the manual, with an optional section; by default that of its Section
	Caution         string // precedes a remedy that would make an accident permanent
	Minor           bool   // as a note, it changes nothing about what an operator does, and is no cause
	AtFailover      bool   // it applies to a healthy link too, and needs action only at a failover, so validate omits it
	// Restore is the level from which it makes an archive's restore incomplete. Below that it is a warning, and without one ignored.
	Restore model.Level
	Reason  string // refines the kind; see For
	// subject makes a subject of a name that New gets. By default that is a topic's.
	subject func(name string) model.Subject
	section Section
}

// Section is a part of the table. Its value is the place in the manual that explains it.
type Section string

// The sections.
const (
	Failover Section = "failover#the-verdict"
	Failback Section = "failback#changes-since-the-failover"
	Status   Section = "status#in-scripts"
	State    Section = "lanes"
)

const unsafe, warning, note = model.LevelUnsafe, model.LevelWarning, model.LevelNote

// Table has all rows, and does not change after they are declared.
var Table []Kind

// add declares a row, and the same row under other names.
func (s Section) add(k Kind, others ...string) Kind {
	k.section = s
	k.Runbook = cmp.Or(k.Runbook, string(s))
	for _, name := range append([]string{k.Name}, others...) {
		Table = append(Table, k)
		Table[len(Table)-1].Name = name
	}
	return k
}

// Named returns the first row with a name. Without one, as for a kind of another release, the result has only the name.
func Named(name string) Kind {
	if i := slices.IndexFunc(Table, func(k Kind) bool { return k.Name == name }); i >= 0 {
		return Table[i]
	}
	return Kind{Name: name}
}

// Of returns the kind whose name starts with another word: configs_kept for acls_kept.
func (k Kind) Of(subject string) Kind {
	_, rest, _ := strings.Cut(k.Name, "_")
	k.Name = subject + "_" + rest
	return k
}

// At returns the kind with another level.
func (k Kind) At(level model.Level) Kind {
	k.Level = level
	return k
}

// For returns the kind with a reason, which is a fixed word.
func (k Kind) For(reason string) Kind {
	k.Reason = reason
	return k
}

// New returns a finding of the kind, about the named topics or groups.
func (k Kind) New(detail string, advice model.Advice, names ...string) model.Finding {
	if k.subject == nil {
		k.subject = model.OfTopic
	}
	return k.About(detail, advice, xslices.Map(names, k.subject)...)
}

// About returns a finding of the kind, with an item for each subject.
func (k Kind) About(detail string, advice model.Advice, subjects ...model.Subject) model.Finding {
	f := model.Finding{Level: k.Level, Kind: k.Name, Reason: k.Reason, Detail: detail}
	f.Remedy, f.Advice = advice.Fields()
	if len(subjects) > 0 {
		f.Subjects = subjects
		f.Items = xslices.Map(subjects, model.Subject.String)
	}
	return f
}

// Descriptions returns the section's rows for the manual.
func (s Section) Descriptions() (out []model.Description) {
	for _, k := range Table {
		switch last := len(out) - 1; {
		case k.section != s:
		case last >= 0 && out[last].Meaning == k.Meaning:
			out[last].Kinds = append(out[last].Kinds, k.Name)
		default:
			out = append(out, model.Description{Kinds: []string{k.Name}, Level: k.Level, Meaning: k.Meaning, Action: k.Action})
		}
	}
	return out
}

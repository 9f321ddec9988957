package preview

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/api"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
)

// readReviewed reads the JSON of rules test, with or without --fields.
func readReviewed(ctx context.Context, file, link string) (*clearList, error) {
	data, err := input.Await(ctx, func() ([]byte, error) { return input.ReadFile(file, input.MaxReviewed) })
	if err != nil {
		return nil, input.Cause(err)
	}
	text, err := input.Text(data)
	if err != nil {
		return nil, err
	}
	const want = "want the output of lockstep rules test --fields -o json"
	var l clearList
	err = json.Unmarshal([]byte(text), &l)
	if bad, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("line %d is not valid JSON; %s", input.LineAt(text, max(0, int(bad.Offset)-1)), want)
	}
	if bad, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return nil, fmt.Errorf("line %d has a value of the wrong type; %s", input.LineAt(text, max(0, int(bad.Offset)-1)), want)
	}
	incomplete := func(t clearTopic) bool { return t.Topic == "" || t.Copied == "" }
	switch {
	case err != nil, l.Schema != api.Schema, l.Topics == nil, slices.ContainsFunc(l.Topics, incomplete):
		return nil, errors.New("it is not a list of clear fields; " + want)
	case l.Link != link:
		return nil, fmt.Errorf("it is for link %q, not %q", l.Link, link)
	}
	return &l, nil
}

// check returns an error that names each topic and clear field of now that l lacks.
func (l clearList) check(now clearList) error {
	reviewed := map[string]clearTopic{}
	for _, t := range l.Topics {
		if t.Copied != notCopied {
			reviewed[t.Topic] = t
		}
	}
	var added []string
	for _, t := range now.Topics {
		old, known := reviewed[t.Topic]
		switch {
		case old.Copied == unmasked:
			continue
		case t.Copied == unmasked:
			added = append(added, t.Topic+": the topic is copied unmasked")
			continue
		case !known:
			added = append(added, t.Topic+": the topic is new")
		}
		for _, f := range t.ClearFields {
			covers := func(o clearField) bool {
				return o.Path == f.Path || f.empty && fields.Within(o.Path, f.Path) || l.Listing < listing && listedAs(f.Path, o.Path)
			}
			if !slices.ContainsFunc(old.ClearFields, covers) && (l.Listing >= listing || !f.implied) {
				added = append(added, t.Topic+": "+ui.Printable(f.Path)+" stays in clear")
			}
		}
	}
	if len(added) == 0 {
		return nil
	}
	return fmt.Errorf("not reviewed; mask these, or review them and write the file again with --fields -o json:\n  %s", strings.Join(added, "\n  "))
}

// listedAs reports whether a file without a listing can have had a field under another path.
func listedAs(path, former string) bool {
	steps := fields.Steps(path)
	if i := slices.IndexFunc(steps, fields.IsDocument); i >= 0 {
		steps = steps[:i]
	}
	return slices.EqualFunc(steps, fields.Steps(former), func(a, b string) bool { return a == b || a == fields.Every || b == fields.Every })
}

func (l clearList) hasDocuments() bool {
	inDocument := func(f clearField) bool { return slices.ContainsFunc(fields.Steps(f.Path), fields.IsDocument) }
	return slices.ContainsFunc(l.Topics, func(t clearTopic) bool { return slices.ContainsFunc(t.ClearFields, inDocument) })
}

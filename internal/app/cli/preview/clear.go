package preview

import (
	"cmp"
	"io"
	"strings"

	"lockstep/config"
	"lockstep/internal/app/cli/preview/fields"
	"lockstep/internal/app/ui"
	"lockstep/internal/rules/mask"
)

// clearList is the output of rules test --fields: the part of report that holds no record content and no counts.
type clearList struct {
	Schema  int          `json:"schema"`
	Link    string       `json:"link"`
	Listing int          `json:"listing"`
	Topics  []clearTopic `json:"topics"`
}

// listing is the version of the rules by which fields are listed. Files without a version have a document as one value,
// distinguish maps from objects in another way, and lack the old rows of Maxwell and Canal.
const listing = 2

type clearTopic struct {
	Topic       string       `json:"topic"`
	Copied      string       `json:"copied"`
	ClearFields []clearField `json:"clear_fields"`
}

// clearField is a field as it is on the source.
type clearField struct {
	Path     string   `json:"path"`
	Type     string   `json:"type"`
	Personal []string `json:"personal,omitempty"` // why it seems to be personal data

	empty   bool // only null, {} or [] was seen
	implied bool // only another row of the change event had it, and no mask distinguishes the two
}

// whollyClear is the list of fields for a topic that is copied unmasked.
var whollyClear = []clearField{{Path: mask.RootHeaders, Type: "any"}, {Path: mask.RootKey, Type: "any"}, {Path: mask.RootValue, Type: "any"}}

func describeField(f *fields.Field) clearField {
	return clearField{Path: f.Path, Type: f.Type(), Personal: f.Personal(), empty: f.Empty(), implied: f.Unseen && (f.Twin == nil || f.Twin.Clear)}
}

func (f clearField) cells() []string { return []string{f.Path, f.Type, strings.Join(f.Personal, ", ")} }

func clearFields(all []*fields.Field) (out []clearField) {
	for _, f := range all {
		if f.Clear {
			out = append(out, describeField(f))
		}
	}
	return out
}

// applyToUnseen sets what a rule would do to the fields that neither a record nor a schema had.
func applyToUnseen(rule config.Rule, all []*fields.Field) error {
	tree, err := pathTree(rule)
	if err != nil {
		return err
	}
	for _, f := range all {
		if !f.Unseen {
			continue
		}
		n := nodeAt(tree, f.Path)
		if f.Shape != 0 {
			n, _ = mask.NewMasker(nil).Single(n, f.Shape) // with an error, no such record is copied
		}
		m := n.Mask()
		f.Clear, f.Masked = m == nil, m != nil && !m.Path.Whole() // what allow removes has the path of its root
	}
	return nil
}

// nodeAt returns the node of a field's path.
func nodeAt(n *mask.Node, path string) *mask.Node {
	for _, step := range fields.Steps(path) {
		switch {
		case n == nil:
		case step == fields.Every:
			n = n.Element()
		case n.Mask() != nil:
		case fields.IsDocument(step):
			n = cmp.Or(mask.NewMasker(nil).Open(n, mask.DocumentAt(step)), n.Unnamed())
		default:
			n = n.Field(fields.Name(step))
		}
	}
	return n
}

// pathTree compiles a rule's paths, and is nil if it has none. Tags are left out, since they need a schema.
func pathTree(rule config.Rule) (*mask.Node, error) {
	if !rule.NamesFields() {
		return nil, nil
	}
	var masks []mask.Mask
	for _, m := range rule.Mask {
		if p, err := mask.ParsePath(m.Field); err == nil {
			masks = append(masks, mask.Mask{Path: p, Kind: mask.Kind(m.With)})
		}
	}
	var allow []mask.Path
	for _, field := range rule.Allow {
		p, err := mask.ParseAllowed(field)
		if err != nil {
			return nil, err
		}
		allow = append(allow, p)
	}
	return mask.Rule{Masks: masks, Allow: allow}.Tree()
}

func (r report) clearList() clearList {
	l := clearList{Schema: r.Schema, Link: r.Link, Listing: r.Listing, Topics: []clearTopic{}}
	for _, t := range r.Topics {
		if t.Copied != notCopied {
			l.Topics = append(l.Topics, clearTopic{t.Topic, t.Copied, append([]clearField{}, t.ClearFields...)})
		}
	}
	return l
}

func (l clearList) write(w io.Writer) error {
	table := &ui.Table{Head: []string{"TOPIC", "IN CLEAR", "TYPE", "LOOKS PERSONAL"}}
	for _, t := range l.Topics {
		switch {
		case t.Copied == unmasked:
			table.Add(t.Topic, "every field: copied unmasked")
		case len(t.ClearFields) == 0:
			table.Add(t.Topic, "none seen")
		default:
			for _, f := range t.ClearFields {
				table.Add(append([]string{t.Topic}, f.cells()...)...)
			}
		}
	}
	return table.Write(w)
}

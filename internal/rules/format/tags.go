package format

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"
)

// tagsKeyword holds a field's tags in Avro and JSON Schema.
const tagsKeyword = "confluent:tags"

// tagger finds the tags that the registry's metadata gives a field.
type tagger []tagPattern

type tagPattern struct {
	fullName *regexp.Regexp
	tags     []string
}

// wildcards translates a quoted pattern: only ** matches dots.
var wildcards = strings.NewReplacer(`\*\*\.\*`, `.*`, `\*\*`, `.*`, `\*`, `[^.]*`, `\?`, `[^.]`)

func newTagger(s *Schema) (t tagger) {
	for _, r := range withReferences(s) {
		for _, pattern := range slices.Sorted(maps.Keys(r.Schema.Tags)) {
			if re, err := regexp.Compile("^" + wildcards.Replace(regexp.QuoteMeta(pattern)) + "$"); err == nil {
				t = append(t, tagPattern{re, r.Schema.Tags[pattern]})
			}
		}
	}
	return t
}

func (t tagger) of(fullName string) (tags []string) {
	for _, p := range t {
		if p.fullName.MatchString(fullName) {
			tags = append(tags, p.tags...)
		}
	}
	return tags
}

var (
	protoString  = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`)
	protoTagList = regexp.MustCompile(protoString.String() + `|\btags\s*:\s*(\[[^\]]*\]|` + protoString.String() + `)`) // passes over other strings
)

// protoTags reads (confluent.field_meta).tags = "A", and (confluent.field_meta) = {tags: ["A"]}.
func protoTags(options []*descriptorpb.UninterpretedOption) (tags []string) {
	for _, o := range options {
		if strings.TrimPrefix(o.Name[0].GetNamePart(), ".") != "confluent.field_meta" {
			continue
		}
		if len(o.Name) == 2 && o.Name[1].GetNamePart() == "tags" {
			tags = append(tags, string(o.StringValue))
		}
		for _, list := range protoTagList.FindAllStringSubmatch(o.GetAggregateValue(), -1) {
			for _, quoted := range protoString.FindAllString(list[1], -1) {
				tags = append(tags, quoted[1:len(quoted)-1])
			}
		}
	}
	return tags
}

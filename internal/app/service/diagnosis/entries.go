package diagnosis

import (
	"lockstep/api"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/model"
)

// OfRuleEntries returns the causes for the values that a link's rules were not written for.
func OfRuleEntries(entries []api.EntryCount) (causes []model.Cause) {
	unread := ofKind(finding.ContentUnread, model.Cause{Summary: "removed content that a mask cannot search: ", Cost: "staging lacks these values, unless the rule allows their field as encoded"})
	reshaped := ofKind(finding.OtherShape, model.Cause{Summary: "removed a value of another shape than the rule expects: ", Cost: "staging lacks these values"})
	count := func(c *model.Cause, e api.EntryCount, records int64) {
		if records > 0 {
			c.Items = append(c.Items, e.Link+":"+e.Topic+" ("+e.Entry+", "+phrase.GroupedCount(records, "record")+")")
		}
	}
	for _, e := range entries {
		count(&unread, e, e.Unread)
		count(&reshaped, e, e.OtherShape)
	}
	for _, c := range []model.Cause{unread, reshaped} {
		if len(c.Items) > 0 {
			c.Summary += phrase.ListUpTo(listedItems, c.Items)
			causes = append(causes, c)
		}
	}
	return causes
}

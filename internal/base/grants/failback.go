package grants

import "slices"

// NeededByFailback returns what a link's failback needs on the link's target, beyond what link has for the link itself. tail is the
// topic for the uncopied records. The old source needs only the grants of the reverse link.
func NeededByFailback(tail string, exists bool, link []Grant) []Grant {
	const what = "a failback's export of the records that were never copied"
	var n list
	n.add(Topic, literals([]string{tail}), what, Read, Write)
	if !exists {
		n.add(Topic, literals([]string{tail}), what, Create)
	}
	return slices.DeleteFunc(least(n), func(g Grant) bool {
		return slices.ContainsFunc(link, func(has Grant) bool { return !has.Optional && has.covers(g) })
	})
}

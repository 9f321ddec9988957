package checkpoint

import "fmt"

// targetGroup returns a group of the target, and the state that forbids all commits to it, if any: it has members, is of
// another type, or could not be read. A missing group counts as empty.
func (p *planner) targetGroup(dst string) (g Group, blocked State, detail string) {
	g, exists := p.Target.Groups[dst]
	switch err := p.Target.Failed[dst]; {
	case err != nil:
		return Group{}, StateTargetUnreadable, err.Error()
	case !exists && p.Target.Partial != nil:
		return Group{}, StateTargetUnreadable, p.Target.Partial.Error()
	case !exists:
		return Group{}, "", ""
	}
	switch {
	case !g.Supported() || !g.hasConsumerProtocol():
		return g, StateTypeConflict, fmt.Sprintf("on the target %s is a group of type %s and protocol %q", dst, g.Type, g.Protocol)
	case g.State == "":
		return g, StateActiveOnTarget, "it is not known whether the group has members on the target"
	case !g.Idle():
		return g, StateActiveOnTarget, "on the target the group is " + g.State
	}
	return g, "", ""
}

// committedOffset returns the group's offset in a partition, or -1 if it has none. An error means that the offset is unknown for now.
func (g Group) committedOffset(k Key) (int64, error) {
	if err := g.Unstable[k]; err != nil {
		return -1, err
	}
	if c, ok := g.Offsets[k]; ok {
		return c.Offset, nil
	}
	return -1, nil
}

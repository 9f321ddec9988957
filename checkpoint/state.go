package checkpoint

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/internal/model"
)

// State is the sync state of a group in one partition. A group's state is the worst of its partitions'.
type State string

// The states, from good to bad.
const (
	// StateSynced: the target has the translation of the source's offset, or of the cursor if the group is ahead of it.
	StateSynced State = "synced"
	// StatePending: the current pass will commit the offset, or a later pass retries after a transient obstacle.
	StatePending State = "pending"
	// StateUnstable: the source returned an error for this offset, usually for a pending transactional commit; the target keeps
	// its offset.
	StateUnstable State = "unstable"
	// StateSyncOff: groups.sync is false, or writes are on hold (Hold.Writes); the translation is only shown.
	StateSyncOff State = "sync_off"
	// StateExcluded: the link's Filter excludes the group.
	StateExcluded State = "excluded"
	// StateNoMirroredTopics: the group has no committed offset in a topic that the link copies.
	StateNoMirroredTopics State = "no_mirrored_topics"
	// StateNotYetCopied: the topic is to be copied and its lane is not open yet.
	StateNotYetCopied State = "not_yet_copied"
	// StateUnsupportedType: a share group, or one of an unknown type; it has no committed offsets to translate.
	StateUnsupportedType State = "unsupported_type"
	// StateTypeConflict: on the target a group of another kind has this name.
	StateTypeConflict State = "type_conflict"
	// StateActiveOnTarget: the group has members on the target, or may have.
	StateActiveOnTarget State = "active_on_target"
	// StateFailedOver: the topic has failed over, so the group's offsets belong to the target.
	StateFailedOver State = "failed_over"
	// StateMovedOnTarget: another client changed the committed offset on the target.
	StateMovedOnTarget State = "moved_on_target"
	// StateExistsOnTarget: the target had a committed offset before lockstep's first commit.
	StateExistsOnTarget State = "exists_on_target"
	// StateSuspectSource: the source's offset was rewound far, is beyond the log end, or vanished.
	StateSuspectSource State = "suspect_source"
	// StateLaneHeld: the lane's offset map does not apply to the source's offsets until an operator acts; see Lane.Held.
	StateLaneHeld State = "lane_held"
	// StateTargetUnreadable and StateSourceUnreadable: that cluster's offsets could not be read, so nothing new is synced.
	StateTargetUnreadable State = "target_unreadable"
	StateSourceUnreadable State = "source_unreadable"
	// StateNotAuthorized: an ACL is missing; the detail names it.
	StateNotAuthorized State = "not_authorized"
)

// States returns all states, from good to bad.
func States() []State {
	return []State{StateSynced, StatePending, StateUnstable, StateSyncOff, StateExcluded, StateNoMirroredTopics, StateNotYetCopied,
		StateUnsupportedType, StateTypeConflict, StateActiveOnTarget, StateFailedOver, StateMovedOnTarget, StateExistsOnTarget, StateSuspectSource,
		StateLaneHeld, StateTargetUnreadable, StateSourceUnreadable, StateNotAuthorized}
}

// Compare orders states from good to bad.
func (s State) Compare(o State) int { return cmp.Compare(rank(s), rank(o)) }

func rank(s State) int {
	if i := slices.Index(States(), s); i >= 0 {
		return i
	}
	return len(States())
}

// Remedy returns the operator's remedy for a group in state s; "" if it is synced or failed over.
func Remedy(s State, link, group string) string { return adviceFor(s, link, group).String() }

func adviceFor(s State, link, group string) model.Advice {
	accept := func() model.Command { return model.CmdAcceptGroup.With(GroupArgument(group), ShellWord(link)) }
	switch s {
	case StateSynced, StateFailedOver:
		return nil
	case StatePending, StateUnstable, StateNotYetCopied, StateTargetUnreadable, StateSourceUnreadable:
		return model.Say(model.Automatic)
	case StateSyncOff:
		return model.Say("set groups.sync to true to commit offsets on the target")
	case StateExcluded:
		return model.Say("name the group in groups.include, or take it out of groups.exclude")
	case StateNoMirroredTopics:
		return model.Say("none needed; topics.include decides which topics are copied")
	case StateUnsupportedType:
		return model.Say("none: such groups keep no offsets that could be translated; start them on the target with their own offset reset policy")
	case StateTypeConflict:
		return model.Say("delete or rename the group on the target, or give it another name there with groups.rename")
	case StateActiveOnTarget:
		return model.Say("none while the group is active on the target; syncing resumes when its members there have left, unless they changed its committed offsets")
	case StateMovedOnTarget, StateExistsOnTarget:
		return accept().In("", " commits the source's offsets, translated, on the target")
	case StateSuspectSource:
		return accept().In("check whether the change on the source is intended; ", " syncs it to the target")
	case StateLaneHeld:
		return model.CmdListLanes.With(ShellWord(link)).In("", " shows the cause and the remedy")
	case StateNotAuthorized:
		return model.Say("grant the ACL or correct the login that the detail names; syncing resumes automatically")
	}
	return nil
}

// GroupArgument returns a group as the argument of a lockstep groups command, quoted for a shell.
func GroupArgument(group string) string {
	if strings.HasPrefix(group, "-") {
		return "--group=" + ShellWord(group)
	}
	return ShellWord(group)
}

// ShellWord quotes a word for a shell where that is needed: group names may hold any character, also ones that a terminal
// would act upon.
func ShellWord(s string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-:/@+=", r)
	}
	if s != "" && strings.TrimFunc(s, plain) == "" && s[0] != '-' {
		return s
	}
	if strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return "$'" + shellEscapes(s) + "'"
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// goEscape matches one escape in a quoted Go string: \u or \U with all its digits, or else a backslash and the next character.
var goEscape = regexp.MustCompile(`\\(u[0-9a-f]{4}|U[0-9a-f]{8}|.)`)

// shellEscapes returns the text for $'...'. It escapes bytes and not characters, since bash reads \u only in a UTF-8 locale.
func shellEscapes(s string) string {
	quoted := strconv.Quote(s)
	escaped := goEscape.ReplaceAllStringFunc(quoted[1:len(quoted)-1], func(escape string) string {
		if len(escape) == len(`\n`) {
			return escape
		}
		char, _ := strconv.Unquote(`"` + escape + `"`)
		return `\x` + strings.ReplaceAll(fmt.Sprintf("% x", char), " ", `\x`)
	})
	return strings.ReplaceAll(escaped, "'", `\'`)
}

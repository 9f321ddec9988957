package model

import (
	"fmt"
	"regexp"
	"strings"
)

// This file reads what exists only as sentences: those of older nodes, and those in format 1 of the state topic.

// LaneAdviceOf is AdviceOf for a lane, whose node may be of a release that sends only the sentence.
func LaneAdviceOf(sentence string, a *Advice, r Reason, l Lane) Advice {
	if a != nil || !strings.Contains(sentence, "lockstep ") {
		return AdviceOf(sentence, a)
	}
	for _, known := range []Advice{LaneAdvice(r, l, NumberAfter("--to", sentence)), UnmatchedAdvice(l), RejectedAdvice(l), Pause{Topic: l.Topic}.Advice(l.Link)} {
		if known.String() == sentence {
			return known
		}
	}
	if usual := LaneAdvice(r, l, 0); len(usual) == 1 && usual.HasCommand() { // 0.1.0 has other words around it
		if before, after, ok := strings.Cut(sentence, usual[0].Line+" "); ok {
			return usual[0].In(before, " "+after)
		}
	}
	return Say(sentence)
}

// NumberAfter returns the value of a flag in a sentence, or 0.
func NumberAfter(flag, sentence string) (n int64) {
	_, rest, _ := strings.Cut(sentence, " "+flag+" ")
	_, _ = fmt.Sscan(rest, &n)
	return n
}

// storedCommand is a clause that ends with a command in which a shell interprets nothing.
var storedCommand = regexp.MustCompile(`^(.*: )((?:lockstep links remove|kafka-[a-z]+\.sh) [\w .:-]+)$`)

// StoredAdvice returns the remedy of a topic or a claim as it is stored.
func StoredAdvice(sentence string) (a Advice) {
	for clause := range strings.SplitSeq(sentence, "; ") {
		if m := storedCommand.FindStringSubmatch(clause); m != nil {
			a = a.And(Command{Line: m[2]}.In(m[1], ""))
		} else {
			a = a.And(Say(clause))
		}
	}
	return a
}

// TopicAdvice is StoredAdvice for a topic that is not copied, perhaps because its mirror was deleted.
func TopicAdvice(sentence, link, topic string) Advice {
	if lost := LaneAdvice(ReasonTargetLost, Lane{Link: link, Topic: topic}, 0); lost.String() == sentence {
		return lost
	}
	return StoredAdvice(sentence)
}

// ProblemKey returns the same text for topics whose stored problems differ only in the topic's name.
func ProblemKey(problem, topic string) string { return strings.ReplaceAll(problem, topic, "") }

// DenialAdvice returns the remedy for a stored error in which a broker has denied a request, and nil for any other.
func DenialAdvice(stored string) Advice {
	if !strings.Contains(stored, "_AUTHORIZATION_FAILED") {
		return nil
	}
	return CmdValidate.With().In("grant the missing ACLs; ", " prints the commands")
}

// Word returns the fixed word with which a gap's stored reason starts.
func (g Gap) Word() string {
	word, _, _ := strings.Cut(g.Reason, ":")
	return word
}

// AsksForRewrite reports whether a problem's stored remedy is to rewrite schema ids.
func AsksForRewrite(p SchemaProblem) bool { return strings.Contains(p.Remedy, "schemas.rewrite_") }

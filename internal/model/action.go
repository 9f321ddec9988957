package model

import (
	"fmt"
	"strings"
)

// Action is a part of a lane's remedy that is an order.
type Action struct {
	Label       string
	Order       Order
	NeedsOffset bool // the operator chooses or confirms Order.To
}

// Actions returns the orders for the commands that the text of a lane's remedy names, in the same sequence. They are taken from
// the text because the lane's node words it, by Remedy, UnmatchedRemedy or the pause that holds the lane.
func Actions(remedy string, l Lane) (actions []Action) {
	for {
		var found bool
		if _, remedy, found = strings.Cut(remedy, "lockstep "); !found {
			return actions
		}
		if a, ok := actionOf(remedy, l); ok {
			actions = append(actions, a)
		}
	}
}

// actionOf returns the order for the command at the start of a text.
func actionOf(text string, l Lane) (Action, bool) {
	noun, text, _ := strings.Cut(text, " ")
	verb, text, _ := strings.Cut(text, " ")
	_, rest, _ := strings.Cut(text, " ") // after the subject
	a := Action{Order: Order{Kind: OrderKind(verb)}}
	switch noun {
	case "lanes":
		a.Order.Lanes = []LaneRef{{Topic: l.Topic, Partition: l.Partition}}
	case "topics":
		a.Order.Topics = []string{l.Topic}
	}
	switch command := noun + " " + verb; {
	case command == "lanes retry":
		a.Label = "Retry"
	case command == "lanes skip":
		a.Label, a.NeedsOffset = "Skip", true
		_, _ = fmt.Sscanf(rest, "--to %d", &a.Order.To) // it stays 0 if the text has no offset
	case command == "lanes rebuild":
		a.Label = "Rebuild"
	case command == "topics accept":
		a.Label = "Accept new topic"
	case command == "topics adopt" && strings.HasPrefix(rest, "--match"):
		a.Label, a.Order.Match = "Adopt and match", true
	case command == "topics adopt" && strings.HasPrefix(rest, "--from earliest"):
		a.Label, a.Order.From = "Adopt and append all", "earliest"
	case command == "topics adopt":
		a.Label = "Adopt and append"
	case command == "topics resume":
		a.Label = "Resume topic"
	case command == "links resume":
		a.Label = "Resume link"
	case command == "links accept":
		a.Label = "Accept new source"
	}
	return a, a.Label != ""
}

package diagnosis

import (
	"regexp"
	"strconv"
	"strings"

	"lockstep/api"
	"lockstep/internal/model"
)

// A remedy is a sentence with commands in it. It comes from the node that has the lane, which may be of another version, so the
// commands are found in its text. Outside quotes they can hold nothing that a shell would interpret.
const (
	shellWord = `(?:\$'(?:[^'\\]|\\.)*'|'[^']*'|\\'|[\w.:/@+=-]|,\b)+`
	flags     = `(?: --(?:link|to|to-offset|from|topics?|kinds|confirm|reason|suspect|target|state|tail) ` + shellWord + `| --[a-z-]*[a-z](?:=` + shellWord + `)?)*`
	kafkaTool = `kafka-[a-z-]+\.sh(?: [a-z]+)? --bootstrap-server ` + shellWord + `(?: --(?:alter|create|delete|add|cluster)\b(?:-config ` + shellWord + `)?| --[a-z-]+ ` + shellWord + `)*`
)

// commandPattern matches the commands in the remedies of a link.
func commandPattern(link string) *regexp.Regexp {
	own := `(?: ` + regexp.QuoteMeta(link) + `(?::[\w./-]+|\b))?`
	return regexp.MustCompile(kafkaTool + `|lockstep (?:` +
		`(?:groups (?:accept|show)|links remove|fail(?:over|back) [a-z]+) ` + shellWord + `|` +
		`(?:(?:lanes|links|topics|groups|offsets|rules) [a-z]+|verify\b)(?: --match)?` + own + `|` +
		`(?:validate|run|status|gaps|lag)\b)` + flags)
}

// cutRemedy splits a sentence before the clause with its first command.
func cutRemedy(commands *regexp.Regexp, text string) (detail, remedy string) {
	at := commands.FindStringIndex(text)
	if at == nil {
		return text, ""
	}
	end := strings.LastIndex(text[:at[0]], "; ")
	if end < 0 {
		end = strings.LastIndex(text[:at[0]], ": ")
	}
	if end <= 0 {
		return text, ""
	}
	return text[:end], text[end+2:]
}

// asText returns a remedy as one step. It is for remedies with names that others chose, and that are not quoted for a shell.
func asText(remedy string) []model.NextStep {
	if remedy == "" {
		return nil
	}
	return []model.NextStep{{Text: remedy}}
}

// remedy returns the steps of a remedy, after the caution for its kind of cause.
func (d *diagnosis) remedy(kind, text string) []model.NextStep {
	if caution := cautions[kind]; caution != "" {
		return append([]model.NextStep{{Text: caution}}, d.steps(text)...)
	}
	return d.steps(text)
}

// steps splits a remedy into its commands, each with the words that explain it.
func (d *diagnosis) steps(remedy string) (steps []model.NextStep) {
	if remedy == "by itself" {
		remedy = "wait: Lockstep retries automatically"
	}
	if d.commands == nil {
		d.commands = commandPattern(d.Link.Name)
	}
	for {
		at := d.commands.FindStringIndex(remedy)
		if at == nil {
			break
		}
		before, command, rest := remedy[:at[0]], remedy[at[0]:at[1]], remedy[at[1]:]
		after := rest
		if next := d.commands.FindStringIndex(rest); next != nil {
			after = rest[:next[0]]
			if comma := strings.LastIndex(after, ", "); comma >= 0 {
				after = after[:comma]
			}
		}
		after, _, _ = strings.Cut(after, "; ")
		if remedy = rest[len(after):]; after != "" {
			before += "this command" + after
		}
		steps = append(steps, model.NextStep{Text: strings.Trim(before, " ,;:"), Command: command, Action: d.action(command)})
	}
	if text := strings.Trim(remedy, " ,;"); text != "" {
		steps = append(steps, model.NextStep{Text: text})
	}
	return steps
}

// action returns the order that does what a command does, or nil.
func (d *diagnosis) action(command string) *model.StepAction {
	words := strings.Fields(command)
	if len(words) < 4 || strings.Contains(command, ":TOPIC") {
		return nil
	}
	_, name, _ := strings.Cut(words[3], ":")
	topic, number, _ := strings.Cut(name, "/")
	partition, _ := strconv.ParseInt(number, 10, 32) // a command about a topic has none
	var a model.Action
	switch actions := model.Actions(command, model.Lane{Topic: topic, Partition: int32(partition)}); {
	case strings.HasPrefix(command, "lockstep topics sync ") && len(words) == 4 && topic != "":
		a = model.Action{Label: "Sync topic", Order: model.Order{Kind: model.OrderSync, Topics: []string{topic}}}
	case words[1] == "groups" || len(actions) != 1:
		return nil
	case strings.HasSuffix(command, " --all"):
		a = model.Action{Label: actions[0].Label + " all", Order: model.Order{Kind: actions[0].Order.Kind, All: true}}
	default:
		a = actions[0]
	}
	return &model.StepAction{Kind: a.Order.Kind, Label: a.Label, Role: string(api.OrderRole(a.Order)), NeedsOffset: a.NeedsOffset, Order: a.Order}
}

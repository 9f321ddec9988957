package changetest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/xslices"
)

// routineActions are the commands of an ordinary day. They need both clusters, and a node that copies.
func (s *simulation) routineActions() []*action {
	pause, rebuild := s.offer(&action{name: "pause", weight: 1}, "links pause "+s.link), &action{name: "rebuild", weight: 1}
	for _, topic := range topicsOf(s.copied()) {
		s.offer(pause, "topics pause "+s.link+":"+topic)
		s.offer(rebuild, "lanes rebuild "+s.link+":"+topic+"/0")
	}
	if slices.ContainsFunc(s.advice, func(line string) bool { return strings.Contains(line, "--acknowledge") }) {
		rebuild.weight = 8 // only now has it records to export
	}
	rewind := &action{name: "rewind a group", weight: 1}
	for _, p := range xslices.Filter(programsOf(s.copied()), (*program).isGroup) {
		if p.at == s.source && p.writes == "" {
			rewind.add(fmt.Sprintf("stop %s, and rewind its group", p.name), func() { s.rewind(p, false) })
			rewind.add(fmt.Sprintf("stop %s, rewind its group, and undo that", p.name), func() { s.rewind(p, true) })
		}
	}
	return []*action{pause, rebuild, rewind,
		s.offer(&action{name: "verify", weight: 3}, "verify "+s.link),
		s.offer(&action{name: "drill", weight: 1}, "drill run "+s.link),
		s.offer(&action{name: "sync topics or retry lanes", weight: 1}, "topics sync "+s.link, "lanes retry "+s.link+" --all"),
	}
}

var undoLine = regexp.MustCompile(`lockstep offsets undo .*?(\d{8}-\d{6}-\w+)`)

// rewind moves a group back by three offsets on the source.
func (s *simulation) rewind(p *program, undo bool) {
	s.stop(p)
	s.observe()
	s.oracle.Replaced(p.name, s.source)
	flags := " --link " + s.link + " --watch 1s --yes"
	s.reached["command: offsets reset"]++
	output, _ := s.runLogged("offsets reset --side source --all-topics --shift-by -3 --group " + p.name + flags)
	if printed := undoLine.FindStringSubmatch(output); undo && printed != nil {
		s.reached["command: offsets undo"]++
		s.runLogged("offsets undo " + printed[1] + flags)
	}
}

// prompts reports whether a command takes --yes.
func prompts(line string) bool {
	return !strings.HasPrefix(line, "drill") && !strings.HasPrefix(line, "topics sync") && (!strings.HasPrefix(line, "verify") || strings.Contains(line, "--acknowledge"))
}

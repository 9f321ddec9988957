package ui

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Printf prints sentences that may contain names from a cluster. Control characters are escaped. On a terminal each line is
// wrapped, and keeps its indentation.
func Printf(w io.Writer, format string, args ...any) {
	lines, width := strings.Split(Harmless(fmt.Sprintf(format, args...)), "\n"), Width(w)
	for i, line := range lines {
		if width > 0 && length(line) > width && !commandLine.MatchString(line) {
			lead := leading.FindString(line)
			lines[i] = strings.Join(hang(lead, line[len(lead):], width), "\n")
		}
	}
	_, _ = io.WriteString(w, strings.Join(lines, "\n")) // there is nowhere to report the error
}

// CommandIndent precedes a command on a line of its own, which Printf does not wrap.
const CommandIndent = "    "

var (
	commandLine = regexp.MustCompile(`^` + CommandIndent + `(sudo -u \S+ )?lockstep `)
	leading     = regexp.MustCompile(`^ *(- )?`)
)

// WriteItem prints a sentence as an item of a list.
func WriteItem(w io.Writer, text string) { Printf(w, "  - %s\n", text) }

// WriteHanging prints text after lead. Further lines are indented as far as the first.
func WriteHanging(w io.Writer, lead, text string) {
	for line := range strings.SplitSeq(Harmless(text), "\n") {
		lines := []string{lead + line}
		if width := Width(w); width > 0 {
			lines = hang(lead, line, width)
		}
		fmt.Fprintln(w, strings.Join(lines, "\n"))
		lead = strings.Repeat(" ", len(lead))
	}
}

// hang wraps text after lead, and indents the following lines as far.
func hang(lead, text string, width int) []string {
	if strings.HasPrefix(text, "{") { // a line of configuration
		return []string{lead + text}
	}
	lines := Wrap(text, width-len(lead))
	for i := range lines {
		lines[i], lead = lead+lines[i], strings.Repeat(" ", len(lead))
	}
	return lines
}

// Wrap cuts text into lines of at most width characters, between words. A longer word stays whole, and so does a command, so
// that it can be copied. Empty text is one empty line.
func Wrap(text string, width int) []string {
	var lines []string
	line := ""
	for words := strings.Split(text, " "); len(words) > 0; {
		n := max(1, commandWords(words))
		if words[0] == "->" && len(words) > 1 { // an arrow stays with what it points to
			n = 2
		}
		word := strings.Join(words[:n], " ")
		switch words = words[n:]; {
		case line == "":
			line = word
		case length(line)+1+length(word) <= width:
			line += " " + word
		default:
			lines, line = append(lines, strings.TrimRight(line, " ")), word
		}
	}
	return append(lines, line)
}

var (
	program   = regexp.MustCompile(`^\(?(lockstep|kafka-[a-z-]+\.sh)$`)
	proseWord = regexp.MustCompile(`^[a-z]+[.,;:)]*$`)
)

// commandWords returns how many of the first words may belong to a command, 0 if they start none. Past the subcommands and
// one argument, the command stops at the first plain word that is not the value of a flag.
func commandWords(words []string) int {
	if !program.MatchString(words[0]) {
		return 0
	}
	const leadingWords = 4
	start, quoted := 0, false
	for i, word := range words {
		if program.MatchString(word) {
			start = i // after a pipe
		}
		if !quoted && i-start >= leadingWords && proseWord.MatchString(word) && !strings.HasPrefix(words[i-1], "-") {
			return i
		}
		quoted = quoted != ((strings.Count(word, "'")-strings.Count(word, `\'`))%2 == 1 && (quoted || !possessive.MatchString(word)))
		flagFollows := i+1 < len(words) && strings.HasPrefix(words[i+1], "-") // a name may end with a dot
		if !quoted && !flagFollows && strings.TrimRight(word, ";,.)") != word {
			return i + 1
		}
	}
	return len(words)
}

var possessive = regexp.MustCompile(`^[a-z]+'s?$`)

func length(text string) int { return utf8.RuneCountInString(text) }

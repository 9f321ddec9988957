package manual

import (
	_ "embed" // for moved.txt
	"fmt"
	"html"
	"slices"
	"strings"
)

//go:embed moved.txt
var movedList string

// move says where the text of a former page or section is now.
type move struct {
	section string // empty for the page
	to      string // NAME[#SECTION], or ../PATH for a file that is not embedded
}

// movesOf returns the moves of a page and of its sections.
func movesOf(page string) (all []move) {
	for line := range strings.Lines(movedList) {
		from, to, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name, section, _ := strings.Cut(from, "#"); name == page && name != "" {
			all = append(all, move{section, to})
		}
	}
	return all
}

// findMove returns the move of a section, or else that of its page.
func findMove(page, section string) (move, bool) {
	all := movesOf(page)
	for _, wanted := range []string{section, ""} {
		if i := slices.IndexFunc(all, func(m move) bool { return m.section == wanted }); i >= 0 {
			return all[i], true
		}
	}
	return move{}, false
}

func (m move) isEmbedded() bool { return !strings.HasPrefix(m.to, "../") }

// text returns the Markdown at the new place, or says where that is. Links within the new page get its name.
func (m move) text() (string, error) {
	if !m.isEmbedded() {
		return fmt.Sprintf("This text is in `%s`, in the repository and in the packages' `share/doc/lockstep`.\n", strings.TrimPrefix(m.to, "../")), nil
	}
	page, _, _ := strings.Cut(m.to, "#")
	text, err := Text(m.to)
	return strings.ReplaceAll(text, "](#", "]("+page+".md#"), err
}

// movedSections returns HTML with a notice under the anchor of each former section, since a browser does not send the anchor.
// manual.css shows a notice only if the address names it.
func movedSections(page string) string {
	var b strings.Builder
	for _, m := range movesOf(page) {
		if m.section == "" {
			continue
		}
		place := html.EscapeString(inRepository(m.to))
		if m.isEmbedded() {
			place = fmt.Sprintf(` to <a href="./%s">%[1]s</a>`, html.EscapeString(m.to))
		}
		fmt.Fprintf(&b, `<p class="moved" id="%s">This section has moved%s.</p>`, html.EscapeString(m.section), place)
	}
	return b.String()
}

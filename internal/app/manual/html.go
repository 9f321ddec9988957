package manual

import (
	"bytes"
	"embed"
	"fmt"
	"html"
	"strings"

	"github.com/yuin/goldmark/ast"
)

//go:embed page.html
var frame string

//go:embed manual.css theme.js
var assets embed.FS

// File returns what a browser gets at /docs/NAME: a page as HTML, or a file that pages refer to. The extension of fileName
// gives its type. All links are relative, so they work behind a proxy that adds a prefix.
func File(name string) (fileName string, body []byte, err error) {
	page, isRaw := strings.CutSuffix(name, ".md")
	if source, err := Text(page); err == nil {
		if isRaw {
			return name, []byte(source), nil
		}
		body, err = renderHTML([]byte(source), movedSections(page))
		return name + ".html", body, err
	}
	body, ok := readFile(name)
	if !ok {
		body, err = assets.ReadFile(name)
	}
	return name, body, err
}

func renderHTML(source []byte, notices string) ([]byte, error) {
	page, title := parse(source), "Manual"
	for _, h := range headings(page, source) {
		h.SetAttributeString("id", h.anchor)
		if h.Level == 1 {
			title = strings.ReplaceAll(h.title, "`", "")
		}
	}
	rewriteLinks(page)
	var content, list bytes.Buffer
	if err := markdown().Renderer().Render(&content, source, page); err != nil {
		return nil, fmt.Errorf("render the page %q: %w", title, err)
	}
	for _, name := range Names() {
		fmt.Fprintf(&list, `<a href="./%s">%[1]s</a>`, html.EscapeString(name))
	}
	fill := strings.NewReplacer("{title}", html.EscapeString(title), "{content}", notices+content.String(), "{pages}", list.String())
	return []byte(fill.Replace(frame)), nil
}

// rewriteLinks points links at the served pages. A link to another file of the repository becomes text.
func rewriteLinks(parent ast.Node) {
	for _, n := range children(parent) {
		rewriteLinks(n)
		link, ok := n.(*ast.Link)
		if !ok {
			continue
		}
		to := string(link.Destination)
		if name, embedded := resolve(to); embedded {
			link.Destination = []byte("./" + name)
		} else if strings.HasPrefix(to, "../") {
			for _, word := range children(link) {
				parent.InsertBefore(parent, link, word)
			}
			parent.ReplaceChild(parent, link, ast.NewString([]byte(inRepository(to))))
		}
	}
}

func inRepository(link string) string {
	return " (" + strings.ReplaceAll(link, "../", "") + " in the repository)"
}

package manual

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/yuin/goldmark/ast"
	tables "github.com/yuin/goldmark/extension/ast"
	"github.com/yuin/goldmark/util"
)

// noBreak replaces the spaces of a command while its paragraph is wrapped.
const noBreak = "\u00a0"

// Plain lays out Markdown for a terminal. wrap breaks a paragraph at its spaces. Code is never broken, so that it can be copied.
func Plain(page string, width int, wrap func(text string, width int) []string) string {
	t := terminal{[]byte(page), wrap}
	return strings.ReplaceAll(t.blocks(parse(t.source), width, "\n\n"), noBreak, " ") + "\n"
}

type terminal struct {
	source []byte
	wrap   func(string, int) []string
}

func (t terminal) blocks(parent ast.Node, width int, separator string) string {
	var out []string
	for _, n := range children(parent) {
		if text := t.block(n, width); text != "" {
			out = append(out, text)
		}
	}
	return strings.Join(out, separator)
}

func (t terminal) block(n ast.Node, width int) string {
	switch n := n.(type) {
	case *ast.Heading:
		title := t.inline(n)
		return t.fit(title, width) + "\n" + strings.Repeat("-", min(width, utf8.RuneCountInString(title)))
	case *ast.Paragraph, *ast.TextBlock:
		return t.fit(t.inline(n), width)
	case *ast.FencedCodeBlock, *ast.CodeBlock:
		return hang("  ", strings.TrimRight(string(n.Lines().Value(t.source)), "\n"))
	case *ast.List:
		return t.list(n, width)
	case *tables.TableHeader:
		return ""
	case *tables.TableRow:
		return t.row(n, width)
	}
	return t.blocks(n, width, "\n\n")
}

func (t terminal) list(list *ast.List, width int) string {
	separator := "\n\n"
	if list.IsTight {
		separator = "\n"
	}
	var items []string
	for i, item := range children(list) {
		marker := "- "
		if list.IsOrdered() {
			marker = fmt.Sprintf("%d. ", list.Start+i)
		}
		items = append(items, hang(marker, t.blocks(item, width-len(marker), separator)))
	}
	return strings.Join(items, separator)
}

// row puts each cell on a line of its own, since the manual's tables are wider than a terminal.
func (t terminal) row(row ast.Node, width int) string {
	head, cells := children(row.Parent().FirstChild()), children(row)
	lines := []string{t.fit(t.inline(cells[0]), width)}
	for i := 1; i < len(cells); i++ {
		if text := t.inline(cells[i]); text != "" {
			lines = append(lines, hang("  ", t.fit(strings.TrimPrefix(t.inline(head[i])+": "+text, ": "), width-2)))
		}
	}
	return strings.Join(lines, "\n")
}

func (t terminal) inline(parent ast.Node) string {
	var b strings.Builder
	for _, n := range children(parent) {
		switch n := n.(type) {
		case *ast.Text:
			text := n.Value(t.source)
			if !n.IsRaw() {
				text = util.UnescapePunctuations(text)
			}
			b.Write(text)
			if n.SoftLineBreak() || n.HardLineBreak() {
				b.WriteByte(' ')
			}
		case *ast.CodeSpan:
			b.WriteString(code(t.inline(n)))
		case *ast.AutoLink:
			b.Write(n.URL(t.source))
		case *ast.Link:
			b.WriteString(t.inline(n) + reference(string(n.Destination)))
		default:
			b.WriteString(t.inline(n))
		}
	}
	return b.String()
}

// reference says where a link leads.
func reference(link string) string {
	switch name, embedded := resolve(link); {
	case embedded && strings.Contains(link, ".md"):
		return " (" + code("lockstep runbook "+name) + ")"
	case embedded:
		return " (the console serves it at /docs/" + name + ")"
	case strings.HasPrefix(link, "../"):
		return inRepository(link)
	case strings.HasPrefix(link, "#"):
		return ""
	}
	return " (" + link + ")"
}

func code(text string) string { return "`" + strings.Join(strings.Fields(text), noBreak) + "`" }

func (t terminal) fit(text string, width int) string { return strings.Join(t.wrap(text, width), "\n") }

// hang puts lead before the first line, and indents the others as far.
func hang(lead, text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i], lead = strings.TrimRight(lead+line, " "), strings.Repeat(" ", len(lead))
	}
	return strings.Join(lines, "\n")
}

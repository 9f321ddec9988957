// Package manual shows the embedded pages of docs/ in a browser or a terminal. A page's name is its file name without the
// directory and .md; the empty name is the list of runbooks.
package manual

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/text"

	"lockstep/docs"
	"lockstep/internal/base/input"
)

const index = "README"

// Names returns the names of all pages but the list of runbooks, sorted.
func Names() (names []string) {
	for _, pattern := range []string{"*.md", "runbooks/*.md"} {
		files, _ := fs.Glob(docs.Files, pattern) // the patterns are valid
		for _, file := range files {
			if name := nameOf(file); name != "" {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// Text returns the Markdown of the page NAME, or of its section NAME#SECTION. It also takes their former names.
func Text(name string) (string, error) {
	name, section, _ := strings.Cut(name, "#")
	if m, moved := findMove(name, section); moved {
		return m.text()
	}
	source, ok := readPage(name)
	if !ok {
		return "", unknownPage(name)
	}
	if section == "" {
		return string(source), nil
	}
	all := headings(parse(source), source)
	var anchors []string
	for i, h := range all {
		if h.anchor != section {
			anchors = append(anchors, h.anchor)
			continue
		}
		for _, next := range all[i+1:] {
			if next.Level <= h.Level {
				return string(source[h.start:next.start]), nil
			}
		}
		return string(source[h.start:]), nil
	}
	return "", fmt.Errorf("page %q has no section %q; its sections are %s", name, section, strings.Join(anchors, ", "))
}

func unknownPage(name string) error {
	if near := input.Nearest(nameOf(name), Names()); near != "" {
		return fmt.Errorf("there is no page %q; did you mean %s? The page index lists them by task", name, near)
	}
	return fmt.Errorf("there is no page %q; the pages are %s", name, strings.Join(Names(), ", "))
}

func nameOf(file string) string {
	if name := strings.TrimSuffix(path.Base(file), ".md"); name != index {
		return name
	}
	return ""
}

func readPage(name string) ([]byte, bool) { return readFile(cmp.Or(name, index) + ".md") }

// readFile finds a file by its name without the directory.
func readFile(name string) ([]byte, bool) {
	data, err := docs.Files.ReadFile(name)
	if err != nil {
		data, err = docs.Files.ReadFile("runbooks/" + name)
	}
	return data, err == nil && !strings.Contains(name, "/")
}

// resolve returns NAME or NAME#SECTION for a link to another embedded file.
func resolve(link string) (name string, ok bool) {
	file, _, _ := strings.Cut(link, "#")
	if _, ok = readFile(strings.TrimPrefix(strings.TrimPrefix(file, "../"), "runbooks/")); !ok || file == "../README.md" {
		return "", false
	}
	return nameOf(file) + link[len(file):], true
}

// markdown aligns table cells by attributes, because the content security policy forbids inline styles.
func markdown() goldmark.Markdown {
	return goldmark.New(goldmark.WithExtensions(extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))))
}

func parse(source []byte) ast.Node { return markdown().Parser().Parse(text.NewReader(source)) }

func children(n ast.Node) (all []ast.Node) {
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		all = append(all, c)
	}
	return all
}

type heading struct {
	*ast.Heading
	title, anchor string
	start         int // of its line in the source
}

// headings gives each heading the anchor that GitHub does, which the pages' links use. goldmark's own anchors drop underscores.
func headings(page ast.Node, source []byte) (all []heading) {
	seen := map[string]int{}
	for _, n := range children(page) {
		h, ok := n.(*ast.Heading)
		if !ok {
			continue
		}
		title := string(h.Lines().Value(source))
		anchor := strings.Map(anchorRune, title)
		if seen[anchor]++; seen[anchor] > 1 {
			anchor = fmt.Sprintf("%s-%d", anchor, seen[anchor]-1)
		}
		all = append(all, heading{h, title, anchor, bytes.LastIndexByte(source[:h.Lines().At(0).Start], '\n') + 1})
	}
	return all
}

func anchorRune(r rune) rune {
	switch {
	case r == ' ' || r == '-':
		return '-'
	case r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
		return unicode.ToLower(r)
	}
	return -1
}

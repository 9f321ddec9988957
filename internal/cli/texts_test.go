package cli

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/internal/cli/command"
)

var (
	// mentioned is a command in a sentence: one of these groups', since behind other names a sentence may go on.
	mentioned = regexp.MustCompile(`lockstep (links|lanes|topics|groups|offsets|config|cluster|failover) ([a-z-]+)`)
	// inBlock is a command line in a block of code, between names of a shell and what a shell does with the rest.
	inBlock = regexp.MustCompile(`^(?:\s*\$ )?(?:bin/)?lockstep ([^|<>#]+)`)
	// inline is a command line, or its beginning, between backticks.
	inline = regexp.MustCompile("`(?:bin/)?lockstep ([a-z][^`|]*)`")
	// word is a word of a command line, which may have blanks in quotes.
	word = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|[^\s"'])+`)
)

// What texts of the program and pages tell an operator to type exists: commands, flags and, in blocks of code, as many arguments.
func TestTexts_NameCommandsThatExist(t *testing.T) {
	t.Parallel()
	seen, root := 0, newRoot(&command.Env{})
	for _, text := range texts(t) {
		for _, m := range mentioned.FindAllStringSubmatch(text, -1) {
			seen++
			if c, rest, err := root.Find(m[1:]); err != nil || c.HasSubCommands() && len(rest) > 0 {
				t.Errorf("%q names lockstep %s %s, which is no command", text, m[1], m[2])
			}
		}
	}
	if seen < 50 {
		t.Errorf("only %d commands are named: this test looks in the wrong places", seen)
	}
	for _, page := range pages(t) {
		for _, line := range commandLines(t, page) {
			if err := line.check(); err != nil {
				t.Errorf("%s: lockstep %s: %v", page, line.text, err)
			}
		}
	}
}

// pages are the project's pages, but for the one that tells of former releases.
func pages(t *testing.T) []string {
	t.Helper()
	out := []string{"../../README.md"}
	err := filepath.WalkDir("../../docs", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			out = append(out, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// commandLine is what a page tells to type after the program's name.
type commandLine struct {
	text  string
	whole bool // with all its arguments
}

func commandLines(t *testing.T, page string) (out []commandLine) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	code := false
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
		if strings.HasPrefix(strings.TrimSpace(line), "```") {
			code = !code
			continue
		}
		if m := inBlock.FindStringSubmatch(line); code && m != nil {
			out = append(out, commandLine{strings.TrimSpace(m[1]), true})
		}
		for _, m := range inline.FindAllStringSubmatch(line, -1) {
			if !code {
				out = append(out, commandLine{m[1], false})
			}
		}
	}
	return out
}

func (l commandLine) check() error {
	args := word.FindAllString(l.text, -1)
	for i, a := range args {
		if args[i] = strings.Trim(a, `"'`); a == "N" { // any number
			args[i] = "1"
		}
	}
	root := newRoot(&command.Env{})
	root.InitDefaultCompletionCmd(args...)
	c, rest, err := root.Find(args)
	if err != nil {
		return err
	}
	if err := c.ParseFlags(rest); err != nil {
		return err
	}
	if l.whole || c.HasSubCommands() { // of a group, an argument is a command that does not exist
		return c.Args(c, c.Flags().Args())
	}
	return nil
}

// texts are the string literals of the program, and their concatenations, that may name a command.
func texts(t *testing.T) (out []string) {
	t.Helper()
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "../.." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "e2e"):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := os.ReadFile(path)
		if err != nil || !bytes.Contains(source, []byte("lockstep ")) {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if sum, ok := n.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
				out = append(out, joined(sum))
			}
			if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
				out = append(out, joined(l))
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(out, func(text string) bool { return !strings.Contains(text, "lockstep ") })
}

var (
	// printedCommand is a command in a message, up to the end of its clause.
	printedCommand = regexp.MustCompile(`lockstep ([a-z]+(?: [^\s;,]+)*)`)
	clauseEnd      = regexp.MustCompile(`\. | \| `)
	printedFlag    = regexp.MustCompile(`^--([a-z][a-z0-9.-]*[a-z0-9])`)
)

// Each flag that a message prints after a command is a flag of that command.
func TestTexts_NameFlagsThatExist(t *testing.T) {
	t.Parallel()
	root, seen := newRoot(&command.Env{}), 0
	for _, text := range texts(t) {
		for _, clause := range clauseEnd.Split(text, -1) {
			for _, m := range printedCommand.FindAllStringSubmatch(clause, -1) {
				words := strings.Fields(m[1])
				c, _, err := root.Find(words[:min(2, len(words))])
				if err != nil || c.HasSubCommands() {
					continue // a sentence about the program
				}
				for _, w := range words {
					if flag := printedFlag.FindStringSubmatch(w); flag != nil && flag[1] != "help" {
						if seen++; c.Flag(flag[1]) == nil {
							t.Errorf("%q: %s has no flag %s", text, c.CommandPath(), flag[0])
						}
					}
				}
			}
		}
	}
	if seen < 50 {
		t.Errorf("only %d flags are named: this test looks in the wrong places", seen)
	}
}

// joined returns the text of a string literal or a concatenation, with X for each part that is not a literal.
func joined(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number has no text
		return text
	case *ast.BinaryExpr:
		return joined(e.X) + joined(e.Y)
	}
	return "X"
}

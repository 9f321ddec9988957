package cli

import (
	"bytes"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"lockstep/internal/app/cli/command"
	"lockstep/internal/test/kafkatest"
)

var (
	// mentioned is a command in a sentence: one of these groups', since behind other names a sentence may go on.
	mentioned = regexp.MustCompile(`lockstep (links|lanes|topics|groups|offsets|config|cluster|failover) ([a-z-]+)`)
	// inBlock is a command line in a block of code, up to what the shell takes. The program's name starts the line, or follows a prompt,
	// an operator of the shell, a variable, or a command that runs it elsewhere.
	inBlock = regexp.MustCompile(`(?:^|^\$ |[|;&] |\$\(|^\w+=\S* | -- |\bsudo (?:-u \S+ )?|\bcompose exec (?:-T )?\S+ )(?:[\w./]*bin/|\.?/)?lockstep ((?:"[^"]*"|'[^']*'|[^|<>#;&)"'])+)`)
	// inline is a text between backticks.
	inline = regexp.MustCompile("`([^`]+)`")
	// word is a word of a command line, which may have blanks in quotes.
	word = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|[^\s"'])+`)
)

// The commands that the program's texts tell an operator to type exist.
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
}

// The manual's commands exist with their flags and number of arguments.
func TestPages_NameCommandsThatExist(t *testing.T) {
	kafkatest.NoRace(t)
	t.Parallel()
	seen := 0
	for _, page := range pages(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range commandLines(string(text)) {
			if seen++; line.check() != nil {
				t.Errorf("%s: lockstep %s: %v", page, line.text, line.check())
			}
		}
	}
	if seen < 400 {
		t.Errorf("only %d commands are named: this test looks in the wrong places", seen)
	}
}

func TestCommandLines_FindWrongOnes(t *testing.T) {
	t.Parallel()
	block := func(line string) string { return "1. Run:\n\n   ```sh\n   " + line + "\n   ```\n" }
	for text, right := range map[string]bool{
		block("lockstep failover plan dr # a comment"):                true,
		block("lockstep failover plan dr backup"):                     false,
		block("lockstep lanes show"):                                  false,
		block("lockstep status \\\n --verbos"):                        false,
		block("$ cat a.csv | lockstep translate --stdn"):              false,
		block("sudo -u lockstep lockstep keygen"):                     false,
		block("kubectl exec lockstep-0 -- /lockstep failover rn dr"):  false,
		block("LOCKSTEP_NODE__ID=n2 bin/lockstep run --log.lvl info"): false,
		block("lockstep lag --crit"):                                  false,
		"`lockstep lag --crit` and `lockstep lanes show`":             true,
		"`lockstep lag --critical`":                                   false,
		"`lockstep lanes show a/0 a/1`":                               false,
		"`lockstep lanes\nshw`":                                       false,
		"`topics sync --trm`":                                         false,
	} {
		lines := commandLines(text)
		if got := !slices.ContainsFunc(lines, func(l commandLine) bool { return l.check() != nil }); got != right || len(lines) == 0 {
			t.Errorf("%q: right is %t for %v", text, got, lines)
		}
	}
}

// pages are the project's pages, with the changelog and the design notes.
func pages(t *testing.T) []string {
	t.Helper()
	// If this process listed the repository's root, each git command would make Go's test cache repeat the package.
	found, err := exec.CommandContext(t.Context(), "find", "../../..",
		"(", "-name", ".cache", "-o", "-name", ".git", "-o", "-name", "testdata", ")", "-prune", "-o", "-name", "*.md", "-print").Output()
	if err != nil {
		t.Fatalf("list the pages: %v", err)
	}
	return strings.Split(strings.TrimSuffix(string(found), "\n"), "\n")
}

// commandLine is what a page tells to type after the program's name.
type commandLine struct {
	text  string
	whole bool // with all its arguments
}

// commandLines returns a page's commands. In a sentence, one may lack its arguments, and the program's name if it has a flag or
// a subcommand.
func commandLines(page string) (out []commandLine) {
	var prose strings.Builder
	code := false
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", " ")) {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "```"):
			code = !code
		case code:
			for _, m := range inBlock.FindAllStringSubmatch(line, -1) {
				out = append(out, commandLine{strings.TrimSpace(m[1]), true})
			}
		default:
			prose.WriteString(line + " ")
		}
	}
	root := newRoot(&command.Env{})
	for _, m := range inline.FindAllStringSubmatch(prose.String(), -1) {
		for _, named := range inBlock.FindAllStringSubmatch(m[1], -1) {
			out = append(out, commandLine{strings.TrimSpace(named[1]), false})
		}
		words := strings.Fields(m[1])
		if len(words) < 2 || strings.ContainsAny(m[1], "[(|") { // a usage line is generated from its command
			continue
		}
		switch c, _, err := root.Find(words[:1]); {
		case err != nil || c == root:
		case c.HasSubCommands() && strings.HasPrefix(words[1], "-"): // "failback --topics" is short for its run
			out = append(out, commandLine{strings.Join(slices.Insert(words, 1, "run"), " "), false})
		case c.HasSubCommands() || strings.HasPrefix(words[1], "-"):
			out = append(out, commandLine{m[1], false})
		}
	}
	return out
}

// arguments splits a command line as a shell does.
func arguments(line string) []string {
	args := word.FindAllString(line, -1)
	for i, a := range args {
		args[i] = strings.Trim(a, `"'`)
	}
	return args
}

func (l commandLine) check() error {
	args := arguments(l.text)
	for i, a := range args {
		if a == "N" || a == "OFFSET" { // any number
			args[i] = "1"
		}
	}
	root := newRoot(&command.Env{})
	root.InitDefaultCompletionCmd(args...)
	root.InitDefaultHelpCmd()
	c, rest, err := root.Find(args)
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	err = c.ParseFlags(rest)
	if _, lacksValue := errors.AsType[*pflag.ValueRequiredError](err); err != nil && (l.whole || !lacksValue) {
		return err
	}
	if l.whole || c.Flags().NArg() > 0 { // of a group, an argument is a command that does not exist
		return c.ValidateArgs(c.Flags().Args())
	}
	return nil
}

// texts are the string literals of the program, and their concatenations, that may name a command.
func texts(t *testing.T) (out []string) {
	t.Helper()
	// Reading the repository's directories would make Go's test cache repeat this package whenever an entry of one changes.
	files, err := exec.CommandContext(t.Context(), "go", "list", "-find", "-buildvcs=false",
		"-f", "{{range .GoFiles}}{{println (print $.Dir `/` .)}}{{end}}{{range .IgnoredGoFiles}}{{println (print $.Dir `/` .)}}{{end}}", "lockstep/...").Output()
	if err != nil {
		t.Fatalf("list the Go files: %v", err)
	}
	for line := range strings.Lines(string(files)) {
		path := strings.TrimSuffix(line, "\n")
		if path == "" || strings.HasSuffix(path, "_test.go") {
			continue
		}
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(source, []byte("lockstep ")) {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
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

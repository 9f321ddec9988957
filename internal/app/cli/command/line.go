package command

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"lockstep/internal/base/phrase"
)

// GivenFlags returns the flags that the command line has set, as words for a shell, without --link and those named.
func GivenFlags(flags *pflag.FlagSet, except ...string) (words []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed || f.Name == linkFlag || slices.Contains(except, f.Name) {
			return
		}
		switch value := f.Value.String(); f.NoOptDefVal {
		case "":
			words = append(words, "--"+f.Name, phrase.ShellWord(value))
		case value:
			words = append(words, "--"+f.Name)
		}
	})
	return words
}

// Line returns a command to print, which addresses the same configuration or service as this one. The words are already quoted.
func (e *Env) Line(words ...string) string {
	line := "lockstep " + strings.Join(words, " ") + e.ConfigFlags()
	for _, f := range [][2]string{{"--server", e.shownServer()}, {"--token-file", e.TokenFile}, {"--ca-file", e.CAFile}} {
		if f[1] != "" {
			line += " " + f[0] + " " + phrase.ShellWord(f[1])
		}
	}
	return line
}

// Typed returns arguments as a command to paste, without the password of --server.
func Typed(args []string) string {
	line := "lockstep"
	for _, arg := range args {
		if strings.HasSuffix(line, " --server") || strings.HasPrefix(arg, "--server=") {
			arg = userInfo.ReplaceAllString(arg, "$1")
		}
		line += " " + phrase.ShellWord(arg)
	}
	return line
}

// shownServer returns --server without a password.
func (e *Env) shownServer() string { return userInfo.ReplaceAllString(e.Server, "$1") }

var userInfo = regexp.MustCompile(`^((?:--server=)?(?:\w+://)?).*@`)

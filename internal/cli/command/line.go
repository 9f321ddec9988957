package command

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"lockstep/internal/phrase"
)

// GivenFlags returns the flags that the command line has set, as words for a shell, without --link and those named.
func GivenFlags(flags *pflag.FlagSet, except ...string) (words []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed || f.Name == linkFlag || slices.Contains(except, f.Name) {
			return
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(interface{ GetSlice() []string }); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch f.NoOptDefVal {
			case "":
				words = append(words, "--"+f.Name, phrase.ShellWord(value))
			case value:
				words = append(words, "--"+f.Name)
			default:
				words = append(words, "--"+f.Name+"="+phrase.ShellWord(value))
			}
		}
	})
	return words
}

// Line returns a command to print, which addresses the same configuration or service as this one. The words are already quoted.
func (e *Env) Line(words ...string) string {
	line := "lockstep " + strings.Join(words, " ") + e.ConfigFlags()
	for _, f := range [][2]string{{"--server", userInfo.ReplaceAllString(e.Server, "$1")}, {"--token-file", e.TokenFile}, {"--ca-file", e.CAFile}} {
		if f[1] != "" {
			line += " " + f[0] + " " + phrase.ShellWord(f[1])
		}
	}
	return line
}

var userInfo = regexp.MustCompile(`^(\w+://)?.*@`)

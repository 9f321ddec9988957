package command

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/internal/when"
)

// ApplyFlagConventions makes the flags of cmd read like those of all other commands: whole numbers are decimal, durations
// take days, and --topic and --topics are the same flag.
func ApplyFlagConventions(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.VisitAll(func(f *pflag.Flag) {
		if t := f.Value.Type(); strings.HasPrefix(t, "int") || strings.HasPrefix(t, "uint") {
			f.Value = decimal{f.Value}
		}
	})
	for _, set := range []*pflag.FlagSet{flags, cmd.PersistentFlags()} {
		set.VisitAll(func(f *pflag.Flag) {
			if _, own := f.Value.(*Seconds); !own && f.Value.Type() == "duration" {
				f.Value = withDays{f.Value}
			}
		})
	}
	for name, alias := range map[string]string{"topic": "topics", "topics": "topic"} {
		if flags.Lookup(name) != nil && flags.Lookup(alias) == nil {
			flags.SetNormalizeFunc(func(_ *pflag.FlagSet, given string) pflag.NormalizedName {
				if given == alias {
					given = name
				}
				return pflag.NormalizedName(given)
			})
			return
		}
	}
}

// decimal is an integer flag that reads 0500 as 500, where pflag reads octal.
type decimal struct{ pflag.Value }

var leadingZeros = regexp.MustCompile(`^([+-]?)0+([0-9])`)

// Set implements pflag.Value.
func (d decimal) Set(text string) error {
	text = leadingZeros.ReplaceAllString(text, "$1$2")
	if strings.HasPrefix(strings.TrimLeft(text, "+-"), "0_") || d.Value.Set(text) != nil { // 0_500 would be octal too
		return fmt.Errorf("want a whole number that fits %s", d.Type())
	}
	return nil
}

// withDays is a duration flag that also reads 7d and 1d12h.
type withDays struct{ pflag.Value }

// Set implements pflag.Value.
func (w withDays) Set(text string) error {
	d, err := when.ParseUnits(text)
	if err != nil {
		return err
	}
	return w.Value.Set(d.String())
}

// Seconds is a flag that takes a duration, or a number of seconds.
type Seconds float64

// Set implements pflag.Value.
func (s *Seconds) Set(text string) error {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		var d time.Duration
		d, err = when.ParseUnits(text)
		n = d.Seconds()
	}
	if err != nil || math.IsNaN(n) || math.Abs(n) > time.Duration(math.MaxInt64).Seconds() {
		return errors.New("want a duration such as 10s or 2m" + when.Hint(text))
	}
	*s = Seconds(n)
	return nil
}

// String implements pflag.Value.
func (s *Seconds) String() string { return strconv.FormatFloat(float64(*s), 'f', -1, 64) }

// Type implements pflag.Value.
func (*Seconds) Type() string { return "duration" }

// Patterns is a flag that takes names and regular expressions, separated by commas or one per flag.
type Patterns []string

// Set implements pflag.Value. A comma in brackets, as in a{1,2}, is part of the expression.
func (p *Patterns) Set(text string) error {
	depth, start := 0, 0
	for i, r := range text + "," {
		switch {
		case strings.ContainsRune("([{", r):
			depth++
		case strings.ContainsRune(")]}", r):
			depth--
		case r == ',' && (depth <= 0 || i == len(text)):
			*p, start = append(*p, strings.Trim(text[start:i], ` "`)), i+1
		}
	}
	return nil
}

// String implements pflag.Value.
func (p *Patterns) String() string { return strings.Join(*p, ",") }

// Type implements pflag.Value.
func (*Patterns) Type() string { return "strings" }

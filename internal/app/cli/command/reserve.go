package command

import (
	"errors"
	"strconv"
)

// Reserve is the flag --reserve, whose 0 differs from its default.
type Reserve struct{ N **int64 }

// Type implements pflag.Value.
func (Reserve) Type() string { return "offsets" }

func (f Reserve) String() string {
	if *f.N == nil {
		return ""
	}
	return strconv.FormatInt(**f.N, 10)
}

// Set implements pflag.Value.
func (f Reserve) Set(text string) error {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return errors.New("want a number of offsets")
	}
	*f.N = &n
	return nil
}

// Command runner runs go test for the Makefile, from the repository's root, and reports the results.
//
//	runner test [FLAG...]                the tests that need only Go
//	runner ci [FLAG...]                  those, the linter, the race detector, and all other tests but the long ones
//	runner e2e PARTS PATTERN [FLAG...]   the long tests; an empty PARTS or PATTERN means all
//	runner long                          prints a pattern for the names of the long tests
//
// The flags are for go test. With -v, the logs of all tests are printed, and not only those of failures.
package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

// errFailed means that the report has said what went wrong.
var errFailed = errors.New("a check failed")

func main() {
	err := run(os.Args[1:])
	if err == nil {
		return
	}
	if !errors.Is(err, errFailed) {
		fmt.Fprintln(os.Stderr, "runner:", err)
	}
	os.Exit(1)
}

func run(args []string) error {
	switch {
	case len(args) >= 1 && args[0] == "test":
		return newSuite(args[1:]).test()
	case len(args) >= 1 && args[0] == "ci":
		return newSuite(args[1:]).ci()
	case len(args) >= 3 && args[0] == "e2e":
		return newSuite(args[3:]).e2e(args[1], args[2])
	case slices.Equal(args, []string{"long"}):
		tests, err := findTests(os.DirFS("."))
		if err == nil {
			fmt.Fprintln(os.Stdout, longPattern(tests))
		}
		return err
	}
	return errors.New("usage: runner test [FLAG...] | ci [FLAG...] | e2e PARTS PATTERN [FLAG...] | long")
}

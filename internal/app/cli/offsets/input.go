package offsets

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"

	"lockstep/checkpoint/reset"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/waiting"
)

// stdinName is the file name that stands for standard input.
const stdinName = "-"

// fileLabel names a file in messages.
func fileLabel(name string) string {
	if name == stdinName {
		return "standard input"
	}
	return name
}

// readOffsets reads and parses a file of offsets, and prints a warning for each line that was skipped in doubt.
func (a *app) readOffsets(ctx context.Context, name string, parse func([]byte) (reset.File, error)) (reset.File, error) {
	defer waiting.BeginUnlimited(ctx, "the end of "+fileLabel(name)).End(ctx)
	file, err := input.Await(ctx, func() (reset.File, error) {
		var data []byte
		var err error
		if name == stdinName {
			data, err = input.ReadAll(a.Stdin, input.MaxOffsets)
		} else {
			data, err = input.ReadFile(name, input.MaxOffsets)
		}
		var file reset.File
		if err == nil {
			limitMemory(len(data))
			file, err = parse(data)
		}
		if err != nil {
			return file, ui.Usage(fmt.Errorf("%s: %w", fileLabel(name), input.Cause(err)))
		}
		return file, nil
	})
	for _, w := range file.Warnings {
		fmt.Fprintf(a.Stderr, "warning: %s: %s\n", ui.Printable(fileLabel(name)), w)
	}
	return file, err
}

// limitMemory makes the garbage collector work harder for a large file. By default the heap grows to twice what is in use, which
// for a million offsets is more than a small machine has.
func limitMemory(fileSize int) {
	const large, softLimit = 8 << 20, 900 << 20
	if fileSize > large && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(softLimit)
	}
}

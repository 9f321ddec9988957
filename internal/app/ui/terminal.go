package ui

import (
	"cmp"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// IsTerminal reports whether a person sits at f.
func IsTerminal(f any) bool {
	if fixed, ok := f.(fixedWidth); ok {
		f = fixed.Writer
	}
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// Width returns the number of columns that output to w must fit, 0 if lines may have any length.
func Width(w io.Writer) int {
	switch w := w.(type) {
	case fixedWidth:
		return w.columns
	case *os.File:
		if columns, _, err := term.GetSize(int(w.Fd())); err == nil {
			return cmp.Or(columns, DefaultWidth)
		}
	}
	return 0
}

// DefaultWidth is for a terminal that reports no size.
const DefaultWidth = 80

// WithWidth returns w with the given Width, whether it is a terminal or not.
func WithWidth(w io.Writer, columns int) io.Writer { return fixedWidth{w, columns} }

type fixedWidth struct {
	io.Writer
	columns int
}

// Synchronized returns w for use by several goroutines.
func Synchronized(w io.Writer) io.Writer {
	switch w := w.(type) {
	case *os.File:
		return w
	case fixedWidth:
		return fixedWidth{Synchronized(w.Writer), w.columns}
	}
	return &lockedWriter{busy: make(chan struct{}, 1), w: w}
}

type lockedWriter struct {
	busy chan struct{} // holds an element during a write; waiting for a sync.Mutex would stop simulated time
	w    io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.busy <- struct{}{}
	defer func() { <-l.busy }()
	return l.w.Write(p)
}

// Terminal is where a command prints and prompts.
type Terminal struct {
	Stdin          io.Reader
	Interactive    bool // stdin is a terminal
	Stdout, Stderr io.Writer
	Screen         bool   // both are a terminal
	Output         string // the format that -o names
	Verbose        bool
}

// Short reports whether to print the short form, which starts with the answer. Scripts read the long one.
func (tty *Terminal) Short() bool { return tty.Screen && !tty.Verbose && tty.Output == "table" }

// AddVerbose adds --verbose to a command that has a short form.
func (tty *Terminal) AddVerbose(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&tty.Verbose, "verbose", "v", false, "print all details, as without a terminal")
}

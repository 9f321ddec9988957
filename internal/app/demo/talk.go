package demo

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"lockstep/internal/app/ui"
)

// chapter is a part of the demonstration: what makes it happen, and what is said before in a few sentences.
type chapter struct {
	play        func(context.Context) error
	title, text string
}

// talk prints the demo's narration.
type talk struct {
	out   io.Writer
	enter chan struct{} // signals an entered line; nil if the demo does not wait for the user
	told  int           // chapters
	busy  bool          // the last line says that something is under way
}

func newTalk(in io.Reader, out io.Writer, waits bool) *talk {
	t := &talk{out: out}
	if !waits {
		return t
	}
	t.enter = make(chan struct{})
	go func() { // stays behind at the end: a read of a terminal cannot be ended, the process ends instead
		defer close(t.enter)
		for lines := bufio.NewScanner(in); lines.Scan(); {
			t.enter <- struct{}{}
		}
	}()
	return t
}

const (
	talkWidth  = 80 - len(talkIndent)
	talkIndent = "   "

	bold  = "\033[1m"
	plain = "\033[0m"
	above = "\033[A"
)

// tell introduces a chapter, waits for Enter if the demo is interactive, and plays the chapter.
func (t *talk) tell(ctx context.Context, c chapter) error {
	t.told++
	title := fmt.Sprintf("%d  %s", t.told, c.title)
	if t.enter != nil {
		title = bold + title + plain
	}
	fmt.Fprintf(t.out, "\n%s\n\n", title)
	t.say("%s", c.text)
	if err := t.wait(ctx); err != nil {
		return err
	}
	return c.play(ctx)
}

// wait returns when Enter was pressed. What it asked gives way to a sign that something is under way.
func (t *talk) wait(ctx context.Context) error {
	if t.enter == nil {
		return ctx.Err()
	}
	fmt.Fprintf(t.out, "%sPress Enter to continue, Ctrl-C to quit ", talkIndent)
	select {
	case <-t.enter:
		fmt.Fprintf(t.out, "%s%s%s…", above, ui.Wipe, talkIndent)
		t.busy = true
		return ctx.Err()
	case <-ctx.Done():
		fmt.Fprintln(t.out)
		return ctx.Err()
	}
}

// discardInput drops the lines that were entered before anything asked for them.
func (t *talk) discardInput() {
	for open := t.enter != nil; open; {
		select {
		case _, open = <-t.enter:
		case <-time.After(10 * time.Millisecond):
			return
		}
	}
}

// clear takes the sign away that something is under way.
func (t *talk) clear() {
	if t.busy {
		fmt.Fprintf(t.out, "%s", ui.Wipe)
		t.busy = false
	}
}

// say prints a paragraph.
func (t *talk) say(format string, args ...any) {
	t.show(strings.Join(ui.Wrap(fmt.Sprintf(format, args...), talkWidth), "\n"))
}

// show prints lines as they are, and a blank one after them.
func (t *talk) show(text string) {
	t.clear()
	for line := range strings.Lines(strings.TrimRight(text, "\n") + "\n") {
		fmt.Fprintln(t.out, strings.TrimRight(talkIndent+line, " \n"))
	}
	fmt.Fprintln(t.out)
}

// showTable prints a table in the way of all commands.
func (t *talk) showTable(rows *ui.Table) error {
	var b strings.Builder
	if err := rows.Write(ui.WithWidth(&b, talkWidth)); err != nil {
		return err
	}
	t.show(b.String())
	return nil
}

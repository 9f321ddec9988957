package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// demo is one demonstration: one or two clusters, a service, and applications that write and read.
type demo struct {
	*talk
	primary, backup *demoCluster
	copier          *copier
	shop            *shop
}

// Run plays the demo to its end. With waits it reads a line from in before each chapter.
func Run(ctx context.Context, in io.Reader, out io.Writer, waits bool) error {
	return play(ctx, newTalk(in, out, waits), (*demo).open, (*demo).story)
}

// play sets up a demo in a temporary directory, and plays its chapters.
func play(ctx context.Context, t *talk, open func(d *demo, dir string) error, story func(*demo) []chapter) error {
	return inTempDir(t, func(d *demo, dir string) error {
		if err := open(d, dir); err != nil {
			return err
		}
		for _, c := range story(d) {
			if err := d.tell(ctx, c); err != nil {
				return d.explain(ctx, err)
			}
		}
		return nil
	})
}

// inTempDir calls fn with a new demo, and afterwards stops what fn started and deletes the directory.
func inTempDir(t *talk, fn func(d *demo, dir string) error) (err error) {
	dir, err := os.MkdirTemp("", "lockstep-demo-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	d := &demo{talk: t}
	defer d.close()
	return fn(d, dir)
}

// run shows what one of lockstep's commands says.
func (d *demo) run(ctx context.Context, args ...string) error {
	said, err := d.copier.command(ctx, args...)
	if err != nil {
		return err
	}
	d.show(commandLine(args) + "\n" + said)
	return nil
}

// commandLine returns a command as a user would type it. A long one is continued before a flag.
func commandLine(args []string) string {
	parts := strings.Split("$ lockstep "+strings.Join(args, " "), " --")
	done, line := "", parts[0]
	for _, flag := range parts[1:] {
		if len(line+" --"+flag+` \`) > talkWidth {
			done, line = done+line+" \\\n", "   "
		}
		line += " --" + flag
	}
	return done + line
}

// open prepares both clusters, and a service that can fail back.
func (d *demo) open(dir string) error {
	port, err := demoPort()
	if err != nil {
		return err
	}
	return d.openAt(dir, loopback(port))
}

func (d *demo) openAt(dir, addr string) (err error) {
	d.primary, err = newDemoCluster("primary", dir)
	if err != nil {
		return err
	}
	d.backup, err = newDemoCluster("backup", dir)
	if err != nil {
		return err
	}
	d.copier, err = newCopier(dir, addr, "links:\n"+forwardLink+reverseLink, d.primary, d.backup)
	return err
}

// close ends whatever runs, the clients before their clusters.
func (d *demo) close() {
	if d.copier != nil {
		d.copier.kill()
	}
	if d.shop != nil {
		d.shop.die()
	}
	for _, c := range []*demoCluster{d.primary, d.backup} {
		if c != nil {
			c.crash()
		}
	}
}

func (d *demo) explain(ctx context.Context, err error) error {
	d.clear()
	if ctx.Err() != nil {
		return errors.New("interrupted: the demonstration did not finish")
	}
	if _, statErr := os.Stat(d.copier.logFile()); statErr != nil {
		return err // no service has run
	}
	return fmt.Errorf("%w\nthe service's log: %s", err, d.copier.tail())
}

package difference

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Place is where a run exports records to.
type Place struct {
	Name     string // of the file; %s stands for the run's id
	Fallback string // the directory that gets the file if its own is not writable; optional
	Node     string // the service's node that writes it; "" in a command
}

// TailPrefix starts the default name of a tail's export. Scripts replay the files that have it.
const TailPrefix = "lockstep-tail-"

// NotATail returns the name for a file whose records must not be replayed: prefix replaces a TailPrefix.
func NotATail(file, prefix string) string {
	dir, base := filepath.Split(file)
	if rest, ok := strings.CutPrefix(base, TailPrefix); ok {
		return dir + prefix + rest
	}
	return file
}

// File returns the file of a run on this machine.
func (p Place) File(run string) string {
	name := strings.ReplaceAll(p.Name, "%s", run)
	if p.Fallback != "" && writable(filepath.Dir(name)) != nil && writable(p.Fallback) == nil {
		return filepath.Join(p.Fallback, filepath.Base(name))
	}
	return name
}

// writable returns why no file can be created in dir.
func writable(dir string) error {
	f, err := os.CreateTemp(dir, ".lockstep-")
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		return failed.Err
	} else if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// Check returns why a command cannot export. A service's data directory is writable, or it would not have started.
func (p Place) Check() error {
	if p.Node != "" {
		return nil
	}
	dir := filepath.Dir(p.File("RUN"))
	if err := writable(dir); err != nil {
		return fmt.Errorf("the uncopied records cannot be exported to directory %q: %w; name another place with --export", dir, err)
	}
	return nil
}

// Located names a file for an operator, who may be on another machine than a service.
func (p Place) Located(file string) string {
	if p.Node == "" {
		return file
	}
	return file + " on node " + p.Node
}

// Further returns the name for another export of a run that may have deleted what the first file has.
func Further(file string) string { return file + time.Now().UTC().Format(".20060102T150405") }

// Write creates a file with what write writes. The file gets its name only when it is complete and on disk.
func (p Place) Write(ctx context.Context, name string, write func(io.Writer) error) error {
	file, err := os.OpenFile(name+".part", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil && p.Node != "" {
		return fmt.Errorf("%w: make the data directory of node %s writable", err, p.Node)
	} else if err != nil {
		return fmt.Errorf("%w: name another file with --export", err)
	}
	defer func() {
		if ctx.Err() == nil { // otherwise the process that took the run over may be writing it
			_ = os.Remove(name + ".part") // a failed export must not keep the disk full
		}
	}()
	defer file.Close()
	out := bufio.NewWriter(file)
	if err := write(out); err != nil {
		return err
	}
	if err := cmp.Or(out.Flush(), file.Sync()); err != nil {
		return err
	}
	return os.Rename(name+".part", name)
}

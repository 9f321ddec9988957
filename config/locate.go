package config

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/knadh/koanf/providers/confmap"
	"golang.org/x/sys/unix"

	"lockstep/internal/base/input"
)

// Package cluster writes these files into a data directory.
const identityFile, lockFile = "cluster-id", "lock"

// locate finds a file to read: in the current directory, beside the configuration, or beside the file that names it. The
// paths of variables and flags count only from the current directory.
func (l *loader) locate(name string, named Place) string {
	if named.File == "" {
		return name
	}
	return input.Locate(name, l.source.File, named.File)
}

// namesFile reports whether the key's value is the path of a file to read.
func (n *node) namesFile() bool {
	return strings.HasSuffix(n.Path, "_file") || n.segment == "properties"
}

// locateFiles applies locate to every path given so far. Digest leaves all of these keys out.
func (l *loader) locateFiles() {
	found := layer{}
	written := map[string]string{}
	for _, key := range l.given.Keys() {
		n, named := l.schema.at(strings.Split(key, delim)), l.places[key]
		switch {
		case n.namesFile():
			found[key] = l.locate(l.given.String(key), named)
		case n.Type == TypeSecret:
			if file, ok := strings.CutPrefix(l.given.String(key), "file:"); ok {
				located := "file:" + l.locate(file, named)
				found[key] = located
				written[located] = cmp.Or(l.written[located], file) // an earlier call may have located it
			}
		case n.Type == TypeList && n.parent.Path == "hooks":
			// A program without a slash is searched in PATH. Only the program knows which arguments are paths.
			if args := l.given.Strings(key); len(args) > 0 && strings.Contains(args[0], "/") {
				found[key] = slices.Concat([]string{l.locate(args[0], named)}, args[1:])
			}
		}
	}
	l.written = written
	l.load(confmap.Provider(found, delim))
}

// locateDirectories finds the directories that are written.
func (l *loader) locateDirectories() {
	c, running := l.config, l.source.Running
	if running == nil {
		running = &Config{}
	}
	l.checkPlaces(running)
	c.Node.DataDir = l.locateDirectory(path{"node", "data_dir"}, c.Node.DataDir, running.Node.DataDir, identityFile)
	c.Snapshots.Store = l.locateDirectory(path{"snapshots", "store"}, c.Snapshots.Store, running.Snapshots.Store, ".")
	inUse, _ := archivesByName(running.Archives)
	for i, a := range c.Archives {
		c.Archives[i].URL = l.locateDirectory(path{"archives", index(i), "url"}, a.URL, inUse[a.Name].URL, ".")
	}
}

// locateDirectory returns the directory beside the configuration only if it is writable and holds the entry mark, so a new one
// is always created in the current directory. A reload keeps the one that is in use.
func (l *loader) locateDirectory(at path, dir, inUse, mark string) string {
	beside := input.Beside(l.source.File, dir)
	switch {
	case dir == "" || dir == inUse || l.places[at.key()].Name != "":
		return dir
	case beside == inUse, !input.Exists(dir) && input.Exists(beside+"/"+mark) && unix.Access(beside, unix.W_OK) == nil && (l.source.Client || !locked(beside)):
		return beside
	}
	return dir
}

// locked reports whether another process runs with a data directory. A second instance then keeps to its own.
func locked(dir string) bool {
	f, err := os.Open(filepath.Join(dir, lockFile))
	if err != nil {
		return false
	}
	defer f.Close()
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) != nil
}

package config

import (
	"fmt"
	"net/url"
	"path/filepath"
	"slices"

	"lockstep/internal/base/input"
)

// checkPlaces looks for directories whose names were meant as references or URLs, and for misread URLs. It runs before they are located.
func (l *loader) checkPlaces(running *Config) {
	c, dataDir := l.config, path{"node", "data_dir"}
	// Only the leader writes to a store, so the other nodes of an existing cluster lack a directory that is in use.
	joined := len(c.Members.Peers) > 0 && l.source.Running == nil && l.find(dataDir, filepath.Join(c.Node.DataDir, identityFile)) != ""
	l.checkDirectoryName(dataDir, c.Node.DataDir, false) // a container may start with an empty one each time, and loses nothing
	l.checkDirectoryName(path{"snapshots", "store"}, input.StoreDirectory(c.Snapshots.Store),
		c.Snapshots.Every > 0 && !joined && (running.Snapshots.Every == 0 || running.Snapshots.Store != c.Snapshots.Store))
	l.checkParameters(path{"snapshots", "store"}, c.Snapshots.Store)
	for i, a := range c.Archives {
		l.checkParameters(path{"archives", index(i), "url"}, a.URL)
		inUse := slices.ContainsFunc(running.Archives, func(o Archive) bool { return o.URL == a.URL })
		l.checkDirectoryName(path{"archives", index(i), "url"}, input.StoreDirectory(a.URL), !joined && !inUse)
	}
}

// checkParameters warns of a bucket's parameters that cannot be read. The store ignores them, even one that asks for encryption.
func (l *loader) checkParameters(at path, store string) {
	u, err := url.Parse(store)
	if err != nil || !slices.Contains(bucketSchemes, u.Scheme) || !l.ok(at) {
		return
	}
	if _, err := url.ParseQuery(u.RawQuery); err != nil {
		l.warn(at, "a parameter is ignored because it has a ; or a lone %: separate parameters with &, and write those characters as %3B and %25")
	}
}

// checkDirectoryName rejects a misread name only if the service would start a store there. Commands get a warning, since they may
// run elsewhere than the service, and a failover must not depend on it.
func (l *loader) checkDirectoryName(at path, dir string, creates bool) {
	why := input.Misread(dir)
	if why == "" || !l.ok(at) {
		return
	}
	remedy := "write an absolute path"
	if at[0] != "node" {
		remedy += " or a URL such as s3://bucket/prefix"
	}
	if why == input.IsReference || why == input.HasVariable {
		remedy += ", or set " + variableName(at)
	}
	switch found := l.find(at, dir); {
	case found != "":
		l.warn(at, fmt.Sprintf("%s; the directory %s exists, so it stays in use: stop Lockstep, move its content to the place that was meant, and %s",
			why, input.Shown(input.Absolute(found)), remedy))
	case creates && !l.source.Client:
		l.reject(at, fmt.Sprintf("%s: %s; the directory %s is used only if it exists already", why, remedy, input.Shown(input.Absolute(dir))), "")
	default:
		l.warn(at, why+": "+remedy)
	}
}

// find returns the path under which a name from the key at exists, or "".
func (l *loader) find(at path, name string) string {
	if found := l.locate(name, l.place(at, l.whole())); input.Exists(found) {
		return found
	}
	return ""
}

func (l *loader) warn(at path, what string) {
	l.config.Warnings = append(l.config.Warnings, Fault{Place: l.place(at, l.whole()), Key: at.String(), What: what})
}

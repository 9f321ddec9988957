package support

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"runtime"
	"slices"
	"sync"
	"time"

	"lockstep/api"
)

const notice = "The bundle has names of topics, groups, hosts and users, and operators' notes, but no secrets, record contents or logs."

// index is index.json. Version and platform are those of the command; metrics.txt has the service's version.
type index struct {
	Schema   int       `json:"schema"`
	At       time.Time `json:"at"`
	Version  string    `json:"version"`
	Go       string    `json:"go"`
	Platform string    `json:"platform"`
	CPUs     int       `json:"cpus"`
	Notice   string    `json:"notice"`
	// LinksFrom says where the files of links come from: service, or clusters if no service reported its status.
	LinksFrom string    `json:"links_from,omitempty"`
	Files     []string  `json:"files"`
	Missing   []missing `json:"missing"`
}

// missing is a file that could not be collected.
type missing struct {
	File string `json:"file"`
	Why  string `json:"why"`
}

// bundle holds the files in memory, since a container may have no writable directory.
type bundle struct {
	mu    sync.Mutex // guards files and index.Missing
	files map[string][]byte
	index index
}

func newBundle(version string, now time.Time) *bundle {
	return &bundle{files: map[string][]byte{}, index: index{Schema: api.Schema, At: now.UTC().Truncate(time.Second), Version: cmp.Or(version, "unknown"),
		Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, CPUs: runtime.GOMAXPROCS(0), Notice: notice, Missing: []missing{}}}
}

func (b *bundle) name() string { return "lockstep-support-" + b.index.At.Format("20060102T150405Z") }

// add stores a file, or why it is missing.
func (b *bundle) add(name string, content []byte, err error) {
	if kind := path.Ext(name); kind == ".json" || kind == ".txt" {
		content = redactURLs(content)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.index.Missing = append(b.index.Missing, missing{name, string(redactURLs([]byte(err.Error())))})
		return
	}
	b.files[name] = content
}

// write writes the archive. Nothing may be added meanwhile.
func (b *bundle) write(w io.Writer) error {
	b.index.Files = slices.Sorted(maps.Keys(b.files))
	slices.SortFunc(b.index.Missing, func(x, y missing) int { return cmp.Compare(x.File, y.File) })
	var err error
	b.files["index.json"], err = asJSON(b.index, nil)
	if err != nil {
		return err
	}
	zipped := gzip.NewWriter(w)
	archive := tar.NewWriter(zipped)
	for _, name := range append([]string{"index.json"}, b.index.Files...) {
		content := b.files[name]
		err := archive.WriteHeader(&tar.Header{Name: b.name() + "/" + name, Mode: 0o600, Size: int64(len(content)), ModTime: b.index.At})
		if err == nil {
			_, err = archive.Write(content)
		}
		if err != nil {
			return fmt.Errorf("write %s to the bundle: %w", name, err)
		}
	}
	if err := errors.Join(archive.Close(), zipped.Close()); err != nil {
		return fmt.Errorf("write the bundle: %w", err)
	}
	return nil
}

// asJSON encodes the result of a query, unless that failed.
func asJSON[T any](v T, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return json.MarshalIndent(v, "", "  ")
}

// asList is asJSON for a list, which is [] and never null.
func asList[T any](list []T, err error) ([]byte, error) {
	if list == nil {
		list = []T{}
	}
	return asJSON(list, err)
}

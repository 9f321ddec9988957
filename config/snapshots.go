package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// Snapshots says where snapshots of committed offsets, topic configs, ACLs and quotas are stored, and how often the service
// takes them.
type Snapshots struct {
	Store    string   `yaml:"store" json:"store"` // a directory, file:///directory or a bucket's URL; "" is a directory in node.data_dir
	Every    Duration `yaml:"every" json:"every"` // 0 takes none
	Clusters []string `yaml:"clusters" json:"clusters"`
	KeepLast int      `yaml:"keep_last" json:"keep_last"`
	KeepFor  Duration `yaml:"keep_for" json:"keep_for"`
}

// SnapshotStore returns the directory or URL where snapshots are stored.
func (c *Config) SnapshotStore() string {
	return cmp.Or(c.Snapshots.Store, filepath.Join(c.Node.DataDir, "snapshots"))
}

// SnapshotClusters returns the names of the clusters that snapshots are taken of.
func (c *Config) SnapshotClusters() []string {
	if len(c.Snapshots.Clusters) == 0 {
		return slices.Sorted(maps.Keys(c.Clusters))
	}
	return xslices.Filter(c.Snapshots.Clusters, func(name string) bool { return c.Invalid.Of(ClusterPart(name)) == nil })
}

const bucketAllowed = "a directory, s3://bucket/prefix?region=eu-central-1 (&endpoint=https://host:port for providers other than Amazon), " +
	"gs://bucket/prefix or azblob://container/prefix?storage_account=NAME"

var bucketSchemes = []string{"s3", "gs", "azblob"}

func snapshotKeys() []Key {
	return []Key{
		{Path: "snapshots", Reload: ReloadLive, Type: TypeSection,
			Help: "Dated copies of committed offsets, topic configs, ACLs and quotas."},
		{Path: "snapshots.store", Type: TypeText, Default: "", check: checkStore,
			Allowed: bucketAllowed + "; empty is the directory snapshots in node.data_dir",
			Help:    "Where snapshots are stored; all nodes must reach it.",
			Advice:  "Set a bucket or a shared directory, since the default is lost with its machine."},
		{Path: "snapshots.every", Type: TypeSpan, Default: "0", Min: 0, Max: int64(31 * 24 * time.Hour),
			Help:   "Interval between automatic snapshots, at least 1s; 0 disables them.",
			Advice: "Set it so that you can restore committed offsets after a wrong reset."},
		{Path: "snapshots.clusters", Type: TypeList, Default: "", Allowed: "a list of names of clusters; empty is all",
			Help:   "Clusters of which the service takes automatic snapshots.",
			Advice: "Narrow it if some clusters need none."},
		{Path: "snapshots.keep_last", Type: TypeInt, Default: "10", Unit: "snapshots", Min: 1, Max: math.MaxInt32,
			Help:   "Number of newest snapshots of each cluster that are retained, whatever their age.",
			Advice: "The service deletes those beyond both keep_last and keep_for, manual ones included."},
		{Path: "snapshots.keep_for", Type: TypeSpan, Default: "720h", Min: 0, Max: math.MaxInt64,
			Help:   "Age up to which snapshots are retained, whatever their number.",
			Advice: "Raise it to be able to go back further."},
	}
}

// CheckStore checks the form of the URL of an archive or a snapshot store. The error never repeats a password.
func CheckStore(url string) error {
	if wrong := checkStore(url); wrong != "" {
		return errors.New("the location " + wrong)
	}
	return nil
}

// checkStore checks the syntax of a directory or bucket URL. It never repeats a text that may hold a password.
func checkStore(text string) string {
	if input.HasPrivateKey(text) {
		return "takes a directory or a URL, not the key"
	}
	if !strings.Contains(text, "://") {
		return ""
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return "is not a URL"
	case u.Query().Has("sig"):
		return "contains a SAS token, which would be printed: put it in AZURE_STORAGE_SAS_TOKEN, and write azblob://container/prefix"
	case u.User != nil && u.Scheme == "gs":
		return "contains a user or a password, which would be printed: name a key file in GOOGLE_APPLICATION_CREDENTIALS"
	case u.User != nil && u.Scheme == "azblob":
		return "contains a user or a password, which would be printed: put them in AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY"
	case u.User != nil:
		return "contains a user or a password, which would be printed: put them in AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY or ~/.aws"
	case u.Scheme == "file" && u.Host == "" && u.Path != "" && u.RawQuery == "", slices.Contains(bucketSchemes, u.Scheme) && u.Host != "":
		return ""
	case u.Scheme == "file":
		return quote(text) + " is not file:///directory"
	}
	return quote(text) + " is neither a directory nor a bucket in s3://, gs:// or azblob://"
}

// checkSnapshots checks the interval, and that the named clusters are configured.
func (l *loader) checkSnapshots() {
	const fastest = Duration(time.Second)
	every, at := path{"snapshots", "every"}, path{"snapshots", "clusters"}
	if d := l.config.Snapshots.Every; d > 0 && d < fastest && l.ok(every) {
		l.fault(Fault{Place: l.place(every, l.whole()), What: fmt.Sprintf("%s is less than %s", d, fastest), Allowed: "0, or " + fastest.String() + " and more"}, every)
	}
	if !l.ok(at) {
		return
	}
	for _, name := range l.config.Snapshots.Clusters {
		if !slices.Contains(l.clusters, name) && !l.bad[path{"clusters", name}.key()] {
			l.fault(Fault{Place: l.place(at, l.whole()), What: fmt.Sprintf("there is no cluster %s", quote(name)), Allowed: strings.Join(l.clusters, ", "),
				Nearest: input.Nearest(name, l.clusters)}, at)
			return
		}
	}
}

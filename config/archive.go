package config

import (
	"cmp"
	"fmt"
	"math"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/internal/base/input"
)

// The values of an archive's encryption.
const (
	EncryptionAge  = "age"
	EncryptionNone = "none"
)

// The values of an archive's transactions.
const (
	TransactionsAll   = "all"
	TransactionsWhole = "whole"
)

// consoleGroups matches the groups of kafka-console-consumer.sh.
const consoleGroups = "console-consumer-.*"

// Archive is a continuous backup of the cluster Source in an object store or a directory.
type Archive struct {
	Name       string        `yaml:"name" json:"name"`
	Source     string        `yaml:"source" json:"source"`
	URL        string        `yaml:"url" json:"url"`
	Key        Secret        `yaml:"key,omitempty" json:"key,omitzero"` // an age identity file; read it with RevealBytes
	Recipients []string      `yaml:"recipients" json:"recipients"`      // further age public keys
	Encryption string        `yaml:"encryption" json:"encryption"`      // EncryptionAge or "", EncryptionNone
	Topics     ArchiveTopics `yaml:"topics" json:"topics"`
	Groups     ArchiveGroups `yaml:"groups" json:"groups"`
	Every      Duration      `yaml:"every" json:"every"`
	KeepFor    Duration      `yaml:"keep_for,omitempty" json:"keep_for,omitempty"` // 0 is forever

	Transactions string `yaml:"transactions,omitempty" json:"transactions,omitempty"` // TransactionsAll or "", TransactionsWhole

	OpenTransactions Duration `yaml:"open_transactions,omitempty" json:"open_transactions,omitempty"` // 0 leaves the limit to Every
}

// ArchiveTopics says which topics are archived, as [Topics] does for a link.
type ArchiveTopics struct {
	Include []string `yaml:"include" json:"include"`
	Exclude []string `yaml:"exclude" json:"exclude"`
}

// ArchiveGroups says which consumer groups are archived, as [Groups] does for a link. A nil list has its default.
type ArchiveGroups struct {
	Include   []string `yaml:"include" json:"include"`
	Exclude   []string `yaml:"exclude" json:"exclude"`
	Pipelines []string `yaml:"pipelines" json:"pipelines"`
}

// Selection returns a link without a target that selects the archive's topics and groups. Each call compiles the patterns.
func (a Archive) Selection() Link {
	l := Link{Name: a.Name, Source: a.Source, Topics: Topics{Include: a.Topics.Include, Exclude: a.Topics.Exclude},
		Groups: Groups{Include: a.Groups.Include, Exclude: a.Groups.Exclude, Pipelines: a.Groups.Pipelines}}
	if l.Groups.Include == nil {
		l.Groups.Include = []string{".*"}
	}
	if l.Groups.Exclude == nil {
		l.Groups.Exclude = []string{consoleGroups}
	}
	l.selector, _ = newSelector(l.Topics) // Selects reports an invalid pattern
	return l
}

func archiveKeys() []Key {
	return []Key{
		{Path: "archives", Reload: ReloadLive, Type: TypeSeq,
			Help: "Continuous backups, each of one cluster, from which lockstep restore can restore an earlier time."},
		{Path: "archives[]", Type: TypeSection,
			Help: "One archive of one cluster."},
		{Path: "archives[].name", Type: TypeText, Required: true, Example: "vault", Allowed: namesAllowed, check: checkName,
			Help:   "Name of the archive in status and metrics.",
			Advice: "Give each archive its own."},
		{Path: "archives[].source", Type: TypeText, Required: true, Example: "primary", Allowed: "a name under clusters",
			Help:   "Cluster whose records, committed offsets, configs, ACLs and quotas are archived.",
			Advice: "An archive does not follow a failover, so add another for the new source."},
		{Path: "archives[].url", Type: TypeText, Required: true, Example: "s3://bucket/kafka", Allowed: bucketAllowed, check: checkStore,
			Help:   "Bucket or directory that holds the archive; all nodes must reach it.",
			Advice: "Give each archive its own, and choose a new one if the source was rebuilt."},
		{Path: "archives[].key", Type: TypeSecret, Example: "file:vault.key", Allowed: archiveKeyAllowed,
			Help:   "Private key that encrypts and opens the archive; required unless encryption is none.",
			Advice: "Keep a copy elsewhere; to rotate it, put the new key first in the file and keep the old ones below."},
		{Path: "archives[].recipients", Type: TypeList, Allowed: "a list of age public keys, which start with age1pq1", check: checkRecipient,
			Help:   "Public keys whose holders can also read what is written from then on.",
			Advice: "Add one for a recovery key that is not stored with Lockstep."},
		{Path: "archives[].encryption", Type: TypeEnum, Default: EncryptionAge, Values: []string{EncryptionAge, EncryptionNone},
			Help:   "Whether the archive's objects are encrypted with age, or not at all.",
			Advice: "Use none only if everyone who can read the store may read the records."},
		{Path: "archives[].topics", Type: TypeSection,
			Help: "Which topics of the source are archived."},
		{Path: "archives[].topics.include", Type: TypeList, Required: true, Example: `[".*"]`, Allowed: patternsAllowed, check: checkInclude,
			Help:   "Topics to archive; internal ones must be named literally.",
			Advice: "Erased records stay in the archive until they expire, so set keep_for or leave such topics out."},
		{Path: "archives[].topics.exclude", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Topics that are not archived although include matches them.",
			Advice: "List what you would never restore."},
		{Path: "archives[].groups", Type: TypeSection, Help: "Which consumer groups are archived."},
		{Path: "archives[].groups.include", Type: TypeList, Default: ".*", Allowed: patternsAllowed, check: checkPattern,
			Help:   "Groups whose committed offsets are archived.",
			Advice: "Narrow it if a restore should bring back only some groups."},
		{Path: "archives[].groups.exclude", Type: TypeList, Default: consoleGroups, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Groups that are not archived although include matches them.",
			Advice: "Your list replaces the default one."},
		{Path: "archives[].groups.pipelines", Type: TypeList, Allowed: patternsAllowed, check: checkPattern,
			Help:   "Groups whose offsets are archived only after their output.",
			Advice: "List the applications that read from Kafka and write to it, so that a restore loses none of their output; Kafka Streams is detected."},
		{Path: "archives[].every", Type: TypeSpan, Default: "10s", Min: int64(100 * time.Millisecond), Max: int64(time.Hour),
			Help:   "Interval between commits, which are the times that can be restored.",
			Advice: "Lower it to lose less with the source, or raise it for fewer requests to the store."},
		{Path: "archives[].keep_for", Type: TypeSpan, Default: "0", Min: 0, Max: math.MaxInt64,
			Help:   "How far back every time stays restorable, such as 30d; 0 is forever.",
			Advice: "Records that the source keeps for more than half of it are archived again each time that has passed, so give very large compacted topics an archive without expiry."},
		{Path: "archives[].transactions", Type: TypeEnum, Default: TransactionsAll, Values: []string{TransactionsAll, TransactionsWhole},
			Help:   "Whether a restore has all archived records, or only whole transactions and the offsets that they committed.",
			Advice: "Choose whole for exactly-once applications; it needs Kafka 4.0 with transaction.version=2, and READ on __consumer_offsets."},
		{Path: "archives[].open_transactions", Type: TypeSpan, Default: "0", Min: 0, Max: int64(15 * time.Minute),
			Help:   "How long a transaction may stay open before commits are incomplete; three intervals, and a minute, are always allowed.",
			Advice: "Set it above your longest transactions, such as Flink's checkpoint interval; a restore can then lack that much of their partitions and still succeed."},
	}
}

const archiveKeyAllowed = "file:PATH or env:NAME, with a key from lockstep archive keygen"

// checkRecipient does not repeat the text, which may be a private key.
func checkRecipient(text string) string {
	if !strings.HasPrefix(text, "age1") || !legal(text) {
		return "is not a public key"
	}
	return ""
}

func (l *loader) checkArchives() {
	var names, stores []string
	for i, a := range l.config.Archives {
		at, store := path{"archives", index(i)}, canonicalStore(a.URL)
		l.checkEnd(at.add("source"), a.Source)
		l.checkEncryption(at, a)
		l.checkKeepFor(at, a)
		if j := slices.Index(names, a.Name); j >= 0 {
			l.reject(at.add("name"), fmt.Sprintf("%s is the name of archives[%d] too", quote(a.Name), j), "a name that no other archive has")
		}
		if j := slices.Index(stores, store); j >= 0 {
			l.reject(at.add("url"), fmt.Sprintf("is the location of archives[%d] too", j), "another directory or prefix")
		}
		names, stores = append(names, a.Name), append(stores, store)
	}
}

// keepForIntervals is the shortest keep_for in intervals.
const keepForIntervals = 360

// MinKeepFor returns the shortest keep_for that the archive can have.
func (a Archive) MinKeepFor() time.Duration {
	return min(keepForIntervals*time.Duration(a.Every), 24*time.Hour)
}

// checkKeepFor rejects a time so short that it is probably a mistake, such as 6m for six months.
func (l *loader) checkKeepFor(at path, a Archive) {
	least := a.MinKeepFor()
	if key := at.add("keep_for"); l.ok(key) && l.ok(at.add("every")) && a.KeepFor > 0 && time.Duration(a.KeepFor) < least {
		l.reject(key, "is too short (m is minutes, d is days)", fmt.Sprintf("0, or at least %s (the shorter of one day and %d times every)", least, keepForIntervals))
	}
}

func (l *loader) checkEncryption(at path, a Archive) {
	const unused = "is set, but encryption is none"
	switch key := at.add("key"); {
	case !l.ok(at.add("encryption")):
	case a.Encryption == EncryptionNone:
		if a.Key.IsSet() {
			l.reject(key, unused, "encryption: age, or no key")
		}
		if len(a.Recipients) > 0 {
			l.reject(at.add("recipients"), unused, "encryption: age, or no recipients")
		}
	case !a.Key.IsSet():
		l.reject(key, "is missing", archiveKeyAllowed+"; or encryption: none")
	case !l.source.Client:
		if text, err := a.Key.RevealBytes(); err != nil {
			l.reject(key, err.Error(), archiveKeyAllowed)
		} else if !hasAgeKey(text) {
			l.reject(key, "holds no age private key", archiveKeyAllowed)
		}
	}
}

// hasAgeKey reports whether a file has anything like a private key. The archive's writer says what else is wrong with it.
func hasAgeKey(file []byte) bool {
	text, err := input.Text(file)
	if err != nil {
		text = string(file)
	}
	return input.HasPrivateKey(text)
}

// canonicalStore returns the same text for different spellings of one location.
func canonicalStore(store string) string {
	if u, err := url.Parse(store); err == nil && slices.Contains([]string{"s3", "gs", "azblob"}, u.Scheme) {
		q := u.Query()
		return strings.Join([]string{u.Scheme, q.Get("endpoint"), q.Get("domain"), q.Get("storage_account"), filepath.Join(u.Host, u.Path)}, " ")
	}
	if dir, err := filepath.Abs(cmp.Or(input.StoreDirectory(store), store)); err == nil && store != "" {
		return dir
	}
	return store
}

package config

// The values of an archive's encryption.
const (
	EncryptionAge  = "age"
	EncryptionNone = "none"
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

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// conf is a configuration of one link, or of several.
type conf struct {
	primary, backup []string // brokers; links flow from primary to backup unless they say otherwise
	backupUser      string   // of SASL PLAIN, whose password is its name
	links           []linkConf
	node            string // its id; default: the program's
	dataDir         string // default: a folder of the test
	listen          string // default: a free port
	apiMore         string // further settings of api, such as ", tls: {…}"
	primaryMore     string // further settings of the cluster primary, such as ", sasl: {…}"
	backupMore      string // the same for the cluster backup
	clusters        string // further lines of clusters
	more            string // further lines, such as "limits: {…}"
}

// linkConf is one link. Its name belongs to the test alone.
type linkConf struct {
	name    string   // default: a random one
	include []string // patterns; see exactly and beginning
	rename  string   // template
	renames string   // a list in YAML
	more    []string // further settings, as "start: latest"
	back    bool     // from backup to primary
}

// linkBetween is the usual configuration: one link that copies the topics and nothing else.
func linkBetween(src, dst kafkatest.Target, topics []string, more ...string) conf {
	var include []string
	for _, t := range topics {
		include = append(include, exactly(t))
	}
	return conf{primary: src.Brokers(), backup: dst.Brokers(), links: []linkConf{{include: include, more: more}}}
}

// exactly is the pattern that matches a topic name only; beginning matches all that begin with it.
func exactly(topic string) string    { return regexp.QuoteMeta(topic) }
func beginning(prefix string) string { return regexp.QuoteMeta(prefix) + ".*" }

func linkName() string { return "e2e-" + kafkatest.Nonce(8) }

// stateTopic is where a link's state stands on the target.
func stateTopic(link string) string { return "lockstep." + link + ".state" }

// complete fills in what the test left to chance.
func (c conf) complete(t testing.TB) conf {
	t.Helper()
	if c.dataDir == "" {
		c.dataDir = filepath.Join(t.TempDir(), "data")
	}
	if c.listen == "" {
		c.listen = kafkatest.Address(t)
	}
	links := make([]linkConf, len(c.links))
	for i, l := range c.links {
		if l.name == "" {
			l.name = linkName()
		}
		whole.tidy.note(t, stateTopic(l.name))
		links[i] = l
	}
	c.links = links
	return c
}

// yaml is the file as an operator would write it.
func (c conf) yaml() string {
	var b strings.Builder
	fmt.Fprintf(&b, "node: {%sdata_dir: %q}\napi: {listen: %q%s}\n", c.nodeID(), c.dataDir, c.listen, c.apiMore)
	fmt.Fprintf(&b, "clusters:\n  primary: {brokers: [%s]%s}\n  backup: {brokers: [%s]%s}\n", quoted(c.primary), c.primaryMore, quoted(c.backup), sasl(c.backupUser)+c.backupMore)
	b.WriteString(c.clusters)
	if len(c.links) > 0 {
		b.WriteString("links:\n")
	}
	for _, l := range c.links {
		source, target := "primary", "backup"
		if l.back {
			source, target = target, source
		}
		fmt.Fprintf(&b, "  - name: %s\n    source: %s\n    target: %s\n    topics: {include: [%s]%s}\n", l.name, source, target, quoted(l.include), l.renaming())
		for _, line := range l.more {
			fmt.Fprintf(&b, "    %s\n", line)
		}
	}
	b.WriteString(c.more + "\n")
	return b.String()
}

func (c conf) nodeID() string {
	if c.node == "" {
		return ""
	}
	return "id: " + c.node + ", "
}

func sasl(user string) string {
	if user == "" {
		return ""
	}
	return fmt.Sprintf(", sasl: {mechanism: plain, username: %s, password: %s}", user, user)
}

func (l linkConf) renaming() string {
	if l.renames != "" {
		return ", renames: " + l.renames
	}
	if l.rename == "" {
		return ""
	}
	return ", rename: '" + l.rename + "'"
}

// quoted lists texts as YAML does, in single quotes: patterns have backslashes.
func quoted(texts []string) string {
	qs := make([]string, len(texts))
	for i, s := range texts {
		qs[i] = "'" + strings.ReplaceAll(s, "'", "''") + "'"
	}
	return strings.Join(qs, ", ")
}

// write puts the configuration into a file of the test.
func (c conf) write(t testing.TB) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "lockstep.yaml")
	if err := os.WriteFile(file, []byte(c.yaml()), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

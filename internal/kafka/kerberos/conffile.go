package kerberos

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

const maxIncludeDepth = 8

var (
	includedName = regexp.MustCompile(`^([\w-]+|[^.].*\.conf)$`)
	includeLine  = regexp.MustCompile(`^(include|includedir)\s+([^=\s].*)$`)
	sectionLine  = regexp.MustCompile(`^\[\s*([^\]]*?)\s*\]`)
	comment      = regexp.MustCompile(`(^|\s)[#;].*`)
)

// readConf reads a krb5.conf; without a name, the files of KRB5_CONFIG or else the system's.
func readConf(name string) (*conf, error) {
	c := &conf{source: cmp.Or(name, os.Getenv("KRB5_CONFIG"), "/etc/krb5.conf"), values: map[string][]string{}}
	files := []string{name}
	if name == "" {
		files = slices.DeleteFunc(filepath.SplitList(c.source), func(file string) bool { return !input.Exists(file) })
	}
	if len(files) == 0 {
		return nil, errorf(PartConf, "there is no Kerberos configuration at %s", c.source)
	}
	for _, file := range files {
		if err := c.readFile(file, 0); err != nil {
			return nil, errorf(PartConf, "%v", err)
		}
	}
	return c, nil
}

func (c *conf) readFile(name string, depth int) error {
	data, err := input.ReadRegular(name, input.MaxConfig)
	var text string
	if err == nil {
		if text, err = input.Text(data); err != nil { // MIT Kerberos accepts comments in any encoding
			text, err = input.Text(bytes.ToValidUTF8(data, []byte("?")))
		}
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", name, input.Cause(err))
	}
	p := &confParser{conf: c, file: name, depth: depth}
	for i, line := range strings.Split(text, "\n") {
		if err := p.line(input.Trim(comment.ReplaceAllString(input.Trim(line), ""))); err != nil {
			return fmt.Errorf("%s:%d: %w", name, i+1, err)
		}
	}
	return nil
}

// confParser reads one file. Its errors quote no line, since the file may be a secret that was named by mistake.
type confParser struct {
	conf  *conf
	file  string
	depth int      // of includes
	path  []string // the section and its open subsections
	last  string   // the name in the previous line, whose brace may follow
}

func (p *confParser) line(line string) error {
	if m := includeLine.FindStringSubmatch(line); m != nil {
		return p.include(input.Beside(p.file, m[2]), m[1] == "includedir")
	}
	switch section := sectionLine.FindStringSubmatch(line); {
	case section != nil && len(p.path) > 1:
		return errors.New("a } is missing before this section")
	case section != nil:
		p.path = []string{strings.ToLower(section[1])}
	case line == "" || p.path == nil: // MIT Kerberos also skips text before the first section
	case line == "{":
		p.path = append(p.path, p.last)
	case line[0] == '}' && len(p.path) == 1:
		return errors.New("this } closes nothing")
	case line[0] == '}':
		p.path = p.path[:len(p.path)-1]
	default:
		return p.relation(line)
	}
	return nil
}

func (p *confParser) relation(line string) error {
	name, value, ok := strings.Cut(line, "=")
	if !ok {
		return errors.New("want name = value, a [section] or an include")
	}
	p.last, value = strings.TrimSuffix(input.Trim(name), "*"), input.Trim(value)
	if p.path[0] == "domain_realm" {
		p.last = strings.ToLower(p.last)
	}
	switch {
	case value == "{":
		p.path = append(p.path, p.last)
	case strings.HasPrefix(value, "{"):
		return errors.New("what follows { needs a line of its own")
	default:
		key := confKey(confKey(p.path...), p.last)
		p.conf.values[key] = append(p.conf.values[key], strings.Trim(value, `"`))
	}
	return nil
}

// include skips a missing directory and the dangling links in one: a host's krb5.conf is often mounted into a container alone.
func (p *confParser) include(name string, isDir bool) error {
	if p.depth == maxIncludeDepth {
		return errors.New("the includes form a loop")
	}
	if !isDir {
		return p.conf.readFile(name, p.depth+1)
	}
	entries, err := os.ReadDir(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		file := filepath.Join(name, entry.Name())
		if info, err := os.Stat(file); !includedName.MatchString(entry.Name()) || errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir() {
			continue
		}
		if err := p.conf.readFile(file, p.depth+1); err != nil {
			return err
		}
	}
	return nil
}

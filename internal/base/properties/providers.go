package properties

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockstep/internal/base/input"
)

var (
	// variable matches ${provider:key} and ${provider:path:key}.
	variable = regexp.MustCompile(`\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}`)
	// placeholder matches what a shell, a template or the reader of a cloud console's sample should have replaced.
	placeholder = regexp.MustCompile(`\$\{[A-Za-z_]\w*\}|\{\{ *\.?[A-Za-z_][\w.]* *\}\}`)

	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
)

// Providers replaces the variables of Kafka's config providers for files, directories and the environment.
type Providers struct {
	file      File // has the config.providers keys
	lookupEnv func(string) (string, bool)
	beside    []string
	read      []string // the files that variables named
}

// NewProviders returns the providers that the config.providers keys of f declare. They look for a relative path in the current
// directory, and then beside the given files.
func NewProviders(f File, lookupEnv func(string) (string, bool), beside []string) *Providers {
	return &Providers{file: f, lookupEnv: lookupEnv, beside: beside}
}

// Files returns the files that Expand has read, or tried to.
func (p *Providers) Files() []string { return p.read }

// check returns the errors of Expand that do not depend on a file or on the environment.
func (p *Providers) check(value string) error {
	if placeholder.MatchString(value) {
		return errors.New("has a placeholder such as ${NAME} or {{ NAME }}: put the value in its place, or write ${env:NAME}")
	}
	for _, m := range variable.FindAllStringSubmatch(value, -1) {
		if _, err := p.kind(m[1]); err != nil {
			return err
		}
	}
	return nil
}

// Reference returns env:NAME or file:PATH for a value that is one variable of the environment or of a directory, and else "".
func (p *Providers) Reference(value string) string {
	m := variable.FindStringSubmatch(value)
	if m == nil || m[0] != value {
		return ""
	}
	switch kind, _ := p.kind(m[1]); {
	case kind == "env" && variableName.MatchString(m[3]):
		return "env:" + m[3]
	case kind == "directory" && m[2] != "":
		return "file:" + filepath.Join(m[2], m[3])
	}
	return ""
}

// Expand returns a value with its variables replaced. The error is a predicate whose subject is the value's key.
func (p *Providers) Expand(value string) (string, error) {
	if err := p.check(value); err != nil {
		return "", err
	}
	var failed error
	value = variable.ReplaceAllStringFunc(value, func(match string) string {
		m := variable.FindStringSubmatch(match)
		text, err := p.get(m[1], m[2], m[3])
		if failed == nil {
			failed = err
		}
		return text
	})
	return input.Trim(value), failed
}

// kind returns file, directory or env for the providers that Kafka ships. Under these names they need no declaration, because
// that is often in the configuration of a Connect worker.
func (p *Providers) kind(name string) (string, error) {
	class, declared := p.file.Lookup("config.providers." + name + ".class")
	if !declared {
		if slices.Contains([]string{"file", "directory", "env"}, name) {
			return name, nil
		}
		return "", errors.New("has a ${provider:...} variable whose provider has no config.providers.NAME.class")
	}
	switch strings.TrimPrefix(class.Value, "org.apache.kafka.common.config.provider.") {
	case "FileConfigProvider":
		return "file", nil
	case "DirectoryConfigProvider":
		return "directory", nil
	case "EnvVarConfigProvider", "io.strimzi.kafka.EnvVarConfigProvider":
		return "env", nil
	}
	return "", fmt.Errorf("uses the config provider %s of line %d: only Kafka's providers for files, directories and environment variables are supported",
		shownClass(class.Value), class.Line)
}

func (p *Providers) get(name, path, key string) (string, error) {
	kind, err := p.kind(name)
	switch {
	case err != nil:
		return "", err
	case kind == "env":
		value, ok := p.lookupEnv(key)
		if !ok {
			return "", fmt.Errorf("needs the environment variable %q, which is not set", key)
		}
		return value, nil
	case path == "":
		return "", fmt.Errorf("has a variable without a path: write ${%s:PATH:KEY}", name)
	case kind == "directory":
		return p.wholeFile(input.Locate(filepath.Join(path, key), p.beside...))
	}
	return p.keyInFile(input.Locate(path, p.beside...), key)
}

func (p *Providers) wholeFile(path string) (string, error) {
	p.note(path)
	data, err := input.ReadRegular(path, input.MaxConfig)
	var text string
	if err == nil {
		text, err = input.Text(data)
	}
	if err != nil {
		return "", fmt.Errorf("needs %q, which cannot be read: %w", path, input.Cause(err))
	}
	return strings.TrimRight(text, "\n"), nil
}

func (p *Providers) keyInFile(path, key string) (string, error) {
	p.note(path)
	f, err := Read(path)
	if err != nil {
		return "", fmt.Errorf("needs %q, which cannot be read: %w", path, input.Cause(err))
	}
	e, ok := f.Lookup(key)
	if !ok {
		return "", fmt.Errorf("needs the key %q, which is not in %q", key, path)
	}
	return e.Value, nil
}

func (p *Providers) note(path string) {
	if !slices.Contains(p.read, path) {
		p.read = append(p.read, path)
	}
}

// shownClass returns a value for a message, if it is the name of a class.
func shownClass(value string) string {
	if className.MatchString(value) {
		return value
	}
	return "(not a class name)"
}

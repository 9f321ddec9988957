package command

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/config"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
)

// CompleteWithin bounds the requests of a shell completion, during which the user waits.
const CompleteWithin = 2 * time.Second

// NewEnv returns the environment of a command that reads the standard input of this process.
func NewEnv(stdout, stderr io.Writer) *Env {
	tty := ui.Terminal{Stdin: os.Stdin, Interactive: ui.IsTerminal(os.Stdin), Stdout: stdout, Stderr: stderr, Screen: ui.IsTerminal(stdout) && ui.IsTerminal(stderr)}
	return &Env{Terminal: tty, LowerPriority: func() {}}
}

// Env is what all commands share: the terminal, the global flags and facts about the process.
type Env struct {
	ui.Terminal
	ConfigFile    string
	ConfigDir     string   // where DefaultConfigFile is looked for; "" is the working directory
	MM2Files      []string // of MirrorMaker 2, in place of ConfigFile
	Server        string
	TokenFile     string
	CAFile        string
	Version       string
	Args          []string // the command line
	LowerPriority func()   // lowers the priority of the process; it does nothing where other code shares the process
	OpenRules     bool     // as in config.Source

	loaded    *config.Config // a pipe given as -c can be read only once
	loadedFor *cobra.Command
	partly    *partlyLoaded
	token     string // of TokenFile, which may be a pipe too
	called    called
}

// DefaultConfigFile is the configuration without -c.
const DefaultConfigFile = "lockstep.yaml"

// Load reads the configuration that the command line names. The service's own keys and tokens need not be readable, and
// some links, archives or clusters may be invalid.
func (e *Env) Load(cmd *cobra.Command) (*config.Config, error) {
	if e.loaded != nil && e.loadedFor == cmd {
		return e.loaded, nil
	}
	return e.load(cmd, func(s *config.Source) { s.Client, s.Isolate = true, true })
}

// LoadAsService reads the configuration with every check that the service makes.
func (e *Env) LoadAsService(cmd *cobra.Command) (*config.Config, error) {
	return e.load(cmd, func(*config.Source) {})
}

// LoadClusters is Load for a command that needs neither links nor archives.
func (e *Env) LoadClusters(cmd *cobra.Command) (*config.Config, error) {
	return e.load(cmd, func(s *config.Source) { s.Client, s.Isolate, s.ClustersOnly = true, true, true })
}

// LoadPartly is LoadClusters for a command that needs only some keys. Beside an error it returns what could be read, never nil.
// The configuration is read once, since it may come from a pipe.
func (e *Env) LoadPartly(cmd *cobra.Command) (*config.Config, error) {
	if e.partly == nil || e.partly.cmd != cmd {
		cfg, err := e.load(cmd, func(s *config.Source) { s.Client, s.ClustersOnly, s.Partly = true, true, true })
		e.partly = &partlyLoaded{cmd, cmp.Or(cfg, &config.Config{}), err}
		e.loaded = nil // Load must not return one with faults
	}
	return e.partly.cfg, e.partly.err
}

type partlyLoaded struct {
	cmd *cobra.Command
	cfg *config.Config
	err error
}

func (e *Env) load(cmd *cobra.Command, adjust func(*config.Source)) (*config.Config, error) {
	source, err := e.Source(cmd)
	if err != nil {
		return nil, err
	}
	source.OpenRules = e.OpenRules
	adjust(&source)
	defer waiting.BeginUnlimited(cmd.Context(), "the configuration to be read").End(cmd.Context())
	e.loaded, err = input.Await(cmd.Context(), func() (*config.Config, error) { return config.Load(source) })
	e.loadedFor = cmd
	if err == nil {
		e.warnOfInvalid(e.loaded.Invalid)
	}
	return e.loaded, err
}

// warnOfInvalid prints the first error of a configuration that is used in part.
func (e *Env) warnOfInvalid(invalid config.Invalid) {
	if bad, ok := errors.AsType[*config.Errors](invalid.Err()); ok {
		first := bad.Faults[0]
		first.Allowed = ""
		ui.Printf(e.Stderr, "warning: a part of the configuration is not used; lockstep validate lists its errors. The first: %s\n", first)
	}
}

// Invalid returns what errors keep out of the configuration that the command has loaded, if any.
func (e *Env) Invalid() config.Invalid {
	if e.loaded == nil {
		return config.Invalid{}
	}
	return e.loaded.Invalid
}

// Source returns where the configuration comes from.
func (e *Env) Source(cmd *cobra.Command) (config.Source, error) {
	if len(e.MM2Files) > 0 {
		if e.ConfigFile != "" || slices.Contains(e.MM2Files, "") {
			return config.Source{}, ui.Usage(errors.New("--mm2 takes a file in place of -c: give one of them, and further settings as LOCKSTEP_ variables or flags"))
		}
		return config.Source{File: e.MM2Files[0], MM2: true, MoreFiles: e.MM2Files[1:], Env: os.Environ(), Flags: cmd.Flags(), ReadOnly: true}, nil
	}
	file := e.ConfigFile
	if file == "" {
		file = e.defaultFile()
	}
	if file == "" && !hasEnvConfig() {
		return config.Source{}, ui.Usage(fmt.Errorf("no configuration: name a file with -c or --mm2, or create %s with lockstep init", DefaultConfigFile))
	}
	return config.Source{File: file, Env: os.Environ(), Flags: cmd.Flags(), ReadOnly: true}, nil
}

// ConfigFlags returns the flags that name the configuration, each after a space, for a command line that is printed.
func (e *Env) ConfigFlags() (flags string) {
	if e.ConfigFile != "" {
		flags = " -c " + phrase.ShellWord(e.ConfigFile)
	}
	for _, file := range e.MM2Files {
		flags += " --mm2 " + phrase.ShellWord(file)
	}
	return flags
}

// hasConfig reports whether a flag, the default file or the environment gives a configuration.
func (e *Env) hasConfig() bool {
	return e.ConfigFlags() != "" || e.defaultFile() != "" || hasEnvConfig()
}

// defaultFile returns the path of DefaultConfigFile, or "" if it does not exist.
func (e *Env) defaultFile() string {
	file := filepath.Join(e.ConfigDir, DefaultConfigFile)
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return file
}

func hasEnvConfig() bool {
	return slices.ContainsFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "LOCKSTEP_CLUSTERS__") })
}

// SortedKeys returns the keys of m in order.
func SortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// Direct reads the configuration for a command that cannot use a service. name is the command's, for the error.
func (e *Env) Direct(cmd *cobra.Command, name string) (*config.Config, error) {
	if e.Server != "" {
		return nil, ui.Usage(errors.New(name + " connects to the clusters directly, not through a service: name the configuration with -c instead of --server"))
	}
	return e.Load(cmd)
}

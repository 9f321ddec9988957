package service

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// reloader watches the configuration file and applies its changes.
type reloader struct {
	set   *Settings
	look  func() fileContent
	apply func(context.Context, *config.Config, ruleSets, []config.Change) error
	// agreed proposes a changed configuration to the other nodes, and reports whether it may be applied. It is nil on a single node.
	agreed func(digest map[string]string) bool
	// local applies the settings that need no agreement of other nodes.
	local func(loaded *config.Config)
	log   *slog.Logger
	now   func() time.Time

	success prometheus.Gauge
	failed  prometheus.Counter

	// The fields below belong to run.
	inForce *config.Config
	last    string // hash of the content that was seen last
	tried   string // hash of the content that was loaded last, with or without success
	waiting string // hash of the content that waits for other nodes to have the same
	atStart string // hash of the first content, while that is active and has errors
	warned  []config.Fault

	mu     sync.Mutex // guards status
	status api.ConfigStatus
}

func newReloader(set *Settings, apply func(context.Context, *config.Config, ruleSets, []config.Change) error, reg prometheus.Registerer, log *slog.Logger) *reloader {
	r := &reloader{
		set: set, look: set.look, apply: apply, local: func(*config.Config) {}, log: log, now: time.Now, inForce: set.First, last: set.content.version(), tried: set.content.version(),
		success: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "lockstep_config_reload_success_timestamp_seconds", Help: "When the active configuration was loaded.",
		}),
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "lockstep_config_reload_failures_total", Help: "Changed configurations that had errors and were not applied.",
		}),
	}
	reg.MustRegister(r.success, r.failed)
	r.loaded(set.content, nil)
	r.warn(set.First)
	if err := set.First.Invalid.Err(); err != nil {
		r.startedWith(err)
	}
	return r
}

// startedWith reports the errors of the first configuration as those of a failed load, so that polls try it again.
func (r *reloader) startedWith(err error) {
	r.status.Failed = &api.ConfigFailure{At: r.status.LoadedAt, Hash: r.status.Hash, Faults: faultsOf(err), AtStart: true}
	r.atStart = r.last
	for _, fault := range r.status.Failed.Faults {
		r.log.Error("error in the configuration; what it concerns is stopped", "fault", fault)
	}
}

// pollEvery is how often the file is read.
const pollEvery = 2 * time.Second

// run polls the file until ctx ends. A signal on asked reloads it at once.
func (r *reloader) run(ctx context.Context, asked <-chan os.Signal) {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	r.watch(ctx, tick.C, asked)
}

func (r *reloader) watch(ctx context.Context, ticks <-chan time.Time, asked <-chan os.Signal) {
	for {
		select {
		case <-ticks:
			r.poll(ctx)
		case <-asked:
			r.log.Info("configuration reload requested")
			seen := r.look()
			r.last = seen.version()
			r.take(ctx, seen, true)
		case <-ctx.Done():
			return
		}
	}
}

// poll reads the file, and applies new content once two polls in a row have seen it: the file may be half written, and half a
// configuration can be valid. Content that failed is retried, since the cause may be a missing file that it names.
func (r *reloader) poll(ctx context.Context) {
	if info, err := os.Stat(r.set.source.File); r.set.source.File == "" && len(r.set.properties)+len(r.set.keys) == 0 || err == nil && !info.Mode().IsRegular() {
		return
	}
	seen := r.look()
	fresh := seen.version() != r.last
	r.last = seen.version()
	if fresh || seen.version() == r.tried && r.Status().Failed == nil {
		return
	}
	r.take(ctx, seen, false)
}

// take loads the configuration and applies the changes that need no restart of the process.
func (r *reloader) take(ctx context.Context, seen fileContent, asked bool) {
	r.tried = seen.version()
	loaded, err := r.set.load(seen)
	if err != nil {
		r.refuse(seen, err, asked)
		return
	}
	r.warn(loaded)
	r.local(loaded)
	next, rules, err := openUsable(config.InForce(r.inForce, loaded), r.log)
	if err == nil {
		err = next.Invalid.Err()
	}
	if err != nil {
		r.refuse(seen, err, asked)
		return
	}
	if r.agreed != nil && !r.agreed(rules.digest(next)) {
		r.wait(seen)
		return
	}
	r.waiting = ""
	what, waits := config.Diff(r.inForce, next), config.Diff(next, loaded)
	switch mended := r.Status().Failed != nil; {
	case len(what)+len(waits) > 0:
		keys := xslices.Map(slices.Concat(what, waits), func(c config.Change) string { return c.Key })
		r.log.Info("configuration changed", "changes", len(keys), "keys", keys)
	case mended:
		r.log.Info("the configuration file is valid again, and equals the active configuration")
	case asked:
		r.log.Info("configuration is unchanged")
	}
	if err := r.apply(ctx, next, rules, what); err != nil {
		return // the process ends
	}
	r.inForce, r.atStart = next, ""
	for _, c := range what {
		r.log.Info("setting changed", "key", c.Key, "old", c.Old, "new", c.New, "taken_over", c.Reload.Words())
	}
	for _, c := range waits {
		r.log.Warn("setting changes at the next start; the old value stays active until then", "key", c.Key, "old", c.Old, "new", c.New)
	}
	r.loaded(seen, waits)
}

// warn logs the warnings that the previous configuration did not have.
func (r *reloader) warn(cfg *config.Config) {
	for _, w := range cfg.Warnings {
		if !slices.Contains(r.warned, w) {
			r.log.Warn("warning about the configuration", "warning", w.String())
		}
	}
	r.warned = cfg.Warnings
}

// wait makes the next poll retry content that the other nodes do not have yet. The old configuration stays active.
func (r *reloader) wait(seen fileContent) {
	r.tried = ""
	if r.waiting != seen.version() {
		r.waiting = seen.version()
		r.log.Info("the changed configuration waits for the other nodes' files to match; the old one stays active")
	}
}

// loaded records a successful load in the status and metrics. waits are the changes that need a restart.
func (r *reloader) loaded(seen fileContent, waits []config.Change) {
	r.success.Set(float64(r.now().Unix()))
	s := api.ConfigStatus{File: r.set.source.File, Hash: seen.hash, LoadedAt: r.now().UTC(), Links: r.inForce.LinkFingerprints()}
	for _, c := range waits {
		s.Pending = append(s.Pending, api.ConfigChange{Key: c.Key, Old: c.Old, New: c.New})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status = s
}

// refuse records and logs a failed load. The same errors as last time are reported again only if the reload was requested.
func (r *reloader) refuse(seen fileContent, err error, asked bool) {
	f := &api.ConfigFailure{At: r.now().UTC(), Hash: seen.hash, Faults: faultsOf(err), AtStart: r.atStart != "" && r.atStart == seen.version()}
	r.mu.Lock()
	was := r.status.Failed
	known := !asked && was != nil && was.AtStart == f.AtStart && (f.AtStart || slices.Equal(was.Faults, f.Faults))
	if !known {
		r.failed.Inc() // before Status can show the failure
		r.status.Failed = f
	}
	r.mu.Unlock()
	if known {
		return
	}
	for _, fault := range f.Faults {
		r.log.Error("error in the configuration", "fault", fault)
	}
	r.log.Error("the changed configuration is not applied; the old one stays active", "faults", len(f.Faults))
}

func faultsOf(err error) []string {
	var bad *config.Errors
	if !errors.As(err, &bad) {
		return []string{err.Error()}
	}
	return xslices.Map(bad.Faults, config.Fault.String)
}

// Status returns which configuration is active, and why a newer one is not.
func (r *reloader) Status() api.ConfigStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// Settings are the sources of a running service's configuration. The file can be reloaded; environment variables and flags
// keep their initial values.
type Settings struct {
	source  config.Source // without the file's text
	content fileContent   // the content that First was loaded from
	First   *config.Config

	properties []string        // the properties files of the configuration that was loaded last
	keys       []config.Secret // its mask keys and archive keys
}

// LoadSettings reads the configuration for the first time.
func LoadSettings(source config.Source) (*Settings, error) {
	s := &Settings{source: source}
	if source.File != "" {
		s.content = newFileContent(input.ReadFile(source.File, input.MaxConfig))
	}
	var err error
	s.First, err = s.load(s.content)
	return s, err
}

// load builds a configuration from seen. It does not read the configuration file again, which may have changed since.
func (s *Settings) load(seen fileContent) (*config.Config, error) {
	if seen.err != nil {
		return nil, &config.Errors{Faults: []config.Fault{{Place: config.Place{File: s.source.File}, What: "cannot be read: " + seen.err.Error()}}}
	}
	source := s.source
	source.Text, source.Running = seen.text, s.First
	source.Isolate = s.First == nil // a reload has a valid configuration to keep
	cfg, err := config.Load(source)
	if err != nil {
		return nil, err
	}
	s.properties = nil
	for _, c := range cfg.Clusters {
		s.properties = append(s.properties, c.PropertiesFiles...)
	}
	slices.Sort(s.properties)
	s.keys = nil
	for _, l := range cfg.Links {
		if l.MaskKey.IsSet() {
			s.keys = append(s.keys, l.MaskKey)
		}
	}
	for _, a := range cfg.Archives {
		if a.Key.IsSet() {
			s.keys = append(s.keys, a.Key)
		}
	}
	return cfg, nil
}

// look reads the file, its properties files and its keys again.
func (s *Settings) look() fileContent {
	seen := s.readFile()
	for _, file := range s.properties {
		seen.properties += newFileContent(input.ReadRegular(file, input.MaxConfig)).hash
	}
	for _, key := range s.keys {
		seen.properties += newFileContent(key.RevealBytes()).hash
	}
	return seen
}

// readFile reads the configuration file. A pipe, which cannot be read twice, is an error.
func (s *Settings) readFile() fileContent {
	if s.source.File == "" {
		return fileContent{}
	}
	info, err := os.Stat(s.source.File)
	if err == nil && !info.Mode().IsRegular() {
		err = errors.New("it is not a regular file, so it cannot be read again")
	}
	if err != nil {
		return newFileContent(nil, err)
	}
	return newFileContent(input.ReadFile(s.source.File, input.MaxConfig))
}

// fileContent is the configuration file's content at one moment. Changes are detected by hash: modification times are
// unreliable when a symlink is switched to another directory, as Kubernetes does.
type fileContent struct {
	text []byte
	hash string // of the text; "" where there is no file, or it could not be read
	err  error

	properties string // hashes of the properties files and keys; never shown, since those hold little but secrets
}

// version changes with the file and with any of its properties files and keys.
func (c fileContent) version() string { return c.hash + c.properties }

func newFileContent(text []byte, err error) fileContent {
	if err != nil {
		return fileContent{err: input.Cause(err)} // the fault names the file
	}
	sum := sha256.Sum256(text)
	return fileContent{text: append([]byte{}, text...), hash: hex.EncodeToString(sum[:])}
}

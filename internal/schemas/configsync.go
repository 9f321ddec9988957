package schemas

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"lockstep/internal/base/phrase"
)

// configsPerPass is how many subjects a pass checks again. The API has no request for the configs of several subjects.
const configsPerPass = 25

// configs remembers from one pass to the next what was found when the config of each subject of the target was compared.
type configs struct {
	mu        sync.Mutex
	checked   map[string]configCheck
	passes    int
	inherited map[configScope]subjectConfig // as read last
	aliases   map[string]string             // the source's name of each alias that was copied, by the target's
}

type configCheck struct {
	pass    int // 0 is due now
	problem string
}

// configScope is a context of a registry.
type configScope struct {
	registry *client
	context  string
}

func newConfigs() *configs {
	return &configs{checked: make(map[string]configCheck), inherited: make(map[configScope]subjectConfig), aliases: make(map[string]string)}
}

func (c *configs) mark(subject string, check configCheck) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.checked[subject] = check
}

func (c *configs) markDue(subject string) { c.mark(subject, configCheck{}) }

func (c *configs) forgetAlias(subject string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.aliases, subject)
}

// noteInherited makes all subjects due if the config that they may inherit has changed.
func (c *configs) noteInherited(scope configScope, config subjectConfig) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, known := c.inherited[scope]; known && len(old.differences(config)) > 0 {
		maps.DeleteFunc(c.checked, func(_ string, check configCheck) bool { return check.pass > 0 })
	}
	c.inherited[scope] = config
}

// due returns the subjects to compare: those that were written, and with all set also those that were never compared, and the ones
// compared longest ago, with a problem and without.
func (c *configs) due(subjects []string, all bool) (out []string) {
	others := make(map[bool][]string)
	for _, subject := range subjects {
		if check, known := c.checked[subject]; check.pass == 0 && (known || all) {
			out = append(out, subject)
		} else if all {
			others[check.problem == ""] = append(others[check.problem == ""], subject)
		}
	}
	for _, list := range others {
		slices.SortStableFunc(list, func(a, b string) int { return cmp.Compare(c.checked[a].pass, c.checked[b].pass) })
		out = append(out, list[:min(len(list), configsPerPass)]...)
	}
	return out
}

// passConfigs are the configs that one pass has read.
type passConfigs struct {
	inherited *cache[configScope, subjectConfig] // by a context's subjects that have none of their own
	own       *cache[string, subjectConfig]      // of the target's subjects, until they are changed
}

func newPassConfigs(s *Syncer) passConfigs {
	return passConfigs{
		inherited: newCache(math.MaxInt, func(ctx context.Context, scope configScope) (subjectConfig, int, error) {
			config, err := scope.registry.inheritedConfig(ctx, scope.context)
			if err == nil {
				s.configs.noteInherited(scope, config)
			}
			return config, 0, err
		}),
		own: newCache(math.MaxInt, func(ctx context.Context, subject string) (subjectConfig, int, error) {
			config, err := s.dst.config(ctx, subject, false)
			return config, 0, err
		}),
	}
}

// sourceConfig returns the config that applies to a subject of the source.
func (p *pass) sourceConfig(ctx context.Context, subject string) (subjectConfig, error) {
	config, err := p.src.config(ctx, subject, true)
	if err == nil && config == nil {
		return p.read.inherited.get(ctx, configScope{p.src, contextOf(subject)})
	}
	return config, err
}

func (p *pass) targetConfig(ctx context.Context, subject string) (have targetConfig, err error) {
	have.inherited, err = p.read.inherited.get(ctx, configScope{p.dst, contextOf(subject)})
	if err == nil {
		have.own, err = p.read.own.get(ctx, subject)
	}
	return have, err
}

// changingConfig is called before a subject's config is changed for a write. syncConfigs sets the right one afterwards.
func (p *pass) changingConfig(subject string) {
	p.configs.markDue(subject)
	p.read.own.remove(subject)
}

// suspendConfig removes the keys with which the target would redirect or alter a version that is about to be written. In a subject
// that producers may use, it leaves those that the source has too: its new versions have been through them already.
func (p *pass) suspendConfig(ctx context.Context, it *item, imports bool) error {
	have, err := p.targetConfig(ctx, it.target)
	keys := []string{keyAlias, keyNormalize}
	if !imports { // IMPORT mode ignores these
		keys = append(keys, "defaultMetadata", "overrideMetadata", "defaultRuleSet", "overrideRuleSet")
	}
	config := have.effective()
	keys = slices.DeleteFunc(keys, func(key string) bool { return config[key] == nil })
	if err == nil && len(keys) > 0 && len(p.target.subjects[it.target]) > 0 {
		var source subjectConfig
		source, err = p.sourceConfig(ctx, it.Subject)
		keys = slices.DeleteFunc(keys, func(key string) bool { return key != keyAlias && !slices.Contains(config.differences(source), key) })
	}
	if err == nil && len(keys) > 0 {
		p.changingConfig(it.target)
		err = p.dst.replaceConfig(ctx, it.target, have, config.without(keys...))
	}
	if rejected(err) && !slices.Contains(keys, keyAlias) {
		return nil // consumers need the schema more, and syncConfigs warns
	}
	return err
}

// configSubjects returns the source's name of each subject of the target whose config is copied. Among them are the aliases that
// were copied before and are gone from the link now.
func (p *pass) configSubjects() (sources map[string]string, gone map[string]bool) {
	sources, gone = maps.Clone(p.configs.aliases), make(map[string]bool)
	for target := range sources {
		gone[target] = true
	}
	for _, it := range p.items {
		for target, source := range it.aliases {
			if delete(gone, target); it.state == present && sources[target] == "" && !p.leaves(it) {
				sources[target], p.configs.aliases[target] = source, source
				p.configs.markDue(target)
			}
		}
	}
	for target := range gone {
		p.configs.markDue(target)
	}
	for _, it := range p.items {
		if it.state == present && !it.deleted && !p.leaves(it) {
			sources[it.target] = it.Subject
		}
	}
	return sources, gone
}

// syncConfigs gives each subject the config that applies to it on the source. The target's global config stays, since it also
// applies to subjects that are not the link's.
func (p *pass) syncConfigs(ctx context.Context, all bool) error {
	c := p.configs
	sources, gone := p.configSubjects()
	for target, source := range sources {
		for _, scope := range []configScope{{p.src, contextOf(source)}, {p.dst, contextOf(target)}} {
			if _, err := p.read.inherited.get(ctx, scope); rejected(err) {
				p.warn("the subjects' configs are not copied: " + err.Error())
				return nil
			} else if err != nil {
				return err
			}
		}
	}
	renamed := make(map[string]string)
	for _, it := range p.items {
		renamed[it.Subject] = it.target
	}
	c.passes++
	targets := slices.Sorted(maps.Keys(sources))
	err := each(ctx, c.due(targets, all), func(ctx context.Context, target string) error {
		want, err := p.sourceConfig(ctx, sources[target])
		problem := ""
		if err == nil && (!gone[target] || want[keyAlias] == nil) { // else the link no longer copies it
			problem, err = p.syncConfig(ctx, target, want.withAliasesIn(contextOf(sources[target]), renamed))
		}
		if rejected(err) {
			problem = err.Error()
		} else if err != nil {
			c.markDue(target)
			return err
		}
		c.mark(target, configCheck{c.passes, problem})
		if gone[target] && problem == "" {
			c.forgetAlias(target)
		}
		return nil
	})
	if failed := slices.DeleteFunc(targets, func(target string) bool { return c.checked[target].problem == "" }); len(failed) > 0 {
		p.warn(fmt.Sprintf("the config of %s is not copied in full: %s", phrase.Count(len(failed), "subject"), c.checked[failed[0]].problem))
	}
	return err
}

// syncConfig returns a problem if the target does not keep all of the config.
func (p *pass) syncConfig(ctx context.Context, subject string, want subjectConfig) (problem string, _ error) {
	have, err := p.targetConfig(ctx, subject)
	if err != nil || len(want) == 0 || len(have.effective().differences(want)) == 0 {
		return "", err
	}
	err = p.dst.replaceConfig(ctx, subject, have, want)
	switch {
	case len(want.without(keyLevel)) == 0:
		return "", err
	case rejected(err) && want[keyLevel] != nil: // some registries know only the level
		return err.Error(), p.dst.updateConfig(ctx, subject, subjectConfig{keyLevel: want[keyLevel]})
	case err != nil:
		return "", err
	}
	kept, err := p.dst.config(ctx, subject, true)
	if dropped := slices.DeleteFunc(want.differences(kept), func(key string) bool { return kept[key] != nil }); len(dropped) > 0 {
		problem = fmt.Sprintf("the target's registry ignores %s of subject %q", phrase.List(dropped), subject)
	}
	return problem, err
}

// withAliasesIn returns the config of a subject in the given context, with its aliases pointing at the target's subject names.
func (c subjectConfig) withAliasesIn(prefix string, renamed map[string]string) subjectConfig {
	c = c.without()
	for _, key := range []string{keyAlias, "aliasForDeks"} {
		var name string
		if json.Unmarshal(c[key], &name) != nil {
			continue
		}
		implied := prefix
		if contextOf(name) != "" {
			implied = ""
		}
		if target, ok := renamed[implied+name]; ok {
			c[key], _ = json.Marshal(strings.TrimPrefix(target, implied)) // a text always encodes
		}
	}
	return c
}

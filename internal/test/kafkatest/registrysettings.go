package kafkatest

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// registryConfig is the config of a subject, of a context or of the registry.
type registryConfig map[string]json.RawMessage

func (c registryConfig) text(key string) (s string) {
	_ = json.Unmarshal(c[key], &s) // absent is ""
	return s
}

// scopeOf returns the key of the mode and config that apply to a subject without its own. As in Confluent's 8.3, another context
// inherits nothing from the default one.
func scopeOf(subject string) string {
	context, _ := splitContext(subject)
	return context
}

func (r *Registry) mode(subject string) string {
	return cmp.Or(r.modes[subject], r.modes[scopeOf(subject)], "READWRITE")
}

func (r *Registry) getMode(q *registryRequest) registryResponse {
	if r.modes[q.subject] == "" && !q.flag("defaultToGlobal") {
		return failure(40409, "Subject '%s' does not have subject-level mode configured", q.subject)
	}
	return success(map[string]string{"mode": r.mode(q.subject)})
}

func (r *Registry) setMode(q *registryRequest) registryResponse {
	affected := func(s *storedSchema) bool { return s.Subject == q.subject || s.context() == q.subject }
	switch mode := q.settings.text("mode"); {
	case !slices.Contains([]string{"READWRITE", "READONLY", "IMPORT"}, mode):
		return failure(42204, "Invalid mode. Valid values are READWRITE, READONLY, and IMPORT.")
	case r.opt.ImmutableModes:
		return failure(42205, "Mode changes are not allowed")
	case mode == "IMPORT" && r.mode(q.subject) != "IMPORT" && !q.flag("force") && slices.ContainsFunc(r.all(false), affected):
		return failure(42205, "Cannot import since found existing subjects")
	}
	r.modes[q.subject] = q.settings.text("mode")
	return success(q.settings)
}

func (r *Registry) deleteMode(q *registryRequest) registryResponse {
	mode := r.modes[q.subject]
	if mode == "" {
		return noSubject(q.subject)
	}
	delete(r.modes, q.subject)
	return success(map[string]string{"mode": mode})
}

// Importing returns the subjects whose own mode is IMPORT.
func (r *Registry) Importing() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.modes)), func(subject string) bool { return r.modes[subject] != "IMPORT" })
}

// config returns what applies to a subject. Its own config hides all of the inherited one, even the level.
func (r *Registry) config(subject string) registryConfig {
	own, ok := r.configs[subject]
	if !ok {
		own = r.configs[scopeOf(subject)]
	}
	out := registryConfig{"compatibilityLevel": json.RawMessage(`"BACKWARD"`)}
	maps.Copy(out, own)
	return out
}

func (r *Registry) level(subject string) string { return r.config(subject).text("compatibilityLevel") }

func (r *Registry) getConfig(q *registryRequest) registryResponse {
	if q.subject != "" && r.configs[q.subject] == nil && !q.flag("defaultToGlobal") {
		return failure(40408, "Subject '%s' does not have subject-level compatibility configured", q.subject)
	}
	return success(r.config(q.subject))
}

// setConfig changes the keys that the request has. As the community edition, it drops rule sets.
func (r *Registry) setConfig(q *registryRequest) registryResponse {
	if level := q.settings.text("compatibility"); !slices.Contains([]string{"", "NONE", "BACKWARD", "FORWARD", "FULL"}, strings.TrimSuffix(level, "_TRANSITIVE")) {
		return failure(42203, "Invalid compatibility level.")
	}
	if r.mode(q.subject) == "READONLY" {
		return failure(42205, "Subject %s is in read-only mode", q.subject)
	}
	if r.configs[q.subject] == nil {
		r.configs[q.subject] = registryConfig{}
	}
	for key, value := range q.settings {
		switch {
		case key == "compatibility":
			r.configs[q.subject]["compatibilityLevel"] = value
		case key == "compatibilityLevel", strings.HasSuffix(key, "RuleSet") && !r.opt.RuleSets:
		default:
			r.configs[q.subject][key] = value
		}
	}
	return success(q.settings)
}

func (r *Registry) deleteConfig(q *registryRequest) registryResponse {
	switch {
	case r.configs[q.subject] == nil:
		return noSubject(q.subject)
	case r.mode(q.subject) == "READONLY":
		return failure(42205, "Subject %s is in read-only mode", q.subject)
	}
	defer delete(r.configs, q.subject)
	return success(r.config(q.subject))
}

// aliased returns the subject that an alias stands for, and any other unchanged.
func (r *Registry) aliased(subject string) string {
	if alias := r.configs[subject].text("alias"); alias != "" {
		return qualify(scopeOf(subject), alias)
	}
	return subject
}

// withAliases returns a listed schema with the aliases of its subject, if the request asks for them.
func (r *Registry) withAliases(q *registryRequest, s RegistrySchema) RegistrySchema {
	for subject := range r.configs {
		if q.flag("aliases") && subject != s.Subject && r.aliased(subject) == s.Subject {
			s.Aliases = append(s.Aliases, subject)
		}
	}
	slices.Sort(s.Aliases)
	return s
}

// applyConfig changes a request as the config of its subject says. To normalize is to sort the keys of JSON.
func (r *Registry) applyConfig(q *registryRequest) {
	if !strings.Contains(q.Pattern, "/subjects/") {
		return
	}
	q.subject = r.aliased(q.subject)
	if q.Method != http.MethodPost {
		return
	}
	config, s := r.config(q.subject), &q.body.RegistrySchema
	var object map[string]json.RawMessage
	if (q.flag("normalize") || string(config["normalize"]) == "true") && json.Unmarshal([]byte(s.Schema), &object) == nil {
		text, _ := json.Marshal(object)
		s.Schema = string(text)
	}
	// Defaults and overrides apply to what is registered outside IMPORT mode, and to a lookup that finds nothing without them.
	if config["defaultMetadata"] == nil && config["overrideMetadata"] == nil || s.ID > 0 ||
		!strings.HasSuffix(q.Pattern, "/versions") && r.lookUp(q).status == http.StatusOK {
		return
	}
	var merged struct {
		Properties map[string]string `json:"properties"`
	}
	for _, metadata := range []json.RawMessage{config["defaultMetadata"], s.Metadata, config["overrideMetadata"]} {
		_ = json.Unmarshal(metadata, &merged) // each may be absent
	}
	s.Metadata, _ = json.Marshal(merged)
}

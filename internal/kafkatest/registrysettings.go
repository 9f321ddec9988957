package kafkatest

import (
	"cmp"
	"slices"
	"strings"
)

func (r *Registry) mode(subject string) string { return cmp.Or(r.modes[subject], r.modes[""]) }

func (r *Registry) getMode(q *registryRequest) registryResponse {
	if r.modes[q.subject] == "" && !q.flag("defaultToGlobal") {
		return failure(40409, "Subject '%s' does not have subject-level mode configured", q.subject)
	}
	return success(map[string]string{"mode": r.mode(q.subject)})
}

func (r *Registry) setMode(q *registryRequest) registryResponse {
	inUse := len(r.versions(q.subject, false)) > 0 || q.subject == "" && len(r.all(false)) > 0
	switch mode := q.body.Mode; {
	case !slices.Contains([]string{"READWRITE", "READONLY", "IMPORT"}, mode):
		return failure(42204, "Invalid mode. Valid values are READWRITE, READONLY, and IMPORT.")
	case r.opt.ImmutableModes:
		return failure(42205, "Mode changes are not allowed")
	case mode == "IMPORT" && r.mode(q.subject) != "IMPORT" && !q.flag("force") && inUse:
		return failure(42205, "Cannot import since found existing subjects")
	}
	r.modes[q.subject] = q.body.Mode
	return success(map[string]string{"mode": q.body.Mode})
}

func (r *Registry) deleteMode(q *registryRequest) registryResponse {
	mode := r.modes[q.subject]
	if mode == "" {
		return noSubject(q.subject)
	}
	delete(r.modes, q.subject)
	return success(map[string]string{"mode": mode})
}

func (r *Registry) getLevel(q *registryRequest) registryResponse {
	if r.levels[q.subject] == "" && !q.flag("defaultToGlobal") {
		return failure(40408, "Subject '%s' does not have subject-level compatibility configured", q.subject)
	}
	return success(map[string]string{"compatibilityLevel": cmp.Or(r.levels[q.subject], r.levels[""])})
}

func (r *Registry) setLevel(q *registryRequest) registryResponse {
	level := q.body.Compatibility
	if level != "NONE" && !slices.Contains([]string{"BACKWARD", "FORWARD", "FULL"}, strings.TrimSuffix(level, "_TRANSITIVE")) {
		return failure(42203, "Invalid compatibility level.")
	}
	if r.mode(q.subject) == "READONLY" {
		return failure(42205, "Subject %s is in read-only mode", q.subject)
	}
	r.levels[q.subject] = level
	return success(map[string]string{"compatibility": level})
}

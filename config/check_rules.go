package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"lockstep/internal/rules/keep"
	"lockstep/internal/rules/mask"
)

// checkRules checks the purpose, rules, unmasked topics and mask key of link i, and compiles their patterns.
func (l *loader) checkRules(i int) {
	link, at := &l.config.Links[i], path{"links", index(i)}
	s := section{l, at, reflect.ValueOf(*link)}
	if link.HasRules() {
		link.ruleSelector = newRuleSelector(*link)
	}
	// With stop_at, retention stays open, so that the mirror keeps a finished slice.
	if link.Allows().OtherClients && link.StopAt == "" && !l.has(at.add("configs", "retention")) {
		link.Configs.Retention = "source" // trimming would delete the records of staging's own producers, however new
	}
	if !link.Allows().Failover && link.Drill.Every > 0 {
		l.reject(at.add("drill", "every"), "a staging link has no failover to rehearse", "0")
	}
	if !link.Allows().Rules && l.ok(at.add("purpose")) {
		for _, key := range []string{"rules", "unmasked", "mask_key"} {
			if s.set(key) || key == "rules" && l.has(at.add(key)) {
				l.reject(at.add(key), "needs purpose: staging, because a standby must be an exact copy", "")
			}
		}
	}
	for j, rule := range link.Rules {
		l.checkRule(*link, at.add("rules", index(j)), rule)
	}
	l.rejectOpenRules(*link, at)
	if link.MaskKey.IsSet() {
		l.checkMaskKey(at.add("mask_key"), link.MaskKey)
	}
}

// reject reports a fault at a path that has none yet.
func (l *loader) reject(at path, what, allowed string) {
	if l.ok(at) {
		l.fault(Fault{Place: l.place(at, l.whole()), What: what, Allowed: allowed}, at)
	}
}

func (l *loader) checkMaskKey(at path, secret Secret) {
	const allowed = "env:NAME or file:PATH with a key such as the output of: openssl rand -hex 32"
	switch key, err := secret.Reveal(); {
	case err != nil:
		l.reject(at, err.Error(), allowed)
	case len(key) < minMaskKey:
		l.reject(at, fmt.Sprintf("is shorter than %d bytes", minMaskKey), allowed)
	}
}

func (l *loader) checkRule(link Link, at path, r Rule) {
	s := section{l, at, reflect.ValueOf(r)}
	if s.absent("keep") && s.absent("allow") && s.absent("mask") && l.entries(at.add("mask")) == 0 && r.Sample == 1 && l.ok(at.add("sample")) &&
		s.absent("start") && s.absent("stop_at") && s.absent("sample_by") {
		l.reject(at, "does nothing", "keep, sample, allow, mask, start or stop_at; name topics that need no rule in unmasked")
	}
	l.checkSample(at, r)
	if r.Start+r.StopAt != "" {
		l.checkSlice(&Link{Start: cmp.Or(r.Start, link.Start), StopAt: cmp.Or(r.StopAt, link.StopAt)}, at)
	}
	if len(r.Mask) > maxMasks {
		l.reject(at.add("mask"), fmt.Sprintf("has more than the limit of %d entries", maxMasks), "")
		return
	}
	if len(r.Allow) > maxAllowed {
		l.reject(at.add("allow"), fmt.Sprintf("has more than the limit of %d entries", maxAllowed), "")
		return
	}
	for k, m := range r.Mask {
		l.checkMask(at.add("mask", index(k)), m)
	}
	for _, f := range [][2]string{{"format", r.Format}, {"key_format", r.KeyFormat}} {
		if (f[1] == "avro" || f[1] == "protobuf") && slices.Contains(l.clusters, link.Source) && !l.has(path{"clusters", link.Source, "schema_registry"}) {
			l.reject(at.add(f[0]), fmt.Sprintf("%s needs clusters.%s.schema_registry", f[1], link.Source), "")
		}
	}
	if !r.NamesFields() {
		if r.Strict && s.absent("allow") && l.entries(at.add("mask")) == 0 {
			l.reject(at.add("strict"), "has no effect without allow or mask", "the fields that stay in clear, under allow")
		}
		return
	}
	var paths mask.Rule
	paths.Masks, paths.Allow = l.checkPaths(at, r)
	if _, err := paths.Tree(); err != nil {
		l.reject(at, err.Error(), "")
	}
	if link.MaskKey.IsSet() || !l.ok(at[:2].add("mask_key")) || !paths.NeedsKey() {
		return
	}
	if k := slices.IndexFunc(r.Mask, Mask.needsKey); k >= 0 {
		l.reject(at.add("mask", index(k), "with"), r.Mask[k].With+" needs the link's mask_key", "")
	} else if r.Strict && !l.hasFaultBelow(at.add("allow")) {
		l.reject(at.add("strict"), "hashes a key that allow does not name in its shape, which needs the link's mask_key", "mask_key, or key as any among the allowed fields")
	}
}

// checkPaths checks the paths of a rule against its formats and each other, and returns those without a fault.
func (l *loader) checkPaths(at path, r Rule) (masks []mask.Mask, allow []mask.Path) {
	for k, m := range r.Mask {
		if m.Tag != "" {
			l.checkTag(at.add("mask", index(k), "tag"), r, k)
			if l.ok(at.add("mask", index(k), "tag")) {
				masks = append(masks, mask.Mask{Path: mask.TagPath(m.Tag), Kind: mask.Kind(m.With)})
			}
			continue
		}
		here := at.add("mask", index(k), "field")
		p, err := mask.ParsePath(m.Field)
		if err != nil || !l.checkHasFields(here, r, p) {
			continue // checkField has reported the error
		}
		if j := slices.IndexFunc(masks, func(o mask.Mask) bool { return o.Path.Overlaps(p) }); j >= 0 {
			l.reject(here, fmt.Sprintf("%s overlaps %s of an earlier mask", quote(m.Field), quote(masks[j].Path.String())), "one mask for each field")
			continue
		}
		masks = append(masks, mask.Mask{Path: p, Kind: mask.Kind(m.With)})
	}
	for _, field := range r.Allow {
		if p, err := mask.ParseAllowed(field); err == nil && l.checkHasFields(at.add("allow"), r, p) {
			allow = append(allow, p)
		}
	}
	return masks, allow
}

// checkSample checks a rule's sample_by.
func (l *loader) checkSample(at path, r Rule) {
	if len(r.SampleBy) > 0 && !l.has(at.add("sample")) {
		l.reject(at.add("sample_by"), "has no effect without sample", "sample: 0.1 beside it")
	}
	for _, field := range r.SampleBy {
		if p, err := mask.ParsePath(field); err == nil {
			l.checkHasFields(at.add("sample_by"), r, p)
		}
	}
}

// checkTag checks the tag of a rule's mask k.
func (l *loader) checkTag(at path, r Rule, k int) {
	switch tag := r.Mask[k].Tag; {
	case !hasFields(r.Format) && !hasFields(cmp.Or(r.KeyFormat, r.Format)):
		l.reject(at, "needs a schema, but neither the key's nor the value's format has one", "field, or the format json, avro or protobuf")
	case slices.ContainsFunc(r.Mask[:k], func(m Mask) bool { return m.Tag == tag }):
		l.reject(at, quote(tag)+" is the tag of an earlier mask", "one mask for each tag")
	}
}

func hasFields(format string) bool { return !slices.Contains([]string{"text", "int", "long"}, format) }

// checkHasFields rejects a path into a key or a value whose format has no fields.
func (l *loader) checkHasFields(at path, r Rule, p mask.Path) (ok bool) {
	format := map[string]string{mask.RootValue: r.Format, mask.RootKey: cmp.Or(r.KeyFormat, r.Format)}[p.Root()]
	if p.Whole() || hasFields(format) || format == "text" && p.StartsInDocument() {
		return true
	}
	l.reject(at, fmt.Sprintf("%s names a field, but a %s of format %s has none", quote(p.String()), p.Root(), format), p.Root()+" as a whole, or another format")
	return false
}

func checkField(text string) string {
	switch p, err := mask.ParsePath(text); {
	case err != nil:
		return fmt.Sprintf("%s is not a path: %v", quote(text), err)
	case p.EndsInDocument():
		return quote(text) + " names no field of its document; without its last step it selects the whole document"
	}
	return ""
}

func checkAllowed(text string) string {
	switch p, err := mask.ParseAllowed(text); {
	case err != nil:
		return fmt.Sprintf("%s is not a path: %v", quote(text), err)
	case p.AnyDepth():
		return quote(text) + " has **, which would also allow fields that are added later"
	}
	return ""
}

func checkSampleBy(text string) string {
	p, err := mask.ParsePath(text)
	if err != nil {
		return checkField(text)
	}
	if _, single := p.Steps(); !single || p.Root() == mask.RootHeaders && p.Whole() {
		return quote(text) + " can select several fields"
	}
	return ""
}

func checkKeep(text string) string {
	if _, err := keep.Compile(text); err != nil {
		return "does not compile: " + err.Error()
	}
	return ""
}

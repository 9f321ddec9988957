package schemas

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/google/uuid"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/format"
)

// Each context of a registry has its own ids, and a record does not name its context. Here a context is written as the prefix of its
// subjects: ":.name:", or "" for the default context.

// contextOf returns the context of a subject.
func contextOf(subject string) string {
	if rest, qualified := strings.CutPrefix(subject, ":."); qualified {
		name, _, _ := strings.Cut(rest, ":")
		return contextNamed(name)
	}
	return ""
}

// contextNamed returns the context for a name such as ".us", ":.us:" or ".".
func contextNamed(name string) string {
	if name = strings.TrimPrefix(strings.Trim(name, ":"), "."); name == "" {
		return ""
	}
	return ":." + name + ":"
}

// inContext returns the content with a context added to the references that name none.
func (c content) inContext(prefix string) content {
	c.References = slices.Clone(c.References)
	for i, r := range c.References {
		if !strings.HasPrefix(r.Subject, ":.") {
			c.References[i].Subject = prefix + r.Subject
		}
	}
	return c
}

// urlNamesContext reports whether the registry adds a context to each request.
func (c *client) urlNamesContext() bool {
	return path.Base(path.Dir(strings.TrimRight(c.cfg.URL, "/"))) == "contexts"
}

// urlContext returns the context that the URL names. The client treats it as the default context.
func (c *client) urlContext() string {
	if !c.urlNamesContext() {
		return ""
	}
	name := path.Base(strings.TrimRight(c.cfg.URL, "/"))
	if plain, err := url.PathUnescape(name); err == nil {
		name = plain
	}
	return contextNamed(name)
}

// local removes the URL's context from a subject in a response.
func (c *client) local(subject string) string { return strings.TrimPrefix(subject, c.urlContext()) }

func (c *client) localVersion(v version) version {
	v.Subject = c.local(v.Subject)
	for i, alias := range v.Aliases {
		v.Aliases[i] = c.local(alias)
	}
	for i, r := range v.References {
		v.References[i].Subject = c.local(r.Subject)
	}
	return v
}

// contextIn returns the context of this registry that another client's URL names, or "".
func (c *client) contextIn(other *client) string {
	if path.Dir(path.Dir(strings.TrimRight(other.cfg.URL, "/"))) != path.Clean(c.cfg.URL) {
		return ""
	}
	return other.urlContext()
}

// contextID is a schema's id in a context.
type contextID struct {
	context string
	id      int32
}

func (v version) contextID() contextID { return contextID{contextOf(v.Subject), v.ID} }

func (c *client) contexts(ctx context.Context) ([]string, error) {
	return getList(ctx, c, "list contexts", "/contexts", func(name string) bool { return name != "" })
}

// whyNoContexts returns why the registry cannot take subjects of other contexts than its default one, or "".
func (c *client) whyNoContexts(ctx context.Context) (string, error) {
	if own := c.urlContext(); own != "" {
		return "the target's url names the one context " + strings.Trim(own, ":"), nil
	}
	switch names, err := c.contexts(ctx); {
	case hasStatus(err, http.StatusForbidden), slices.Contains(names, "."): // Apicurio, which has no contexts, lists ":.:"
		return "", nil
	case err != nil && !unavailable(err):
		return "", err
	}
	return "the target's registry has no contexts", nil
}

// refuseContexts handles the versions outside the default context that cannot be copied. It refuses those that the link needs,
// and skips the others with a warning. If a record uses a skipped one, resolveUses reports it.
func (p *pass) refuseContexts(ctx context.Context, source []version) error {
	items := slices.DeleteFunc(slices.Clone(p.items), func(it *item) bool { return contextOf(it.Subject) == "" })
	if len(items) == 0 {
		return nil
	}
	lacking, err := p.dst.whyNoContexts(ctx)
	subjects := xslices.Set(source, func(v version) string { return v.Subject })
	skipped := make(map[*item]bool)
	for _, it := range items {
		why, prefix := lacking, contextOf(it.Subject)
		if why == "" && it.rewritable {
			why = "ids are rewritten only in the default context"
		}
		if why == "" {
			continue
		}
		it.refuse("it is in context "+strings.Trim(prefix, ":")+", and "+why,
			fmt.Sprintf("%s, or add '%s.*' to schemas.exclude if no record uses it", contextRemedy(prefix), regexp.QuoteMeta(prefix)))
		onlyOneOfItsTopic := it.topic != "" && !subjects[strings.TrimPrefix(it.Subject, prefix)]
		skipped[it] = !onlyOneOfItsTopic && !p.scope.include.Matches(it.Subject)
	}
	p.skip(skipped)
	return err
}

func contextRemedy(prefix string) string {
	return "copy its topics with a link whose source's schema_registry.url ends in /contexts/" + strings.Trim(prefix, ":")
}

// skip removes refused items from the pass, except those that a remaining one refers to.
func (p *pass) skip(items map[*item]bool) {
	var keepReferences func(*item)
	keepReferences = func(it *item) {
		for _, to := range it.references {
			if items[to] {
				items[to] = false
				keepReferences(to)
			}
		}
	}
	for _, it := range p.items {
		if !items[it] {
			keepReferences(it)
		}
	}
	var names []string
	for _, it := range p.items {
		if items[it] {
			names, p.skipped[it.versionKey] = append(names, it.Subject), it.detail
		}
	}
	if len(names) > 0 {
		p.items = slices.DeleteFunc(p.items, func(it *item) bool { return items[it] })
		p.warn("the target cannot take the contexts of these subjects, so they are not copied; add them to schemas.exclude if no record uses them: " + phrase.List(slices.Compact(names)))
	}
}

// errDenied says that a schema's context is unknown, because this user may not send the request that shows it.
var errDenied = errors.New("allow this user to")

// unavailable reports whether the registry lacks a request, or does not allow it to this user.
func unavailable(err error) bool {
	return hasStatus(err, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented)
}

// byRef returns the schema of a record, with its references in its own context.
func (c *client) byRef(ctx context.Context, ref format.Ref) (content, error) {
	if ref.GUID != [16]byte{} {
		return c.byGUID(ctx, ref)
	}
	// With a subject, the registry searches its contexts for one in which that subject has the id. One without contexts ignores it.
	v, err := c.getSchema(ctx, fmt.Sprintf("read a schema of %q by its id", ref.Subject), fmt.Sprintf("/schemas/ids/%d?subject=%s", ref.ID, url.QueryEscape(ref.Subject)))
	switch {
	case hasStatus(err, http.StatusForbidden):
		if err := c.checkOneContext(ctx, fmt.Sprintf("read subject %q", ref.Subject)); err != nil {
			return content{}, err
		}
		return c.byID(ctx, "", ref.ID)
	case notFound(err) && contextOf(ref.Subject) == "": // the subject may be named after the record
		return c.byID(ctx, "", ref.ID)
	case err != nil || len(v.References) == 0 || c.urlNamesContext():
		return v.content, err
	case v.Subject != "": // since Confluent's 8.0
		return v.inContext(contextOf(v.Subject)), nil
	}
	prefix, err := c.contextOfID(ctx, ref, v.content)
	return v.inContext(prefix), err
}

// contextOfID returns the context in which the registry found a schema.
func (c *client) contextOfID(ctx context.Context, ref format.Ref, found content) (string, error) {
	switch keys, err := c.versionsOfID(ctx, ref.ID, ref.Subject); {
	case err != nil && !unavailable(err):
		return "", err
	case len(keys) > 0:
		return contextOf(keys[0].Subject), nil
	}
	if inDefault, err := c.byID(ctx, "", ref.ID); err == nil && inDefault.digest() == found.digest() {
		return "", nil
	}
	return "", fmt.Errorf("schema registry of %s: the context of schema %d of %q is unknown: %w list the versions of an id", c.cluster, ref.ID, ref.Subject, errDenied)
}

// idInContext is an id that a GUID has.
type idInContext struct {
	Context string `json:"context"`
	ID      int32  `json:"id"`
}

func (c *client) byGUID(ctx context.Context, ref format.Ref) (content, error) {
	at := "/schemas/guids/" + uuid.UUID(ref.GUID).String()
	v, err := c.getSchema(ctx, "read a schema by its GUID", at)
	found := v.content
	if err != nil || len(found.References) == 0 || c.urlNamesContext() {
		return found, err
	}
	var ids []idInContext
	switch err := c.get(ctx, "list the ids of a GUID", at+"/ids", &ids); {
	case err != nil && !unavailable(err):
		return found, err
	case len(ids) == 0:
		return found, c.checkOneContext(ctx, "list the ids of a GUID")
	}
	// A GUID covers only the names of the references, so contexts that share it may still differ in what it refers to.
	for i := 0; len(ids) > 1 && i < len(ids); i++ {
		prefix := contextNamed(ids[i].Context)
		keys, err := c.versionsOfID(ctx, ids[i].ID, prefix)
		if err != nil && !unavailable(err) {
			return found, err
		}
		if slices.ContainsFunc(keys, func(k versionKey) bool { return k.Subject == prefix+ref.Subject }) {
			return found.inContext(prefix), nil
		}
	}
	return found.inContext(contextNamed(ids[0].Context)), nil
}

// checkOneContext fails if a schema may be in another context than the default one. denied is the request that would have shown that.
func (c *client) checkOneContext(ctx context.Context, denied string) error {
	if c.urlNamesContext() {
		return nil
	}
	names, err := c.contexts(ctx)
	if err != nil && !unavailable(err) {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return contextNamed(name) != "" }) {
		return fmt.Errorf("schema registry of %s: a record's schema may be in any of several contexts: %w %s", c.cluster, errDenied, denied)
	}
	return nil
}

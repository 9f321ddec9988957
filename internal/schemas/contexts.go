package schemas

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/google/uuid"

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
	var v version
	err := c.get(ctx, fmt.Sprintf("read a schema of %q by its id", ref.Subject), fmt.Sprintf("/schemas/ids/%d?subject=%s", ref.ID, url.QueryEscape(ref.Subject)), &v)
	switch {
	case hasStatus(err, http.StatusForbidden):
		if err := c.checkOneContext(ctx, fmt.Sprintf("read subject %q", ref.Subject)); err != nil {
			return content{}, err
		}
		return c.byID(ctx, ref.ID)
	case notFound(err): // the subject may be named after the record
		return c.byID(ctx, ref.ID)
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
	if inDefault, err := c.byID(ctx, ref.ID); err == nil && inDefault.digest() == found.digest() {
		return "", nil
	}
	return "", fmt.Errorf("schema registry of %s: the context of schema %d of %q is unknown: allow this user to list the versions of an id", c.cluster, ref.ID, ref.Subject)
}

func (c *client) byGUID(ctx context.Context, ref format.Ref) (content, error) {
	at := "/schemas/guids/" + uuid.UUID(ref.GUID).String()
	var found content
	if err := c.get(ctx, "read a schema by its GUID", at, &found); err != nil || len(found.References) == 0 || c.urlNamesContext() {
		return found, err
	}
	var ids []struct {
		Context string `json:"context"`
		ID      int32  `json:"id"`
	}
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
	var names []string
	if err := c.get(ctx, "list contexts", "/contexts", &names); err != nil && !unavailable(err) {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return contextNamed(name) != "" }) {
		return fmt.Errorf("schema registry of %s: a record's schema may be in any of several contexts: allow this user to %s", c.cluster, denied)
	}
	return nil
}

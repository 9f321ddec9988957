package schemas

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"lockstep/internal/rules/format"
)

// pageSize is the default of Confluent's schema.search.max.limit.
const pageSize = 1000

// versionKey names a version of a subject.
type versionKey struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

func (k versionKey) String() string {
	return fmt.Sprintf("subject %q version %d", k.Subject, k.Version)
}

func (k versionKey) compare(o versionKey) int {
	return cmp.Or(cmp.Compare(k.Subject, o.Subject), cmp.Compare(k.Version, o.Version))
}

func (k versionKey) path() string {
	return subjectPath(k.Subject) + "/versions/" + strconv.Itoa(k.Version)
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

type reference struct {
	Name string `json:"name"`
	versionKey
}

// content is what a schema id stands for.
type content struct {
	Type       string          `json:"schemaType,omitempty"`
	Schema     string          `json:"schema"`
	References []reference     `json:"references,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	RuleSet    json.RawMessage `json:"ruleSet,omitempty"`
}

func (c content) schemaType() string { return cmp.Or(c.Type, format.TypeAvro) }

type digest [sha256.Size]byte

// digest is equal for contents that are spelled alike. Only a registry can tell whether others are the same schema.
func (c content) digest() digest {
	return sha256.Sum256(fmt.Appendf(nil, "%s %q %q %q %q", c.schemaType(), c.Schema, c.referenceTexts(), c.Metadata, c.RuleSet))
}

func (c content) referenceTexts() (out []string) {
	for _, r := range c.References {
		out = append(out, r.Name, r.versionKey.String())
	}
	return out
}

// version is a version of a subject.
type version struct {
	versionKey
	ID int32 `json:"id"`
	content
	deleted bool // soft-deleted: its id still resolves
}

// hidden reports whether the registry lists the version but does not show it, as Apicurio's does for a soft-deleted subject.
func (v version) hidden() bool { return v.ID == 0 }

// list returns all versions, soft-deleted ones included, in order of subject and version.
func (c *client) list(ctx context.Context) ([]version, error) {
	all, err := c.pages(ctx, true)
	if hasStatus(err, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented) {
		return c.listBySubject(ctx)
	}
	if err != nil {
		return nil, err
	}
	// Asked second, so that a version which is registered in between does not look deleted.
	live, err := c.pages(ctx, false)
	out := make([]version, 0, len(all))
	for _, k := range slices.SortedFunc(maps.Keys(all), versionKey.compare) {
		v := all[k]
		_, isLive := live[k]
		v.deleted = !isLive
		out = append(out, v)
	}
	return out, err
}

// pages reads GET /schemas until a page adds nothing, since a registry may lower the limit or ignore the offset.
func (c *client) pages(ctx context.Context, deleted bool) (map[versionKey]version, error) {
	all := make(map[versionKey]version)
	for offset := 0; ; {
		var page []version
		if err := c.get(ctx, "list schemas", fmt.Sprintf("/schemas?deleted=%t&offset=%d&limit=%d", deleted, offset, pageSize), &page); err != nil {
			return nil, err
		}
		before := len(all)
		for _, v := range page {
			all[v.versionKey] = v
		}
		if offset += len(page); len(all) == before {
			return all, nil
		}
	}
}

// listBySubject is list for a registry without GET /schemas.
func (c *client) listBySubject(ctx context.Context) (out []version, err error) {
	subjects, err := c.subjects(ctx)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	err = each(ctx, subjects, func(ctx context.Context, subject string) error {
		all, err := c.versions(ctx, subject, true)
		if err != nil {
			return err
		}
		live, err := c.versions(ctx, subject, false)
		if err != nil {
			return err
		}
		for _, n := range all {
			v, err := c.version(ctx, versionKey{subject, n}, true)
			if notFound(err) {
				v = version{versionKey: versionKey{subject, n}}
			} else if err != nil {
				return err
			}
			v.deleted = !slices.Contains(live, n)
			mu.Lock()
			out = append(out, v)
			mu.Unlock()
		}
		return nil
	})
	slices.SortFunc(out, func(a, b version) int { return a.compare(b.versionKey) })
	return out, err
}

func (c *client) subjects(ctx context.Context) ([]string, error) {
	var out []string
	err := c.get(ctx, "list subjects", "/subjects?deleted=true", &out)
	return out, err
}

func (c *client) versions(ctx context.Context, subject string, deleted bool) ([]int, error) {
	var out []int
	err := c.get(ctx, fmt.Sprintf("list the versions of %q", subject), fmt.Sprintf("%s/versions?deleted=%t", subjectPath(subject), deleted), &out)
	if notFound(err) {
		return nil, nil
	}
	return out, err
}

func (c *client) version(ctx context.Context, k versionKey, deleted bool) (version, error) {
	var v version
	err := c.get(ctx, "read "+k.String(), fmt.Sprintf("%s?deleted=%t", k.path(), deleted), &v)
	return v, err
}

func (c *client) byID(ctx context.Context, id int32) (content, error) {
	var out content
	err := c.get(ctx, "read a schema by its id", fmt.Sprintf("/schemas/ids/%d", id), &out)
	return out, err
}

// versionsOfID lists the versions that have an id. subject, which may be empty or only a context, chooses the context.
func (c *client) versionsOfID(ctx context.Context, id int32, subject string) ([]versionKey, error) {
	path := fmt.Sprintf("/schemas/ids/%d/versions?deleted=true", id)
	if subject != "" {
		path += "&subject=" + url.QueryEscape(subject)
	}
	var keys []versionKey
	err := c.get(ctx, fmt.Sprintf("list the subjects of schema %d", id), path, &keys)
	return keys, err
}

// lookUp asks which version of a subject has a schema. It changes nothing.
func (c *client) lookUp(ctx context.Context, subject string, schema content) (v version, found bool, err error) {
	err = c.do(ctx, fmt.Sprintf("look up a schema in %q", subject), http.MethodPost, subjectPath(subject)+"?deleted=true", schema, &v)
	if notFound(err) || hasStatus(err, http.StatusUnprocessableEntity) { // the latter: a reference is missing
		return v, false, nil
	}
	return v, err == nil, err
}

// register adds a version to a subject, and returns its id. With an id and a version number it is an import.
func (c *client) register(ctx context.Context, subject string, schema content, id int32, number int) (int32, error) {
	request := struct {
		content
		ID      int32 `json:"id,omitempty"`
		Version int   `json:"version,omitempty"`
	}{schema, id, number}
	var response version
	err := c.do(ctx, fmt.Sprintf("register a schema in %q", subject), http.MethodPost, subjectPath(subject)+"/versions", request, &response)
	return response.ID, err
}

package schemas

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"lockstep/internal/rules/format"
)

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

// content is the schema that an id identifies, with its references, metadata and rules.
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
	GUID    string   `json:"guid,omitempty"`    // since Confluent's 8.0
	Aliases []string `json:"aliases,omitempty"` // of its subject; only in a listing
	deleted bool     // soft-deleted: its id still resolves
}

// hidden reports whether the registry lists the version but does not show it, as Apicurio's does for a soft-deleted subject.
func (v version) hidden() bool { return v.ID == 0 }

// complete reports whether a response has all fields of a version.
func (v version) complete() bool {
	return v.Subject != "" && v.Version > 0 && v.ID > 0 && v.Schema != ""
}

// errNotUnderstood is a successful response that does not have the shape of Confluent's API.
var errNotUnderstood = errors.New("the response is not the JSON of Confluent's API")

func (c *client) notUnderstood(what, why string) error {
	return fmt.Errorf("schema registry of %s: %s: %w: %s", c.cluster, what, errNotUnderstood, why)
}

// getList reads a JSON array, whose entries all have to be valid.
func getList[T any](ctx context.Context, c *client, what, path string, valid func(T) bool) ([]T, error) {
	var out []T
	switch err := c.get(ctx, what, path, &out); {
	case err != nil:
		return nil, err
	case out == nil:
		return nil, c.notUnderstood(what, "it is null")
	case slices.ContainsFunc(out, func(entry T) bool { return !valid(entry) }):
		return nil, c.notUnderstood(what, "an entry is incomplete")
	}
	return out, nil
}

// getSchema reads a response that has a schema.
func (c *client) getSchema(ctx context.Context, what, path string) (version, error) {
	var v version
	err := c.get(ctx, what, path, &v)
	if err == nil && v.Schema == "" {
		err = c.notUnderstood(what, "it has no schema")
	}
	return c.localVersion(v), err
}

// versions returns nil for a subject that does not exist.
func (c *client) versions(ctx context.Context, subject string, deleted bool) ([]int, error) {
	out, err := getList(ctx, c, fmt.Sprintf("list the versions of %q", subject), fmt.Sprintf("%s/versions?deleted=%t", subjectPath(subject), deleted),
		func(n int) bool { return n > 0 })
	if notFound(err) {
		return nil, nil
	}
	return out, err
}

func (c *client) version(ctx context.Context, k versionKey, deleted bool) (version, error) {
	v, err := c.getSchema(ctx, "read "+k.String(), fmt.Sprintf("%s?deleted=%t", k.path(), deleted))
	if err == nil && !v.complete() {
		err = c.notUnderstood("read "+k.String(), "it has no subject, version or id")
	}
	return v, err
}

// byID returns the schema of an id in a context.
func (c *client) byID(ctx context.Context, prefix string, id int32) (content, error) {
	path := fmt.Sprintf("/schemas/ids/%d", id)
	if prefix != "" {
		path += "?subject=" + url.QueryEscape(prefix)
	}
	v, err := c.getSchema(ctx, "read a schema by its id", path)
	return v.content, err
}

// versionsOfID lists the versions that have an id. subject, which may be empty or only a context, chooses the context.
func (c *client) versionsOfID(ctx context.Context, id int32, subject string) ([]versionKey, error) {
	path := fmt.Sprintf("/schemas/ids/%d/versions?deleted=true", id)
	if subject != "" {
		path += "&subject=" + url.QueryEscape(subject)
	}
	keys, err := getList(ctx, c, "list the subjects of a schema id", path, func(k versionKey) bool { return k.Subject != "" && k.Version > 0 })
	for i := range keys {
		keys[i].Subject = c.local(keys[i].Subject)
	}
	return keys, err
}

// lookUp asks which version of a subject has a schema. It changes nothing.
func (c *client) lookUp(ctx context.Context, subject string, schema content) (v version, found bool, err error) {
	what := fmt.Sprintf("look up a schema in %q", subject)
	switch err = c.do(ctx, what, http.MethodPost, subjectPath(subject)+"?deleted=true", schema, &v); {
	case notFound(err), hasStatus(err, http.StatusUnprocessableEntity): // the latter: a reference is missing
		return v, false, nil
	case err != nil:
		return v, false, err
	case !v.complete():
		return v, false, c.notUnderstood(what, "it has no subject, version, id or schema")
	}
	v = c.localVersion(v)
	return v, contextOf(v.Subject) == contextOf(subject), nil // Confluent's registry also searches the other contexts
}

// register adds a version to a subject, and returns its id. With an id and a version number it is an import.
func (c *client) register(ctx context.Context, subject string, schema content, id int32, number int) (int32, error) {
	request := struct {
		content
		ID      int32 `json:"id,omitempty"`
		Version int   `json:"version,omitempty"`
	}{schema, id, number}
	var response version
	what := fmt.Sprintf("register a schema in %q", subject)
	err := c.do(ctx, what, http.MethodPost, subjectPath(subject)+"/versions", request, &response)
	if err == nil && response.ID <= 0 {
		err = c.notUnderstood(what, "it has no id")
	}
	return response.ID, err
}

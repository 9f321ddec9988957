package bucket

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Object lock protects versions, not names: a delete marker or a newer version can still hide an object. With the parameter
// versions, each key is read as it was first written, or as it was at a time. S3 lists versions by key, and each key's newest first.

var errReadOnly = errors.New("a store with the parameter versions is read-only")

// versions says which version of each key is read.
type versions struct{ at time.Time } // zero is the oldest

func parseVersions(text string) (*versions, error) {
	if text == "oldest" {
		return &versions{}, nil
	}
	at, err := time.Parse(time.RFC3339, strings.ReplaceAll(text, " ", "+")) // a URL's query turns + into a space
	if err != nil || at.IsZero() {
		return nil, errors.New(`the parameter versions can only be "oldest", or a time such as 2026-12-24T09:00:00Z`)
	}
	return &versions{at}, nil
}

// objectVersion is a version or a delete marker.
type objectVersion struct {
	key     string
	id      *string
	size    *int64
	written time.Time
	deleted bool
}

// inOrder merges the two lists of a page. Times may have whole seconds only, and then a marker counts as the older one.
func inOrder(page *s3.ListObjectVersionsOutput) (out []objectVersion) {
	for _, v := range page.Versions {
		out = append(out, objectVersion{valueOf(v.Key), v.VersionId, v.Size, valueOf(v.LastModified), false})
	}
	for _, m := range page.DeleteMarkers {
		out = append(out, objectVersion{valueOf(m.Key), m.VersionId, nil, valueOf(m.LastModified), true})
	}
	slices.SortStableFunc(out, func(a, b objectVersion) int {
		return cmp.Or(strings.Compare(a.key, b.key), b.written.Compare(a.written))
	})
	return out
}

// choose returns the one to read of a key's versions so far, which is zero if there is none, and the next older one.
func (s versions) choose(chosen, older objectVersion) objectVersion {
	if s.at.IsZero() && !older.deleted || !s.at.IsZero() && chosen.key == "" && !older.written.After(s.at) {
		return older
	}
	return chosen
}

// version returns the version of a key to read; nil is the current one.
func (s *s3Store) version(ctx context.Context, key string) (id *string, _ error) {
	if s.versions == nil {
		return nil, nil
	}
	var chosen objectVersion
	pages := s3.NewListObjectVersionsPaginator(s.client, &s3.ListObjectVersionsInput{Bucket: &s.bucket, Prefix: new(s.prefix + key)})
	for pages.HasMorePages() {
		out, err := pages.NextPage(ctx, requestOptions)
		if err != nil {
			return nil, explain(err)
		}
		for _, v := range inOrder(out) {
			if v.key == s.prefix+key {
				chosen = s.versions.choose(chosen, v)
			}
		}
	}
	if chosen.id == nil || chosen.deleted {
		return nil, ErrNotFound
	}
	return chosen.id, nil
}

func (s *s3Store) listVersions(prefix, after string) nextPage {
	pages := s3.NewListObjectVersionsPaginator(s.client, &s3.ListObjectVersionsInput{Bucket: &s.bucket, Prefix: new(s.prefix + prefix), KeyMarker: s.marker(prefix, after)})
	var chosen objectVersion // of the last key seen; the next page may have older versions of it
	return func(ctx context.Context) (page []Object, more bool, _ error) {
		out, err := pages.NextPage(ctx, requestOptions)
		if err != nil {
			return nil, false, explain(err)
		}
		endKey := func() {
			if chosen.key != "" && !chosen.deleted {
				page = s.appendObject(page, &chosen.key, chosen.size, after)
			}
			chosen = objectVersion{}
		}
		for _, v := range inOrder(out) {
			if v.key != chosen.key {
				endKey()
			}
			chosen = s.versions.choose(chosen, v)
		}
		if !pages.HasMorePages() {
			endKey()
		}
		return page, pages.HasMorePages(), nil
	}
}

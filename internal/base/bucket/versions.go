package bucket

import (
	"context"
	"errors"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Object lock protects versions, not names: a delete marker or a newer version can still hide an object. With the parameter
// versions=oldest, each key is read as it was first written. S3 lists versions by key, and each key's newest first.

var errReadOnly = errors.New("a store with versions=oldest is read-only")

// version returns the version of a key to read; nil is the current one.
func (s *s3Store) version(ctx context.Context, key string) (id *string, _ error) {
	if !s.oldest {
		return nil, nil
	}
	pages := s3.NewListObjectVersionsPaginator(s.client, &s3.ListObjectVersionsInput{Bucket: &s.bucket, Prefix: new(s.prefix + key)})
	for pages.HasMorePages() {
		out, err := pages.NextPage(ctx, requestOptions)
		if err != nil {
			return nil, explain(err)
		}
		for _, v := range out.Versions {
			if aws.ToString(v.Key) == s.prefix+key {
				id = v.VersionId
			}
		}
	}
	if id == nil {
		return nil, ErrNotFound
	}
	return id, nil
}

func (s *s3Store) listOldest(prefix, after string) nextPage {
	pages := s3.NewListObjectVersionsPaginator(s.client, &s3.ListObjectVersionsInput{Bucket: &s.bucket, Prefix: new(s.prefix + prefix), KeyMarker: s.marker(prefix, after)})
	var key *string // the last one seen; the next page may have older versions of it
	var size *int64
	return func(ctx context.Context) (page []Object, more bool, _ error) {
		out, err := pages.NextPage(ctx, requestOptions)
		if err != nil {
			return nil, false, explain(err)
		}
		for _, v := range out.Versions {
			if aws.ToString(v.Key) != aws.ToString(key) {
				page = s.appendObject(page, key, size, after)
			}
			key, size = v.Key, v.Size
		}
		if !pages.HasMorePages() {
			page = s.appendObject(page, key, size, after)
		}
		return page, pages.HasMorePages(), nil
	}
}

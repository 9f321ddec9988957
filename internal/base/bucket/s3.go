package bucket

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/logging"
	gcaws "gocloud.dev/aws"
)

// s3Store sends its requests with Amazon's client. gocloud only reads the URL's parameters for the region and the login. Its
// own driver would link gRPC, copy the data and send no Content-MD5.
type s3Store struct {
	location
	client     *s3.Client
	encryption types.ServerSideEncryption
	kmsKey     *string
	versions   *versions // nil reads the current objects

	checksCRC32C atomic.Bool
}

// openS3 also returns a name for messages.
func openS3(ctx context.Context, place string) (_ *s3Store, name string, err error) {
	s := new(s3Store)
	name, err = s.open(ctx, place, s3CredentialsHint, s.configure)
	return s, name, err
}

// configure applies the URL's parameters. With an endpoint, the defaults are those that other providers than Amazon support.
func (s *s3Store) configure(ctx context.Context, q url.Values) (err error) {
	if q.Has("endpoint") {
		if _, err := url.Parse(q.Get("endpoint")); err != nil {
			return errors.New("the parameter endpoint is not a URL such as https://host:port")
		}
		for key, value := range map[string]string{"region": "us-east-1", "use_path_style": "true", "request_checksum_calculation": "when_required", "response_checksum_validation": "when_required"} {
			if !q.Has(key) {
				q.Set(key, value)
			}
		}
	}
	if err := s.takeObjectParameters(q); err != nil {
		return err
	}
	var accelerate, disableHTTPS, pathStyle bool
	err = errors.Join(takeBool(q, "accelerate", &accelerate), takeBool(q, "disable_https", &disableHTTPS),
		takeBool(q, "use_path_style", &pathStyle), takeBool(q, "s3ForcePathStyle", &pathStyle))
	if err != nil {
		return err
	}
	config, err := gcaws.V2ConfigFromURLParams(ctx, q)
	if err != nil {
		return err
	}
	s.client = s3.NewFromConfig(config, func(o *s3.Options) {
		o.UseAccelerate, o.EndpointOptions.DisableHTTPS, o.UsePathStyle = accelerate, disableHTTPS, pathStyle
		if client, ok := o.HTTPClient.(*awshttp.BuildableClient); ok {
			o.HTTPClient = client.WithTransportOptions(func(t *http.Transport) { t.MaxIdleConnsPerHost = ReadsAtOnce })
		}
	})
	return nil
}

// takeObjectParameters applies and removes the parameters that say which versions are read and how objects are encrypted.
func (s *s3Store) takeObjectParameters(q url.Values) (err error) {
	if q.Has("versions") {
		s.versions, err = parseVersions(q.Get("versions"))
		if err != nil {
			return err
		}
		q.Del("versions")
	}
	if name := q.Get("ssetype"); q.Has("ssetype") {
		known := s.encryption.Values()
		i := slices.IndexFunc(known, func(e types.ServerSideEncryption) bool { return strings.EqualFold(string(e), name) })
		if i < 0 {
			return fmt.Errorf("the parameter ssetype is none of %v", known)
		}
		s.encryption = known[i]
		q.Del("ssetype")
	}
	if id := q.Get("kmskeyid"); q.Has("kmskeyid") {
		if id == "" {
			return errors.New("the parameter kmskeyid is empty")
		}
		s.kmsKey = &id
		q.Del("kmskeyid")
	}
	return nil
}

func (*s3Store) close() error { return nil }

// requestOptions apply to every request.
func requestOptions(o *s3.Options) {
	o.Logger = logging.Nop{} // it would warn on standard error of each ranged response without a checksum
	o.Retryer = retry.AddWithErrorCodes(o.Retryer, conflictCodes...)
	if o.Credentials != nil {
		o.Credentials = markedCredentials{o.Credentials}
	}
}

// shortPauses keeps one slow retry from holding up the reads after it. Bucket.request waits for longer.
func shortPauses(o *s3.Options) {
	o.Retryer = retry.AddWithMaxBackoffDelay(o.Retryer, 200*time.Millisecond)
}

// unsignedBody saves hashing a body a second time, as the client does over HTTPS anyway. The signature covers its checksum.
func unsignedBody(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)
}

// write sends one PUT, which S3 allows for up to 5 GB.
func (s *s3Store) write(ctx context.Context, u upload, progress func()) error {
	if s.versions != nil {
		return errReadOnly
	}
	err := s.putChecked(ctx, u, progress)
	if u.ifAbsent && statusOf(err) == http.StatusNotImplemented {
		return fmt.Errorf("%w: %w", ErrUnsafe, explain(err))
	}
	return explain(err)
}

// put returns the client's own error.
func (s *s3Store) put(ctx context.Context, u upload, sum checksum, progress func()) error {
	in := &s3.PutObjectInput{
		Bucket: &s.bucket, Key: new(s.prefix + u.key), ContentType: &u.contentType,
		ContentLength:        new(int64(len(u.data))),
		ServerSideEncryption: s.encryption, SSEKMSKeyId: s.kmsKey,
		Body: uploadBody(u.data, progress),
	}
	sum(in)
	if u.ifAbsent {
		in.IfNoneMatch = new("*")
	}
	_, err := s.client.PutObject(ctx, in, requestOptions, unsignedBody)
	return err
}

func (s *s3Store) read(ctx context.Context, key string, offset, length int64, progress func()) ([]byte, error) {
	version, err := s.version(ctx, key)
	if err != nil {
		return nil, err
	}
	out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: new(s.prefix + key), Range: new(byteRange(offset, length)), VersionId: version}, requestOptions, shortPauses)
	if statusOf(err) == http.StatusRequestedRangeNotSatisfiable {
		return nil, nil
	}
	if err != nil {
		return nil, explain(err)
	}
	return readRange(out.Body, aws.ToInt64(out.ContentLength), out.ContentRange != nil, offset, length, progress)
}

func (s *s3Store) size(ctx context.Context, key string) (int64, error) {
	version, err := s.version(ctx, key)
	if err != nil {
		return 0, err
	}
	out, err := s.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.bucket, Key: new(s.prefix + key), VersionId: version}, requestOptions)
	if statusOf(err) == http.StatusNotFound {
		return 0, ErrNotFound
	}
	if err != nil {
		return 0, explain(err)
	}
	return aws.ToInt64(out.ContentLength), nil
}

func (s *s3Store) remove(ctx context.Context, key string) error {
	if s.versions != nil {
		return errReadOnly
	}
	_, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: new(s.prefix + key)}, requestOptions)
	if statusOf(err) == http.StatusNotFound {
		return nil
	}
	return explain(err)
}

func (s *s3Store) list(prefix, after string) nextPage {
	if s.versions != nil {
		return s.listVersions(prefix, after)
	}
	pages := s3.NewListObjectsV2Paginator(s.client, &s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: new(s.prefix + prefix), StartAfter: s.marker(prefix, after)})
	return func(ctx context.Context) ([]Object, bool, error) {
		out, err := pages.NextPage(ctx, requestOptions)
		if err != nil {
			return nil, false, explain(err)
		}
		var page []Object
		for _, o := range out.Contents {
			page = s.appendObject(page, o.Key, o.Size, after)
		}
		return page, pages.HasMorePages(), nil
	}
}

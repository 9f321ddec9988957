package bucket

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

const s3CredentialsHint = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use ~/.aws or a role"

// explain reduces an error of the S3 client to its cause.
func explain(err error) error {
	if e, ok := errors.AsType[credentialsError](err); ok {
		return e
	}
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return explainResponse(statusError{statusOf(err), e.ErrorCode(), e.ErrorMessage()})
	}
	if status := statusOf(err); status >= http.StatusBadRequest { // the body is not S3's XML, as from a proxy or a gateway
		return explainResponse(statusError{status: status, code: http.StatusText(status)})
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return unreachable(e)
	}
	if text := fmt.Sprint(err); strings.Contains(text, "Invalid region") || strings.Contains(text, "invalid input region") { // these have no type
		return errors.New("no valid region: add one to the URL, as in ?region=eu-central-1, or set AWS_REGION")
	}
	return err
}

func explainResponse(e statusError) error {
	switch {
	case e.code == "NoSuchKey":
		return ErrNotFound
	case e.code == "NoSuchBucket":
		return errNoBucket
	case e.code == "InvalidObjectState":
		return errors.New("it is in cold storage (InvalidObjectState)")
	case e.full(): // Ceph's has status 403
		return e
	case e.status == http.StatusPreconditionFailed:
		return ErrExists
	case e.status == http.StatusForbidden || e.status == http.StatusUnauthorized:
		return fmt.Errorf("access denied (%s)", e.code)
	}
	return e
}

// statusOf returns the HTTP status of the store's response, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		return e.HTTPStatusCode()
	}
	return 0
}

// markedCredentials gives its failures a type, which the client's own lack.
type markedCredentials struct{ provider aws.CredentialsProvider }

func (m markedCredentials) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c, err := m.provider.Retrieve(ctx)
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return c, credentialsError("their provider responded with " + api.ErrorCode())
	}
	if err != nil {
		return c, credentialsError(s3CredentialsHint)
	}
	return c, nil
}

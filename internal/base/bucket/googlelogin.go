package bucket

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"

	"cloud.google.com/go/auth"
	"cloud.google.com/go/auth/credentials"
)

const (
	googleCredentialsHint = "name a valid key file in GOOGLE_APPLICATION_CREDENTIALS, or use gcloud's login or a workload identity"
	googleScope           = "https://www.googleapis.com/auth/devstorage.read_write"
)

// googleLogin adds an access token to requests. It looks for credentials only then, because the search may send requests itself.
type googleLogin struct {
	*http.Transport
	found atomic.Pointer[auth.Credentials]
}

func (l *googleLogin) RoundTrip(r *http.Request) (*http.Response, error) {
	token, err := l.token(r.Context())
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+token.Value)
	return l.Transport.RoundTrip(r)
}

func (l *googleLogin) token(ctx context.Context) (*auth.Token, error) {
	if l.found.Load() == nil {
		found, err := credentials.DetectDefault(&credentials.DetectOptions{Scopes: []string{googleScope}})
		if err != nil {
			return nil, credentialsError(googleCredentialsHint)
		}
		l.found.CompareAndSwap(nil, found)
	}
	token, err := l.found.Load().Token(ctx)
	if e, ok := errors.AsType[*auth.Error](err); ok && e.Response != nil {
		return nil, credentialsError(fmt.Sprint("their provider responded with HTTP ", e.Response.StatusCode))
	}
	if err != nil {
		return nil, credentialsError("their provider is unreachable, or the key is invalid")
	}
	return token, nil
}

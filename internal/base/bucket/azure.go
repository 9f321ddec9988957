package bucket

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/bloberror"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
)

const azureCredentialsHint = "set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN, or use az login or a managed identity"

// azureStore sends its requests with Microsoft's client.
type azureStore struct {
	location
	client *container.Client
}

func openAzure(ctx context.Context, place string) (_ *azureStore, name string, err error) {
	a := new(azureStore)
	name, err = a.open(ctx, place, azureCredentialsHint, a.configure)
	return a, name, err
}

// configure takes the first that is set of a key, a SAS token and a connection string, or else Entra ID. It drops the
// clients' errors, which can quote a secret.
func (a *azureStore) configure(_ context.Context, q url.Values) (err error) {
	if q.Has("versions") {
		return errVersions
	}
	env := func(name string) string { return strings.TrimSpace(os.Getenv(name)) }
	key, token := env("AZURE_STORAGE_KEY"), strings.TrimPrefix(env("AZURE_STORAGE_SAS_TOKEN"), "?")
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: ReadsAtOnce, IdleConnTimeout: time.Minute,
		TLSHandshakeTimeout: 10 * time.Second, HTTP2: &http.HTTP2Config{SendPingTimeout: 30 * time.Second}}
	options := &container.ClientOptions{ClientOptions: policy.ClientOptions{
		Retry:           policy.RetryOptions{MaxRetries: 2, RetryDelay: 300 * time.Millisecond},
		Transport:       &http.Client{Transport: transport},
		PerCallPolicies: []policy.Policy{startFrom{}},
	}}
	if connection := env("AZURE_STORAGE_CONNECTION_STRING"); connection != "" && key == "" && token == "" {
		if len(q) > 0 { // they would be ignored, and the objects would be in another account than the URL says
			return errors.New("AZURE_STORAGE_CONNECTION_STRING sets the account: remove it or the URL's parameters")
		}
		a.client, err = container.NewClientFromConnectionString(connection, a.bucket, options)
		if err == nil {
			_, err = url.Parse(a.client.URL())
		}
		if err != nil {
			return errors.New("AZURE_STORAGE_CONNECTION_STRING is not a connection string with a key or a SAS token")
		}
		return nil
	}
	account := azureAccountFromEnv()
	if err := account.applyParameters(q); err != nil {
		return err
	}
	address, err := account.address()
	if err != nil {
		return err
	}
	a.client, err = azureClient(address+"/"+a.bucket, account.name, key, token, options)
	return err
}

func azureClient(address, account, key, token string, options *container.ClientOptions) (*container.Client, error) {
	switch {
	case key != "":
		shared, err := container.NewSharedKeyCredential(account, key)
		if err != nil {
			return nil, errors.New("AZURE_STORAGE_KEY is not in base64")
		}
		return container.NewClientWithSharedKeyCredential(address, shared, options)
	case token != "":
		if _, err := url.Parse("?" + token); err != nil {
			return nil, errors.New("AZURE_STORAGE_SAS_TOKEN is not the query of a URL")
		}
		return container.NewClientWithNoCredential(address+"?"+token, options)
	}
	entra, err := azidentity.NewDefaultAzureCredential(nil)
	if err != nil {
		return nil, credentialsError(azureCredentialsHint)
	}
	return container.NewClient(address, azureLogin{entra}, options)
}

// azureLogin gives the failures of a login a type.
type azureLogin struct{ provider azcore.TokenCredential }

func (l azureLogin) GetToken(ctx context.Context, options policy.TokenRequestOptions) (azcore.AccessToken, error) {
	token, err := l.provider.GetToken(ctx, options)
	if e, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && e.RawResponse != nil {
		return token, credentialsError(fmt.Sprint("their provider responded with HTTP ", e.RawResponse.StatusCode))
	}
	if err != nil {
		return token, credentialsError(azureCredentialsHint)
	}
	return token, nil
}

func (*azureStore) close() error { return nil }

// write sends one PUT, which Azure allows for up to 5,000 MiB.
func (a *azureStore) write(ctx context.Context, u upload, progress func()) error {
	sum := md5.Sum(u.data)
	options := &blockblob.UploadOptions{HTTPHeaders: &blob.HTTPHeaders{BlobContentType: &u.contentType}, TransactionalValidation: blob.TransferValidationTypeMD5(sum[:])}
	if u.ifAbsent {
		options.AccessConditions = &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}}
	}
	_, err := a.client.NewBlockBlobClient(a.prefix+u.key).Upload(ctx, streaming.NopCloser(uploadBody(u.data, progress)), options)
	return explainAzure(err)
}

func (a *azureStore) read(ctx context.Context, key string, offset, length int64, progress func()) ([]byte, error) {
	span := blob.HTTPRange{Offset: offset}
	if length < math.MaxInt64-offset {
		span.Count = max(length, 1) // 0 is all
	}
	out, err := a.client.NewBlobClient(a.prefix+key).DownloadStream(ctx, &blob.DownloadStreamOptions{Range: span})
	if bloberror.HasCode(err, bloberror.InvalidRange) {
		return nil, nil
	}
	if err != nil {
		return nil, explainAzure(err)
	}
	return readRange(out.Body, valueOf(out.ContentLength), out.ContentRange != nil, offset, length, progress)
}

func (a *azureStore) size(ctx context.Context, key string) (int64, error) {
	out, err := a.client.NewBlobClient(a.prefix+key).GetProperties(ctx, nil)
	return valueOf(out.ContentLength), explainAzure(err)
}

func (a *azureStore) remove(ctx context.Context, key string) error {
	_, err := a.client.NewBlobClient(a.prefix+key).Delete(ctx, nil)
	if bloberror.HasCode(err, bloberror.BlobNotFound) {
		return nil
	}
	return explainAzure(err)
}

func (a *azureStore) list(prefix, after string) nextPage {
	pages := a.client.NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: new(a.prefix + prefix)})
	return func(ctx context.Context) (page []Object, more bool, _ error) {
		out, err := pages.NextPage(context.WithValue(ctx, startFrom{}, a.marker(prefix, after)))
		if err != nil {
			return nil, false, explainAzure(err)
		}
		for _, o := range valueOf(out.Segment).BlobItems {
			if p := valueOf(o.Properties); valueOf(p.ResourceType) != "directory" { // an account with a hierarchical namespace lists those
				page = a.appendObject(page, o.Name, p.ContentLength, after)
			}
		}
		return page, pages.More(), nil
	}
}

// startFrom starts a listing at the key that its context has under startFrom{}. Before v1.8.1, the client drops its option for that.
type startFrom struct{}

func (startFrom) Do(r *policy.Request) (*http.Response, error) {
	if key, _ := r.Raw().Context().Value(startFrom{}).(*string); key != nil {
		r.Raw().URL.RawQuery += "&startFrom=" + escapeReserved(*key)
	}
	return r.Next()
}

// explainAzure reduces an error of the client to its cause.
func explainAzure(err error) error {
	if e, ok := errors.AsType[credentialsError](err); ok {
		return e
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return unreachable(e)
	}
	e, ok := errors.AsType[*azcore.ResponseError](err)
	if !ok {
		return err
	}
	switch code := bloberror.Code(e.ErrorCode); {
	case code == bloberror.BlobNotFound:
		return ErrNotFound
	case code == bloberror.ContainerNotFound:
		return errors.New("no such container")
	case code == bloberror.BlobAlreadyExists || code == bloberror.ConditionNotMet:
		return ErrExists
	case strings.HasPrefix(e.ErrorCode, "BlobImmutable"):
		return fmt.Errorf("%w (%.60s)", errLocked, code)
	case e.StatusCode == http.StatusForbidden || e.StatusCode == http.StatusUnauthorized:
		return fmt.Errorf("access denied (%.60s)", code)
	}
	return statusError{status: e.StatusCode, code: e.ErrorCode}
}

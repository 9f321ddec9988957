package bucket

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"lockstep/internal/test/kafkatest"
)

func googleURL(endpoint string) string {
	return "gs://backups/kafka?anonymous=true&endpoint=" + endpoint
}

func azureURL(endpoint string) string {
	return "azblob://backups/kafka?storage_account=vault&protocol=http&localemu=true&domain=" + strings.TrimPrefix(endpoint, "http://")
}

var clouds = map[string]func(endpoint string) string{"Google": googleURL, "Azure": azureURL}

func serve(t *testing.T, handle http.HandlerFunc) (endpoint string) {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	return server.URL
}

// failing responds with an error in the forms of both Google and Azure.
func failing(status int, code, message string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("x-ms-error-code", code)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"error": {"code": %d, "message": %q, "errors": [{"reason": %q}]}}`, status, message, code)
	}
}

//lockstep:race
func TestClouds_ErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	var wg sync.WaitGroup // each waits for retries
	defer wg.Wait()
	want := func(place, cause string) {
		b := open(t, place)
		wg.Go(func() { wantFailure(t, b, cause) })
	}
	want(googleURL(serve(t, failing(http.StatusNotFound, "notFound", "The specified bucket does not exist."))), "no such bucket")
	want(azureURL(serve(t, failing(http.StatusNotFound, "ContainerNotFound", ""))), "no such container")
	want(googleURL(serve(t, http.RedirectHandler("http://"+kafkatest.Address(t), http.StatusFound).ServeHTTP)), "HTTP 302")
	for _, place := range clouds {
		want(place(serve(t, failing(http.StatusForbidden, "forbidden", "sig=hunter2"))), "access denied")
		want(place(serve(t, failing(http.StatusServiceUnavailable, "backendError", ""))), "HTTP 503")
		want(place("http://"+kafkatest.Address(t)), "unreachable")
	}
}

//lockstep:race
func TestClouds_DeleteOfALockedObjectFails(t *testing.T) {
	t.Parallel()
	for _, place := range []string{
		googleURL(serve(t, failing(http.StatusForbidden, "retentionPolicyNotMet", ""))),
		azureURL(serve(t, failing(http.StatusConflict, "BlobImmutableDueToLegalHold", ""))),
	} {
		if err := open(t, place).Delete(t.Context(), "log/1"); !errors.Is(err, errLocked) {
			t.Errorf("%s: %v", place, err)
		}
	}
}

//lockstep:race
func TestClouds_SilentStoreTimesOut(t *testing.T) {
	t.Parallel()
	for _, place := range clouds {
		b := open(t, place(serve(t, func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		})))
		b.timeout = 100 * time.Millisecond
		wantFailure(t, b, "unreachable: no response for 100ms")
	}
}

func TestClouds_CreateIsSentAgainWithConditionAndChecksum(t *testing.T) {
	t.Parallel()
	for name, want := range map[string][]string{
		"Google": {"123456789", "ifGenerationMatch=0", `"crc32c":"4waSgw=="`},
		"Azure":  {"123456789", "If-None-Match:[*]", "Content-Md5:[JfnnlDI7RTiF9RgfG2JNCw==]"},
	} {
		var attempts atomic.Int32
		b := open(t, clouds[name](serve(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			for _, part := range want {
				if got := fmt.Sprint(r.URL, r.Header, string(body)); !strings.Contains(got, part) {
					t.Errorf("%s: no %s in %s", name, part, got)
				}
			}
			if attempts.Add(1) == 1 {
				failing(http.StatusTooManyRequests, "rateLimitExceeded", "")(w, r)
				return
			}
			w.WriteHeader(http.StatusCreated)
			_, _ = io.WriteString(w, "{}")
		})))
		if err := b.Create(t.Context(), "log/1", []byte("123456789")); err != nil || attempts.Load() != 2 {
			t.Errorf("%s: %v after %d attempts", name, err, attempts.Load())
		}
	}
}

//lockstep:race
func TestClouds_ListStartsAtTheKeyAndFollowsPages(t *testing.T) {
	t.Parallel()
	const item = "<Blob><Name>kafka/log/%s</Name><Properties><Content-Length>6</Content-Length><ResourceType>%s</ResourceType></Properties></Blob>"
	const page = "<EnumerationResults><Blobs>%s</Blobs><NextMarker>%s</NextMarker></EnumerationResults>"
	for name, pages := range map[string]map[string]string{
		"Google": {
			"":  `{"items": [{"name": "kafka/log/1", "size": "6"}, {"name": "kafka/log/2", "size": "6"}], "nextPageToken": "a"}`,
			"a": `{"nextPageToken": "b"}`,
			"b": `{"items": [{"name": "kafka/log/3", "size": "6"}, {"name": "kafka/log/4/"}]}`,
		},
		"Azure": {
			"":  fmt.Sprintf(page, fmt.Sprintf(item+item, "1", "file", "2", "file"), "a"),
			"a": fmt.Sprintf(page, "", "b"),
			"b": fmt.Sprintf(page, fmt.Sprintf(item+item, "3", "file", "4", "directory"), ""),
		},
	} {
		b := open(t, clouds[name](serve(t, func(w http.ResponseWriter, r *http.Request) {
			q := r.URL.Query()
			if q.Get("prefix") != "kafka/log/" || cmp.Or(q.Get("startOffset"), q.Get("startFrom")) != "kafka/log/1" {
				t.Errorf("%s: request %s", name, r.URL)
			}
			_, _ = io.WriteString(w, pages[cmp.Or(q.Get("pageToken"), q.Get("marker"))])
		})))
		wantList(t, b, "log/", "log/1", Object{"log/2", 6}, Object{"log/3", 6})
	}
}

//lockstep:race
func TestClouds_OpenRejectsBadURLsWithoutRepeatingSecrets(t *testing.T) {
	t.Parallel()
	endpoint := "http://" + kafkatest.Address(t)
	google, azure := googleURL(endpoint), azureURL(endpoint)
	for place, want := range map[string]string{
		strings.Replace(google, "//", "//ann:hunter2@", 1):      "GOOGLE_APPLICATION_CREDENTIALS",
		strings.Replace(azure, "//", "//ann:hunter2@", 1):       "AZURE_STORAGE_KEY",
		strings.Replace(google, "true", "maybe", 1):             "neither true nor false",
		strings.Replace(azure, "storage_account=vault&", "", 1): "no storage account",
		google + "&versions=oldest":                             "only with s3://",
		azure + "&versions=oldest":                              "only with s3://",
		google + "&key=hunter2":                                 `unknown query parameter "key"`,
		azure + "&sig=hunter2":                                  `unknown query parameter "sig"`,
		googleURL("hunter2"):                                    "endpoint is not a URL",
		"gs://backups?endpoint=http://localhost:1":              "unencrypted",
	} {
		if _, err := Open(t.Context(), place, false); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v; want %q", place, err, want)
		}
	}
}

//lockstep:race
func TestAzure_RejectsBadCredentialsWithoutRepeatingThem(t *testing.T) {
	endpoint := "http://" + kafkatest.Address(t)
	for _, c := range []struct{ variable, value, place string }{
		{"AZURE_STORAGE_KEY", "hunter2!", azureURL(endpoint)},
		{"AZURE_STORAGE_SAS_TOKEN", "sig=hunter2\nx", azureURL(endpoint)},
		{"AZURE_STORAGE_CONNECTION_STRING", "hunter2", "azblob://backups"},
		{"AZURE_STORAGE_CONNECTION_STRING", "SharedAccessSignature=sig=hunter2;BlobEndpoint=" + endpoint, azureURL(endpoint)},
	} {
		t.Run(c.variable, func(t *testing.T) {
			t.Setenv("AZURE_STORAGE_SAS_TOKEN", "")
			t.Setenv(c.variable, c.value)
			if _, err := Open(t.Context(), c.place, false); err == nil || !strings.Contains(err.Error(), c.variable) || strings.Contains(err.Error(), "hunter2") {
				t.Error(err)
			}
		})
	}
}

type failingEntra struct{}

func (failingEntra) GetToken(context.Context, policy.TokenRequestOptions) (azcore.AccessToken, error) {
	return azcore.AccessToken{}, errors.New("az printed hunter2")
}

//lockstep:race
func TestAzure_FailedLoginNamesTheRemedy(t *testing.T) {
	t.Parallel()
	addr := kafkatest.Address(t)
	client, err := container.NewClient("https://"+addr+"/vault/backups", azureLogin{failingEntra{}}, nil)
	must(t, err)
	b := open(t, azureURL(addr))
	b.backend.(*azureStore).client = client
	wantFailure(t, b, "no credentials: set AZURE_STORAGE_KEY")
}

//lockstep:race
func TestGoogle_LogsInWithAKeyFile(t *testing.T) {
	var revoked atomic.Bool
	var logins atomic.Int32
	endpoint := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != "/token" && r.Header.Get("Authorization") == "Bearer hunter2":
			_, _ = io.WriteString(w, "abc")
		case r.URL.Path == "/token" && !revoked.Load():
			logins.Add(1)
			_, _ = io.WriteString(w, `{"access_token": "hunter2", "expires_in": 3600}`)
		default:
			http.Error(w, "hunter2", http.StatusNotFound)
		}
	})
	file := filepath.Join(t.TempDir(), "key.json")
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", file)
	place := "gs://backups?endpoint=" + endpoint
	b := open(t, place)
	wantFailure(t, b, "no credentials: name a valid key file")

	key, err := rsa.GenerateKey(rand.Reader, 1024)
	must(t, err)
	text, err := json.Marshal(map[string]string{"type": "service_account", "client_email": "ann@example.com", "token_uri": endpoint + "/token",
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)}))})
	must(t, err)
	must(t, os.WriteFile(file, text, 0o600))
	wantRead(t, b, "log/1", 0, 9, "abc")
	wantRead(t, b, "log/1", 0, 9, "abc")
	if logins.Load() != 1 {
		t.Errorf("%d logins for two requests", logins.Load())
	}
	revoked.Store(true)
	wantFailure(t, open(t, place), "no credentials: their provider responded with HTTP 404")
}

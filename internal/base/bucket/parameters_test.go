package bucket

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

//lockstep:race
func TestAzure_AddressOfTheContainer(t *testing.T) {
	for _, c := range []struct{ query, env, want string }{
		{"storage_account=vault", "", "https://vault.blob.core.windows.net/backups"},
		{"", "AZURE_STORAGE_ACCOUNT=vault", "https://vault.blob.core.windows.net/backups"},
		{"storage_account=other", "AZURE_STORAGE_ACCOUNT=vault", "https://other.blob.core.windows.net/backups"},
		{"", "AZURE_STORAGE_CONNECTION_STRING=DefaultEndpointsProtocol=https;AccountName=vault", "https://vault.blob.core.windows.net/backups"},
		{"", "AZURE_STORAGEBLOB_CONNECTIONSTRING=AccountName=vault", "https://vault.blob.core.windows.net/backups"},
		{"storage_account=vault&domain=Blob.Core.USGovCloudAPI.net&protocol=HTTPS", "", "https://vault.blob.core.usgovcloudapi.net/backups"},
		{"storage_account=vault", "AZURE_STORAGE_DOMAIN=blob.core.chinacloudapi.cn", "https://vault.blob.core.chinacloudapi.cn/backups"},
		{"storage_account=vault&cdn=true", "", "https://blob.core.windows.net/backups"},
		{"storage_account=vault&cdn=false", "AZURE_STORAGE_IS_CDN=true", "https://vault.blob.core.windows.net/backups"},
		{"storage_account=vault&localemu=true&protocol=http&domain=[::1]:10000", "", "http://[::1]:10000/vault/backups"},
		{"storage_account=vault&domain=azurite.localhost", "AZURE_STORAGE_IS_LOCAL_EMULATOR=1 AZURE_STORAGE_PROTOCOL=http", "http://azurite.localhost/vault/backups"},

		{"storage_account=vault&localemu=true&protocol=http&domain=example.com", "", "a domain on this machine"},
		{"storage_account=vault&localemu=true&protocol=http&domain=example.com/@localhost", "", "a domain on this machine"},
		{"storage_account=vault&localemu=true&domain=localhost", "", "needs protocol=http"},
		{"storage_account=vault&protocol=http", "", "must be https"},
		{"storage_account=vault&domain=example.com", "", "the domain is none of"},
		{"storage_account=example.com/", "", "only letters and digits"},
		{"storage_account=vault&storage_account=other", "", "repeats the parameter"},
		{"storage_account=vault&cdn=maybe", "", "cdn is neither true nor false"},
	} {
		t.Run(c.query+" "+c.env, func(t *testing.T) {
			for variable := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			b, err := Open(t.Context(), "azblob://backups?"+c.query, false) // sends no request
			got := fmt.Sprint(err)
			if err == nil {
				got = b.backend.(*azureStore).client.URL()
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

//lockstep:race
func TestS3_ParametersReachTheClient(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"":                              "eu-west-1 accelerate=false http=false path=false  ",
		"accelerate=true":               "accelerate=true http=false path=false",
		"disable_https=1":               "accelerate=false http=true path=false",
		"use_path_style=true":           "accelerate=false http=false path=true",
		"s3ForcePathStyle=true":         "path=true",
		"endpoint=http://127.0.0.1:1":   "path=true",
		"ssetype=AWS:KMS&kmskeyid=key1": "path=false aws:kms key1",
		"ssetype=rot13":                 "ssetype is none of [AES256",
		"ssetype=":                      "ssetype is none of",
		"kmskeyid=":                     "kmskeyid is empty",
		"accelerate=maybe":              "accelerate is neither true nor false",
		"role=admin":                    "must be a valid ARN",

		"endpoint=http://127.0.0.1:1&s3ForcePathStyle=false": "path=false",
	} {
		b, err := Open(t.Context(), "s3://backups?region=eu-west-1&"+query, false) // sends no request
		got := fmt.Sprint(err)
		if err == nil {
			s := b.backend.(*s3Store)
			o := s.client.Options()
			got = fmt.Sprintf("%s accelerate=%t http=%t path=%t %s %s", o.Region, o.UseAccelerate, o.EndpointOptions.DisableHTTPS, o.UsePathStyle, s.encryption, valueOf(s.kmsKey))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func TestGoogle_EscapesTheKey(t *testing.T) {
	t.Parallel()
	b := open(t, googleURL(serve(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "%s", r.RequestURI) })))
	wantRead(t, b, "log/a b+c&é", 0, 99, "/storage/v1/b/backups/o/kafka%2Flog%2Fa%20b%2Bc%26%C3%A9?alt=media")
}

//lockstep:race
func TestGoogle_PageOfAProxyConfirmsNoWrite(t *testing.T) {
	t.Parallel()
	b := open(t, googleURL(serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "<html>Please log in") })))
	if err := b.Put(t.Context(), "log/1", "text/plain", []byte("abc")); err == nil || !strings.Contains(err.Error(), "read the response") {
		t.Error(err)
	}
}

package login

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

func TestRegionOf(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com:9098":       "eu-west-1",
		"boot-abc.c1.kafka-serverless.US-GOV-WEST-1.amazonaws.com.":   "us-gov-west-1",
		"b-1.my-shop-2.abc.c2.kafka.cn-north-1.amazonaws.com.cn:9098": "cn-north-1",
		"vpce-0a.vpce-svc-0b.ap-southeast-2.vpce.amazonaws.com:9098":  "ap-southeast-2",
		"kafka.my-shop-2.example:9098":                                "",
	} {
		if got := regionOf("10.0.0.1:9098", address); got != want {
			t.Errorf("%s: %q, want %q", address, got, want)
		}
	}
}

//lockstep:race
func TestTokenServer_NamesItsProxy(t *testing.T) {
	t.Parallel()
	for want, proxy := range map[string]*url.URL{
		"the token server https://login.test":                                     nil,
		"the token server https://login.test (through the proxy proxy.test:3128)": {Scheme: "http", Host: "proxy.test:3128", User: url.UserPassword("me", "hunter2")},
	} {
		if got := tokenServer("https://login.test", http.ProxyURL(proxy)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func jwt(claims string) string {
	return "e30." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".sig"
}

//lockstep:race
func TestParseToken(t *testing.T) {
	t.Parallel()
	text := jwt(`{"sub":"pat","exp":2000000000.5}`)
	for given, want := range map[string]token{
		text:                   {text, "pat", time.UnixMilli(2000000000500)},
		"Bearer " + text + " ": {text, "pat", time.UnixMilli(2000000000500)},
		"an.opaque.token":      {text: "an.opaque.token"},
	} {
		if got, err := parseToken(given); got != want || err != nil {
			t.Errorf("%s: %+v, %v", given, got, err)
		}
	}
	for _, given := range []string{`{"access_token":"hunter2"}`, `"hunter2"`, "hunter2\x01a=b"} {
		if _, err := parseToken(given); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", given, err)
		}
	}
}

// A token that is accepted cannot end its field of the SASL message.
func FuzzParseToken(f *testing.F) {
	f.Add(jwt(`{"sub":"pat","exp":1e300}`))
	f.Add("a\x01b")
	f.Fuzz(func(t *testing.T, text string) {
		if got, err := parseToken(text); err == nil && strings.ContainsAny(got.text, "\x00\x01\n ") {
			t.Fatalf("accepted %q", got.text)
		}
	})
}

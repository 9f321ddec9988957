package apitls

import (
	"bytes"
	"crypto/tls"
	"errors"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// issue returns a new CA and a certificate for 127.0.0.1 that it signed.
func issue(t *testing.T) (string, kafkatest.NodeCert) {
	t.Helper()
	ca, certs, err := kafkatest.NodeCerts(t.TempDir(), "api")
	if err != nil {
		t.Fatal(err)
	}
	return ca, certs["api"]
}

func serve(t *testing.T, files kafkatest.NodeCert, logged *bytes.Buffer) (*Certificate, string) {
	t.Helper()
	c, err := Load(files.CertFile, files.KeyFile, slog.New(slog.NewTextHandler(logged, nil)))
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewUnstartedServer(http.NotFoundHandler())
	srv.Listener, srv.Config.ErrorLog = c.Listener(srv.Listener), log.New(new(bytes.Buffer), "", 0)
	srv.Start()
	t.Cleanup(srv.Close)
	return c, srv.Listener.Addr().String()
}

func get(t *testing.T, trust Trust, address string) error {
	t.Helper()
	hc, err := trust.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer hc.CloseIdleConnections()
	resp, err := hc.Get("https://" + address)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func TestCertificate_RotatesAndSurvivesAHalfSwap(t *testing.T) {
	t.Parallel()
	oldCA, files := issue(t)
	newCA, next := issue(t)
	var logged bytes.Buffer
	c, address := serve(t, files, &logged)
	for _, step := range []struct{ from, to, ca string }{{next.CertFile, files.CertFile, oldCA}, {next.KeyFile, files.KeyFile, newCA}} {
		if err := os.Rename(step.from, step.to); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := get(t, Trust{CAFile: step.ca}, address); err != nil {
				t.Errorf("after %s was replaced: %v", step.to, err)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if text := logged.String(); strings.Count(text, "level=WARN") != 1 || strings.Count(text, "loaded a new certificate") != 1 {
		t.Errorf("logged:\n%s", text)
	}
}

func TestCertificate_NeedsTLS12(t *testing.T) {
	t.Parallel()
	_, files := issue(t)
	_, address := serve(t, files, new(bytes.Buffer))
	for version, accepted := range map[uint16]bool{tls.VersionTLS11: false, tls.VersionTLS12: true} {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true, MinVersion: version, MaxVersion: version})
		if (err == nil) != accepted {
			t.Errorf("%s: %v", tls.VersionName(version), err)
		}
		if err == nil {
			conn.Close()
		}
	}
}

func TestTrust(t *testing.T) {
	t.Parallel()
	ca, files := issue(t)
	otherCA, other := issue(t)
	_, address := serve(t, files, new(bytes.Buffer))
	for name, c := range map[string]struct {
		trust    Trust
		accepted bool
	}{
		"its CA":                              {Trust{CAFile: ca}, true},
		"another CA":                          {Trust{CAFile: otherCA}, false},
		"its certificate, under another name": {Trust{CertFile: files.CertFile, Host: "other.example"}, true},
		"another certificate":                 {Trust{CertFile: other.CertFile, CAFile: otherCA, Host: "127.0.0.1"}, false},
		"a missing certificate":               {Trust{CertFile: other.CertFile + ".none", CAFile: otherCA, Host: "127.0.0.1"}, false},
		"another certificate, and its CA":     {Trust{CertFile: other.CertFile, CAFile: ca, Host: "127.0.0.1"}, true},
		"its CA, under another name":          {Trust{CertFile: other.CertFile, CAFile: ca, Host: "other.example"}, false},
	} {
		err := get(t, c.trust, address)
		if c.accepted && err != nil || !c.accepted && (!errors.Is(err, ErrHandshake) || !strings.Contains(err.Error(), "--ca-file")) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

package deploytest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"
)

const keygenService = "keygen"

// docker compose up --wait accepts a service that exits only if another one waits for its completion.
func TestCompose_KeygenRunsOnceBeforeTheNodes(t *testing.T) {
	t.Parallel()
	p := project(t)
	keygen := p.Services[keygenService]
	if keygen.Restart != types.RestartPolicyNo || keygen.NetworkMode != "none" {
		t.Errorf("restart %q, network_mode %q", keygen.Restart, keygen.NetworkMode)
	}
	for _, s := range named(t, p, "lockstep-") {
		if got := s.DependsOn[keygenService].Condition; got != types.ServiceConditionCompletedSuccessfully || s.Image != keygen.Image || s.User != keygen.User {
			t.Errorf("%s waits for %q, and has image %q and user %q", s.Name, got, s.Image, s.User)
		}
	}
}

// runKeygen runs the service to its end.
func runKeygen(t *testing.T, c *container) *container {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(c.dir, c.img.workdir), 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := c.command(t.Context(), slices.Concat(c.img.entrypoint, c.service.Command)).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", c.service.Name, err, out)
	}
	return c
}

// shareVolumes gives the container the content of the named volumes that it has in common with another one.
func (c *container) shareVolumes(other *container) {
	c.t.Helper()
	for _, v := range c.service.Volumes {
		for _, o := range other.service.Volumes {
			if v.Type != types.VolumeTypeVolume || v.Source != o.Source {
				continue
			}
			if err := os.CopyFS(filepath.Join(c.dir, v.Target), os.DirFS(filepath.Join(other.dir, o.Target))); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

var copyLine = regexp.MustCompile(`docker compose cp lockstep-1:(\S+\.token) `)

// checkConsole opens each node's published port as a browser does, with the token that the compose file tells users to copy.
func checkConsole(t *testing.T, cs []*container) {
	t.Helper()
	documented := copyLine.FindStringSubmatch(readFile(t, composeFile))
	if documented == nil {
		t.Fatal("the compose file does not say how to get a token")
	}
	token := strings.TrimSpace(readFile(t, cs[0].here(documented[1])))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readFile(t, cs[0].here("/keys/api.crt"))))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "localhost"}, DisableKeepAlives: true}}
	for _, c := range cs {
		port := c.service.Ports[0]
		for _, step := range []struct {
			path, token string
			code        int
			want        string
		}{
			{"/", "", http.StatusOK, "<html"},
			{"/api/v1/status", "", http.StatusUnauthorized, "unauthorized"},
			{"/api/v1/status", token, http.StatusOK, `"dr"`},
		} {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+c.net.place(fmt.Sprint(c.service.Name, ":", port.Target))+step.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Host = "localhost:" + port.Published
			if step.token != "" {
				req.Header.Set("Authorization", "Bearer "+step.token)
			}
			resp, err := client.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			if err != nil || resp.StatusCode != step.code || !strings.Contains(string(body), step.want) {
				t.Errorf("%s: GET %s: %s, %v: %.300s", c.service.Name, step.path, resp.Status, err, body)
			}
		}
		log := readFile(t, c.logFile)
		for _, secret := range []string{token, strings.TrimSpace(readFile(t, c.here("/keys/cluster.secret")))} {
			if strings.Contains(log, secret) {
				t.Errorf("the log of %s has a secret", c.service.Name)
			}
		}
	}
}

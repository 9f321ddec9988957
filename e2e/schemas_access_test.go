package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/internal/test/kafkatest"
)

// The target's registry has Confluent Cloud's login and rate limits, and is reached only through a proxy.
func TestSchemas_SyncBehindARateLimitAndAProxy(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	const subjects = 300
	src, dst := pair(t)
	cloud := kafkatest.RegistryOptions{Limit: kafkatest.RegistryLimit{Reads: 75, Writes: 25}, Delay: 10 * time.Millisecond}
	from, to, tokens := kafkatest.NewRegistry(t, cloud), kafkatest.NewRegistry(t, cloud), kafkatest.NewTokenServer(t, 15*time.Second)
	for i := range subjects {
		from.Register(fmt.Sprint("shop.T", i), kafkatest.RegistrySchema{Schema: fmt.Sprintf(`{"type":"fixed","name":"T%d","size":1}`, i)})
	}
	to.Intercept(func(r *http.Request) int {
		if !strings.HasPrefix(r.Header.Get("Authorization"), "Bearer "+kafkatest.TokenStart) || r.Header.Get("target-sr-cluster") != "lsrc-1" {
			return http.StatusUnauthorized
		}
		return 0
	})
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}, Transport: to})
	defer proxy.Close()
	c := linkBetween(src, dst, []string{kafkatest.Topic(t, src)}, "schemas: {sync: true}").withRegistries(from, to)
	c.backupMore = fmt.Sprintf(", schema_registry: {url: 'http://registry.test', proxy: always, logical_cluster: lsrc-1, oauth: {token_url: %q, token_ca_file: %q, client_id: %s, client_secret: %q}}",
		tokens.URL, tokens.CAFile, kafkatest.TokenClientID, kafkatest.TokenClientSecret)
	s := newService(t, c)
	once := func() *process {
		return startProcess(t, filepath.Join(t.TempDir(), "once.log"), []string{"HTTP_PROXY=" + proxy.URL}, "run", "--once", "-c", s.file)
	}

	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		p := once()
		kafkatest.Eventually(t, groupPatience, func() (bool, string) { return len(to.Importing()) > 2, p.log() })
		p.signal(t, signal)
		if _, ended := p.wait(groupPatience); !ended || len(to.Importing()) > 0 {
			t.Fatalf("after %s, %q are in IMPORT mode:\n%s", signal, to.Importing(), p.log())
		}
	}
	p := once()
	if code, ended := p.wait(3 * time.Minute); !ended || code != 0 || len(to.Importing()) > 0 {
		t.Fatalf("exit code %d, with %q in IMPORT mode:\n%s", code, to.Importing(), p.log())
	}
	t.Log(p.log())
	for i := range subjects {
		if got, _ := to.Version(fmt.Sprint("shop.T", i), 1); got.ID != i+1 {
			t.Errorf("subject %d is %+v on the target", i, got)
		}
	}
}

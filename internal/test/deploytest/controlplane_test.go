package deploytest

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"lockstep/internal/test/kafkatest"
)

// kubernetesVersion is the last whose StatefulSet controller ignores minReadySeconds for pods that start in parallel.
func kubernetesVersion() string { return cmp.Or(os.Getenv("LOCKSTEP_KUBERNETES"), "1.33.4") }

// controlPlane is a real etcd, API server and controller manager on loopback.
type controlPlane struct {
	t          *testing.T
	url, token string
	kubeconfig string
	client     *http.Client
}

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	dir, server := t.TempDir(), "kubernetes-server="+kubernetesVersion()
	certs, err := kafkatest.NewCerts(dir)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readFile(t, certs.CAFile)))
	address, etcd, peer := kafkatest.Address(t), "http://"+kafkatest.Address(t), "http://"+kafkatest.Address(t)
	c := &controlPlane{t: t, url: "https://" + address, token: rand.Text(), kubeconfig: filepath.Join(dir, "kubeconfig"),
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}}
	t.Cleanup(c.client.CloseIdleConnections)
	must(t, os.WriteFile(filepath.Join(dir, "tokens.csv"), []byte(c.token+",admin,1,system:masters\n"), 0o600))
	must(t, os.WriteFile(c.kubeconfig, fmt.Appendf(nil, `apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
`, c.url, certs.CAFile, c.token), 0o600))

	startServer(t, dir, kafkatest.CondaProgram(t, "etcd=3.4.16", "etcd"), "--data-dir=etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	host, port, _ := net.SplitHostPort(address)
	log := startServer(t, dir, kafkatest.CondaProgram(t, server, "kube-apiserver"), "--etcd-servers="+etcd, "--bind-address="+host, "--secure-port="+port,
		"--advertise-address="+host, "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
		"--tls-cert-file="+certs.CertFile, "--tls-private-key-file="+certs.KeyFile, "--token-auth-file=tokens.csv", "--authorization-mode=RBAC",
		"--service-account-key-file="+certs.CertFile, "--service-account-signing-key-file="+certs.KeyFile, "--service-account-issuer="+c.url)
	kafkatest.Eventually(t, readyIn, func() (bool, string) {
		code, body := c.send(http.MethodGet, "/readyz", "")
		return code == http.StatusOK, body + "\n" + lastLines(t, log)
	})
	startServer(t, dir, kafkatest.CondaProgram(t, server, "kube-controller-manager"), "--kubeconfig="+c.kubeconfig, "--secure-port=0", "--leader-elect=false",
		"--controllers=statefulset,serviceaccount,disruption")
	return c
}

// startServer runs a program in dir until the test ends, and returns the file with its output.
func startServer(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	log, err := os.Create(filepath.Join(dir, filepath.Base(program)+".log"))
	must(t, err)
	defer log.Close()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = dir, log, log, childAttr()
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test's context kills it
	return log.Name()
}

func lastLines(t *testing.T, file string) string {
	t.Helper()
	text := readFile(t, file)
	return text[max(0, len(text)-4000):]
}

// send returns status 0 and the error if there is no response.
func (c *controlPlane) send(method, route, body string) (int, string) {
	c.t.Helper()
	req, err := http.NewRequestWithContext(c.t.Context(), method, c.url+route, strings.NewReader(body))
	must(c.t, err)
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(c.t, err)
	return resp.StatusCode, string(text)
}

// request sends a request that has to succeed, for a resource in the namespace such as pods/NAME.
func (c *controlPlane) request(method, resource, body string) string {
	c.t.Helper()
	code, text := c.send(method, "/api/v1/namespaces/"+namespace+"/"+resource, body)
	if code/100 != 2 {
		c.t.Fatalf("%s %s: %d %s", method, resource, code, text)
	}
	return text
}

// getResource decodes as YAML, of which JSON is a subset, so that the types of the rendered chart fit.
func getResource[T any](c *controlPlane, resource string) (v T) {
	c.t.Helper()
	must(c.t, yaml.Unmarshal([]byte(c.request(http.MethodGet, resource, "")), &v))
	return v
}

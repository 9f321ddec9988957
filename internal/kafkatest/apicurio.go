package kafkatest

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// Apicurio starts Apicurio Registry in memory, and returns a client of its Confluent-compatible API. That has neither modes nor
// GET /schemas. It is for long tests.
func Apicurio(t testing.TB) RegistryClient {
	t.Helper()
	Require(t)
	const app = "apicurio-registry-app-2.6.13.Final"
	jars, err := loadJars("apicurio-2.6.13")
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	dir, addr := t.TempDir(), Address(t)
	if out, err := exec.Command("tar", "-xzf", filepath.Join(filepath.Dir(jars), app+"-all.tar.gz"), "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack Apicurio Registry: %v\n%s", err, out)
	}
	host, port, _ := net.SplitHostPort(addr)
	log := filepath.Join(dir, "log")
	p, err := startProcess(log, "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-Dquarkus.http.host="+host, "-Dquarkus.http.port="+port,
		"-jar", filepath.Join(dir, app+"-runner.jar"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.kill() }) // it may have exited
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	c := RegistryClient{URL: "http://" + addr + "/apis/ccompat/v7", t: t, do: client.Do}
	Eventually(t, 30*time.Second, func() (bool, string) {
		resp, err := client.Get(c.URL + "/subjects")
		if err != nil {
			text, _ := os.ReadFile(log)
			return false, err.Error() + "\n" + string(text)
		}
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK, resp.Status
	})
	return c
}

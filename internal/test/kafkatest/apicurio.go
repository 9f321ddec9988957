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

// The versions of Apicurio Registry.
const (
	ApicurioVersion2 = "2.6.13"
	ApicurioVersion3 = "3.3.3"
)

// Apicurio starts Apicurio Registry in memory, and returns a client of its Confluent-compatible API. In version 2 that has neither
// modes nor GET /schemas. It is for long tests.
func Apicurio(t testing.TB, version string) RegistryClient {
	t.Helper()
	Require(t)
	java, app, jar := "java", "apicurio-registry-app-"+version, "quarkus-run.jar"
	if version == ApicurioVersion2 {
		app += ".Final"
		jar = app + "-runner.jar"
	} else {
		java = CondaProgram(t, "openjdk=21", "java")
	}
	jars, err := loadJars("apicurio-" + version)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	dir, addr := t.TempDir(), Address(t)
	if out, err := exec.Command("tar", "-xzf", filepath.Join(filepath.Dir(jars), app+"-all.tar.gz"), "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack Apicurio Registry: %v\n%s", err, out)
	}
	host, port, _ := net.SplitHostPort(addr)
	log := filepath.Join(dir, "log")
	p, err := startProcess(log, java, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-Dquarkus.http.host="+host, "-Dquarkus.http.port="+port,
		"-Dquarkus.management.host="+host, "-Dquarkus.management.port=0", "-jar", filepath.Join(dir, jar))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.kill() }) // it may have exited
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	c := RegistryClient{URL: "http://" + addr + "/apis/ccompat/v7", t: t, do: client.Do}
	Eventually(t, time.Minute, func() (bool, string) {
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

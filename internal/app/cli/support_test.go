package cli

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/api"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/base/pause"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// planted is part of every value that must not be in a bundle.
const planted = "hunter2"

// supportBundle runs the command and unpacks its bundle.
func supportBundle(t *testing.T, args ...string) map[string]string {
	t.Helper()
	out, errs, code := lockstep(t).Run(append([]string{"support-bundle", "--to", "-", "--cpu-seconds", "0"}, args...)...)
	if code != 0 || !strings.Contains(errs, "names of topics, groups, hosts") {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	return unpack(t, out)
}

// unpack returns the files of a bundle, profiles decompressed. None may have a planted value.
func unpack(t *testing.T, out string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for archive := tar.NewReader(strings.NewReader(gunzip(t, strings.NewReader(out)))); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		} else if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		if strings.HasSuffix(name, ".pprof") {
			files[name] = gunzip(t, archive)
		} else {
			text, _ := io.ReadAll(archive) // Next reports a truncated archive
			files[name] = string(text)
		}
		for line := range strings.Lines(files[name]) {
			if strings.Contains(strings.ToLower(line), planted) {
				t.Errorf("%s has a planted value: %.300q", name, line)
			}
		}
	}
}

func gunzip(t *testing.T, r io.Reader) string {
	t.Helper()
	z, err := gzip.NewReader(r)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// wantFiles checks that each file of a bundle contains its text.
func wantFiles(t *testing.T, files, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if got, ok := files[name]; !ok {
			t.Errorf("%s is missing:\n%s", name, files["index.json"])
		} else if !strings.Contains(got, text) {
			t.Errorf("%s lacks %q:\n%.3000s", name, text, got)
		}
	}
}

// silentAddress accepts connections and never responds.
func silentAddress(t *testing.T) string {
	t.Helper()
	l, err := simnet.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// stuck is a service whose status never returns.
type stuck struct{ api.Backend }

func (stuck) Links(ctx context.Context) ([]api.Link, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

//lockstep:race
func TestSupportBundle_HasProfilesWhenServiceAndClustersHang(t *testing.T) {
	t.Parallel()
	kafkatest.Simulate(t, func(t *testing.T) {
		file := clitest.TempFile(t, "lockstep.yaml", fmt.Sprintf("clusters: {a: {brokers: [%q]}, b: {brokers: [%q]}}\nlinks: [{name: dr, source: a, target: b, topics: {include: [x]}}]",
			silentAddress(t), silentAddress(t)))
		files := supportBundle(t, "-c", file, "--server", serveBackend(t, stuck{}), "--timeout", "8s")
		wantFiles(t, files, map[string]string{"profiles/goroutine.pprof": "runtime.gopark", "config.yaml": "name: dr"})
		mustContain(t, files["index.json"], `"file": "status.json"`, "does not answer", `"file": "link-dr/lanes.json"`, `"platform": "`+runtime.GOOS)
	})
}

//lockstep:race
func TestSupportBundle_QuotesNoInputFile(t *testing.T) {
	t.Parallel()
	broker, server := kafkatest.Address(t), "http://ann:"+planted+"@"+kafkatest.Address(t)
	login := "security.protocol=SASL_PLAINTEXT\n%[1]ssasl.mechanism=PLAIN\n%[1]ssasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"ann\" password=\"" + planted + "\";\n"
	withProperties := func(text string) string {
		return clitest.TempFile(t, "lockstep.yaml", fmt.Sprintf("# %s\nclusters: {a: {properties: %q}, b: {brokers: [%q]}}\nlinks: [{name: dr, source: a, target: b, topics: {include: [x]}}]",
			planted, clitest.TempFile(t, "client.properties", "bootstrap.servers="+broker+"\n"+text), kafkatest.Address(t)))
	}
	mm2 := "clusters=a,b\na.bootstrap.servers=" + broker + "\nb.bootstrap.servers=" + kafkatest.Address(t) + "\na->b.enabled=true\n"
	for name, c := range map[string]struct{ flag, file, in, want string }{
		"properties":         {"-c", withProperties(fmt.Sprintf(login, "")), "config.yaml", "password: '[redacted]'"},
		"invalid properties": {"-c", withProperties("security.protocol=" + planted), "index.json", "client.properties:2"},
		"mm2":                {"--mm2", clitest.TempFile(t, "mm2.properties", mm2+"a."+fmt.Sprintf(login, "a.")), "config.yaml", "password: '[redacted]'"},
		"invalid mm2":        {"--mm2", clitest.TempFile(t, "mm2.properties", mm2+"a.security.protocol="+planted), "index.json", "mm2.properties:5"},
		"invalid YAML":       {"-c", clitest.TempFile(t, "lockstep.yaml", "log: *"+planted), "index.json", "lockstep.yaml"},
		"no file":            {"-c", filepath.Join(t.TempDir(), "gone.yaml"), "index.json", "cannot be read"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantFiles(t, supportBundle(t, c.flag, c.file, "--server", server, "--timeout", "200ms"), map[string]string{c.in: c.want})
		})
	}
}

func TestSupportBundle_QuotesNoVariable(t *testing.T) {
	t.Parallel()
	file := clitest.TempFile(t, "lockstep.yaml", fmt.Sprintf(`clusters: {a: {brokers: [%q], sasl: {mechanism: plain, username: ann, password: "env:PASSWORD"}}, b: {brokers: [%q]}}
links: [{name: dr, source: a, target: b, topics: {include: [x]}}]`, kafkatest.Address(t), kafkatest.Address(t)))
	for variable, want := range map[string]map[string]string{
		"LOCKSTEP_SNAPSHOTS__STORE=s3://bucket/kafka?endpoint=http://ann:" + planted + "@127.0.0.1:1": {"config.yaml": "store: s3://[redacted]"},
		"LOCKSTEP_CLUSTERS__A__SASL__PASSWORD=" + planted:                                             {"config.yaml": "password: '[redacted]'"},
		"LOCKSTEP_CLUSTERS__A__SASL__MECHANISM=" + planted:                                            {"index.json": "__MECHANISM: clusters.*.sasl.mechanism"},
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "support-bundle", "--to", "-", "-c", file, "--server", "http://"+kafkatest.Address(t), "--timeout", "100ms")
		cmd.Env = []string{"PASSWORD=" + planted, variable}
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", variable, err)
		}
		wantFiles(t, unpack(t, string(out)), want)
	}
}

// A program that writes the configuration to a pipe may ask for a password first.
//
//lockstep:race
func TestSupportBundle_LimitStartsAfterTheConfiguration(t *testing.T) {
	t.Parallel()
	const limit = 8 * time.Second
	fifo := filepath.Join(t.TempDir(), "lockstep.yaml")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(`clusters: {a: {brokers: [%q]}, b: {brokers: [%q]}}
links: [{name: dr, source: a, target: b, topics: {include: [x]}}]`, kafkatest.Address(t), kafkatest.Address(t))
	go func() {
		pipe, err := os.OpenFile(fifo, os.O_WRONLY, 0) // returns when the command has opened it
		if err == nil && pause.For(t.Context(), limit) {
			_, err = pipe.WriteString(text)
			err = errors.Join(err, pipe.Close())
		}
		if err != nil {
			t.Error(err)
		}
	}()
	files := supportBundle(t, "-c", fifo, "--server", "http://"+kafkatest.Address(t), "--timeout", limit.String())
	wantFiles(t, files, map[string]string{"config.yaml": "name: dr"})
	if strings.Contains(files["index.json"], "deadline exceeded") {
		t.Errorf("every address rejects connections at once, but the index has a timeout: %s", files["index.json"])
	}
}

//lockstep:race
func TestSupportBundle_WritesOnlyANewPrivateFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "bundle.tar.gz")
	args := []string{"support-bundle", "--server", "http://" + kafkatest.Address(t), "--to", file}
	_, errs, code := lockstep(t).Run(args...)
	first, _ := os.ReadFile(file)
	if info, err := os.Stat(file); code != 0 || err != nil || info.Mode().Perm() != 0o600 || !strings.Contains(errs, "not collected: status.json: no service answers") {
		t.Fatalf("exit code %d, %v, %v: %s", code, info, err, errs)
	}
	_, errs, code = lockstep(t).Run(args...)
	if second, _ := os.ReadFile(file); code != 1 || !bytes.Equal(first, second) || !strings.Contains(errs, "--to -") {
		t.Errorf("again: exit code %d: %s", code, errs)
	}
	if runtime.GOOS != "linux" {
		return
	}
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	onTerminal := lockstep(t).WithEnv(func(e *command.Env) { e.Stdout = terminal })
	mustContain(t, onTerminal.With("--to", "-").Want(2, args...).Stderr, "is a terminal")
}

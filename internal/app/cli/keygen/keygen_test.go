package keygen

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/ui"
)

func keygen(args ...string) (stdout, stderr string, err error) {
	var out, notes strings.Builder
	e := command.NewEnv(&out, &notes)
	e.Output = "table"
	c := Command(e)
	c.SilenceErrors, c.SilenceUsage = true, true
	c.SetArgs(args)
	err = c.Execute()
	return out.String(), notes.String(), err
}

func mustKeygen(t *testing.T, args ...string) (stdout, stderr string) {
	t.Helper()
	stdout, stderr, err := keygen(args...)
	if err != nil {
		t.Fatal(err)
	}
	return stdout, stderr
}

// contents returns the files of a directory by name.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, e := range entries {
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name()] = string(data)
	}
	return files
}

// leaf loads the pair as a server does.
func leaf(t *testing.T, dir string) *x509.Certificate {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, certFile), filepath.Join(dir, keyFile))
	if err != nil {
		t.Fatal(err)
	}
	return pair.Leaf
}

func TestKeygen_PrintedYAMLLoadsAndHasNoSecret(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), `it's "a": #dir\é`, "keys")
	out, notes := mustKeygen(t, dir)
	const rest = "clusters: {a: {brokers: ['h:1']}, b: {brokers: ['h:2']}}\nlinks: [{name: dr, source: a, target: b, topics: {include: [x]}}]\n"
	for _, peers := range []string{"", "  listen: h:7\n  peers: [n1=h:7]\n"} {
		cfg, err := config.Load(config.Source{Text: []byte(out + peers + rest)})
		if err != nil || len(cfg.Warnings) > 0 || len(cfg.API.TokenList()) != 3 || cfg.API.TLS == nil || !cfg.Members.Secret.IsSet() {
			t.Fatalf("%+v, %v from:\n%s", cfg, err, out)
		}
	}
	files := contents(t, dir)
	if len(files) != 6 || strings.Count(notes, "created ") != 6 || strings.Contains(notes, "warning") {
		t.Errorf("%d files: %s", len(files), notes)
	}
	files["."] = ""
	for name, content := range files {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || name != certFile && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("others can read %s: %v, %v", name, info, err)
		}
		for line := range strings.Lines(content) {
			if len(line) > 20 && strings.Contains(out+notes, strings.TrimSpace(line)) {
				t.Errorf("the output has a line of %s", name)
			}
		}
	}
}

func TestKeygen_CertificateIsValidForItsHostsOnly(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, notes := mustKeygen(t, dir, "--host", "Lockstep.example", "--host", "10.0.0.11,*.pods.example"); strings.Contains(notes, "warning") {
		t.Error(notes)
	}
	cert, roots := leaf(t, dir), x509.NewCertPool()
	roots.AddCert(cert)
	for host, want := range map[string]bool{"localhost": true, "127.0.0.1": true, "::1": true, "lockstep.example": true, "10.0.0.11": true, "a.pods.example": true,
		"other.example": false} {
		if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, DNSName: host, CurrentTime: time.Now().Add(-time.Hour)}); (err == nil) != want {
			t.Errorf("%s: %v", host, err)
		}
	}
	if cert.IsCA || cert.PublicKeyAlgorithm != x509.ECDSA || cert.NotAfter.Sub(cert.NotBefore) >= 825*24*time.Hour {
		t.Errorf("CA %v, %v, valid from %v to %v", cert.IsCA, cert.PublicKeyAlgorithm, cert.NotBefore, cert.NotAfter)
	}
}

func TestKeygen_WritesOnlyWhatIsMissing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first, _ := mustKeygen(t, dir)
	if err := os.Truncate(filepath.Join(dir, "viewer.token"), 0); err != nil {
		t.Fatal(err)
	}
	before := contents(t, dir)
	if again, notes := mustKeygen(t, dir, "--host", "new.example"); again != first || strings.Contains(notes, "created") || !strings.Contains(notes, "not valid for new.example") {
		t.Errorf("second run: %s%s", again, notes)
	}
	for _, name := range []string{certFile, "admin.token"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	mustKeygen(t, dir, "--host", "new.example")
	after := contents(t, dir)
	for name := range before {
		if replaced := name == certFile || name == "admin.token"; (after[name] != before[name]) != replaced || replaced && after[name] == "" {
			t.Errorf("%s: want replaced = %v", name, replaced)
		}
	}
	if err := leaf(t, dir).VerifyHostname("new.example"); err != nil {
		t.Error(err)
	}
}

func TestKeygen_RejectsBadInput(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "keys")
	for _, args := range [][]string{{""}, {dir + "\n"}, {dir, "--host", "a:7480"}, {dir, "--host", "https://a"}, {dir, "--host", "bücher.example"}, {dir, "--host", "a..b"}} {
		if out, _, err := keygen(args...); ui.ExitCode(err) != ui.ExitUsage || out != "" {
			t.Errorf("%q: %v, %s", args, err, out)
		}
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("a rejected command created the directory")
	}
	for name, want := range map[string]string{certFile: "exists without api.key", keyFile: "holds no PEM block"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := keygen(dir); err == nil || !strings.Contains(err.Error(), want) || len(contents(t, dir)) != 1 {
			t.Errorf("only %s: %v, want %q and no new file", name, err, want)
		}
	}
}

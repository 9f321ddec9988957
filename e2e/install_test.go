package e2e

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// The newest commit is cloned and installed as a new user would: by make install, from the deb, and from the archive.
// Changes that are not committed are not tested.
func TestInstall_FromCloneAndPackages(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	clone := t.TempDir()
	runIn(t, "..", "git", "clone", "--quiet", ".", clone)

	number := strings.TrimSpace(fileText(t, clone, "cmd/lockstep/VERSION"))
	t.Run("make install", func(t *testing.T) {
		prefix := filepath.Join(t.TempDir(), "my programs")
		wantText(t, runIn(t, clone, "make", "install", "PREFIX="+prefix), "export PATH=")
		checkInstalled(t, prefix, "site-functions", "")
		wantText(t, runIn(t, prefix, "bin/lockstep", "version"), number+"+"+runIn(t, clone, "git", "rev-parse", "HEAD")[:8])
		runDemo(t, prefix)
		runIn(t, clone, "make", "uninstall", "PREFIX="+prefix)
		if left := filesBelow(t, prefix); len(left) > 0 {
			t.Errorf("make uninstall left %v", left)
		}
	})
	t.Run("DESTDIR", func(t *testing.T) {
		stage := t.TempDir()
		runIn(t, clone, "make", "install", "DESTDIR="+stage, "PREFIX=/opt/lockstep")
		checkInstalled(t, filepath.Join(stage, "opt/lockstep"), "site-functions", "")
	})

	cache, err := filepath.Abs("../.cache") // so that nfpm is built once
	if err != nil {
		t.Fatal(err)
	}
	t.Run("default version", func(t *testing.T) {
		runIn(t, clone, "make", "dist", "PLATFORMS="+runtime.GOOS+"/"+runtime.GOARCH, "CACHE="+cache)
		wantText(t, fileText(t, clone, "dist/checksums.txt"), "lockstep_"+number+"+", "lockstep-"+number+"+20")
	})
	runIn(t, clone, "make", "dist", "VERSION=v1.2.3-rc1", "PLATFORMS="+runtime.GOOS+"/"+runtime.GOARCH, "CACHE="+cache)
	dist, name := filepath.Join(clone, "dist"), "lockstep_v1.2.3-rc1_"+runtime.GOOS+"_"+runtime.GOARCH
	t.Run("checksums", func(t *testing.T) {
		for _, file := range filesBelow(t, dist) {
			if file != "checksums.txt" {
				sum := sha256.Sum256([]byte(fileText(t, dist, file)))
				wantText(t, fileText(t, dist, "checksums.txt"), fmt.Sprintf("%x  %s\n", sum, file))
			}
		}
	})
	t.Run("archive", func(t *testing.T) {
		prefix := t.TempDir()
		runIn(t, dist, "tar", "-xzf", name+".tar.gz", "--strip-components=1", "-C", prefix)
		checkInstalled(t, prefix, "site-functions", "")
		wantText(t, runIn(t, prefix, "bin/lockstep", "version"), "v1.2.3-rc1")
		wantText(t, fileText(t, prefix, "share/doc/lockstep/deploy/prometheus/alerts.yml"), "LockstepSourceDown")
		wantText(t, fileText(t, prefix, "share/doc/lockstep/deploy/grafana/dashboards/lockstep.json"), "Recovery point")
		for line := range strings.Lines(fileText(t, clone, "internal/app/manual/moved.txt")) {
			if link, ok := strings.CutPrefix(strings.Fields(line)[1], "../"); ok {
				file, _, _ := strings.Cut(link, "#")
				wantText(t, fileText(t, prefix, "share/doc/lockstep/"+file), "# ")
			}
		}
	})
	t.Run("chart", func(t *testing.T) {
		kafkatest.RequireTool(t, "helm")
		values := filepath.Join(t.TempDir(), "values.yaml")
		if err := os.WriteFile(values, []byte(`
image: {repository: lockstep, tag: v1}
config: {clusters: {a: {brokers: ["a:9092"]}, b: {brokers: ["b:9092"]}}, links: [{name: dr, source: a, target: b, topics: {include: [a]}}]}
serviceMonitor: {enabled: true}
prometheusRule: {enabled: true, runbookUrl: "https://wiki.example"}
grafanaDashboard: {enabled: true}`), 0o600); err != nil {
			t.Fatal(err)
		}
		wantText(t, runIn(t, dist, "helm", "template", "lockstep-1.2.3-rc1.tgz", "--values", values),
			"helm.sh/chart: lockstep-1.2.3-rc1", "alert: LockstepSourceDown", "Recovery point")
	})
	if runtime.GOOS != "linux" {
		return // packages are made for Linux only
	}
	t.Run("deb", func(t *testing.T) {
		kafkatest.RequireTool(t, "dpkg-deb")
		root := t.TempDir()
		runIn(t, dist, "dpkg-deb", "-x", name+".deb", root)
		wantText(t, runIn(t, dist, "dpkg-deb", "--field", name+".deb", "Version"), "1.2.3~rc1")
		wantText(t, runIn(t, dist, "dpkg-deb", "--info", name+".deb", "conffiles"), "/etc/lockstep/lockstep.yaml")
		checkInstalled(t, filepath.Join(root, "usr"), "vendor-completions", ".gz")
		wantText(t, runIn(t, root, "usr/bin/lockstep", "config", "show", "-c", "etc/lockstep/lockstep.yaml"), "/var/lib/lockstep")
		runDemo(t, filepath.Join(root, "usr"))
		t.Run("unit", func(t *testing.T) { checkUnit(t, root) })
	})
	t.Run("rpm", func(t *testing.T) {
		const magic = "\xed\xab\xee\xdb"
		wantText(t, fileText(t, dist, name+".rpm")[:64], magic, "lockstep-1.2.3~rc1")
	})
}

// checkInstalled checks the files below a prefix. Packages differ in the directory for zsh and in compressed man pages.
func checkInstalled(t *testing.T, prefix, zshDir, manSuffix string) {
	t.Helper()
	wantText(t, fileText(t, prefix, "share/bash-completion/completions/lockstep"), "complete -o default")
	wantText(t, fileText(t, prefix, "share/zsh/"+zshDir+"/_lockstep"), "#compdef lockstep")
	wantText(t, fileText(t, prefix, "share/fish/vendor_completions.d/lockstep.fish"), "complete -c lockstep")
	for _, page := range []string{"lockstep", "lockstep-run", "lockstep-failover-run"} {
		wantText(t, runIn(t, prefix, "gzip", "-dcf", "share/man/man1/"+page+".1"+manSuffix), ".SH NAME\n"+page+" ")
	}
	wantText(t, runIn(t, prefix, "bin/lockstep", "version"), runtime.GOOS)
}

// runDemo runs the demo of an installed binary in an empty directory.
func runDemo(t *testing.T, prefix string) {
	t.Helper()
	wantText(t, runIn(t, t.TempDir(), filepath.Join(prefix, "bin/lockstep"), "demo"), "safe: yes")
}

// checkUnit has systemd check the unit, with the binary where it was unpacked.
func checkUnit(t *testing.T, root string) {
	kafkatest.RequireTool(t, "systemd-analyze")
	unit := filepath.Join(t.TempDir(), "lockstep.service")
	text := strings.ReplaceAll(fileText(t, root, "usr/lib/systemd/system/lockstep.service"), "=/usr/bin/lockstep ", "="+root+"/usr/bin/lockstep ")
	if err := os.WriteFile(unit, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if out := runIn(t, root, "systemd-analyze", "verify", "--man=no", unit); strings.Contains(out, "lockstep.service") {
		t.Errorf("systemd warns of the unit:\n%s", out)
	}
}

// runIn runs a program that has to succeed, and returns its output. It does not inherit the variables of the make that runs the tests.
func runIn(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(cleanEnv(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains([]string{"MAKEFLAGS", "MAKELEVEL", "DESTDIR"}, name)
	})
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

func fileText(t *testing.T, dir, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func filesBelow(t *testing.T, dir string) (files []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files = append(files, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, head(text, 40))
		}
	}
}

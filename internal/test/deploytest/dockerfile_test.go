package deploytest

import (
	"debug/elf"
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"

	"lockstep/internal/test/kafkatest"
)

// image is what deploy/Dockerfile makes of the repository, as far as a container's start goes by it.
type image struct {
	from       []string // base images, the last one is that of the image itself
	entrypoint []string
	workdir    string
	user       string
	path       string // the variable PATH
	build      string // the command line that builds the binary
	copied     []string
}

var runFlags = regexp.MustCompile(`^(--mount=\S+\s+)+`)

// dockerfile reads the instructions of the last stage, and the line of the first that builds.
func dockerfile(t *testing.T) image {
	t.Helper()
	var img image
	text := strings.ReplaceAll(readFile(t, root+"/deploy/Dockerfile"), "\\\n", " ")
	for line := range strings.Lines(text) {
		word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch rest = strings.TrimSpace(rest); word {
		case "FROM":
			img.from = append(img.from, strings.Fields(rest)[0])
		case "WORKDIR":
			img.workdir = rest
		case "USER":
			img.user = rest
		case "COPY":
			img.copied = append(img.copied, rest)
		case "ENV":
			if v, ok := strings.CutPrefix(rest, "PATH="); ok {
				img.path = v
			}
		case "RUN":
			if line := runFlags.ReplaceAllString(rest, ""); strings.HasPrefix(line, "go build") {
				img.build = line
			}
		case "ENTRYPOINT":
			if err := json.Unmarshal([]byte(rest), &img.entrypoint); err != nil {
				t.Fatalf("ENTRYPOINT %s: %v: the form with a shell needs one in the image", rest, err)
			}
		}
	}
	if img.build == "" || len(img.entrypoint) == 0 || len(img.from) != 2 {
		t.Fatalf("the Dockerfile is not understood: %+v", img)
	}
	return img
}

func TestDockerfile_NoRootNoShell(t *testing.T) {
	t.Parallel()
	img := dockerfile(t)
	if img.from[1] != "scratch" || img.user != "65532:65532" || !path.IsAbs(img.entrypoint[0]) || path.Dir(img.entrypoint[0]) != img.path {
		t.Errorf("from %s, user %q, entry point %q, PATH %q", img.from[1], img.user, img.entrypoint, img.path)
	}
	if !pinned.MatchString(img.from[0]) {
		t.Errorf("built with %q, which has no whole version", img.from[0])
	}
	p := project(t)
	for _, s := range append(named(t, p, "lockstep-"), p.Services[keygenService]) {
		for _, v := range s.Volumes {
			owned := func(line string) bool {
				return strings.Contains(line, "--chown="+img.user) && strings.HasSuffix(line, " "+v.Target)
			}
			if v.Type == types.VolumeTypeVolume && !slices.ContainsFunc(img.copied, owned) {
				t.Errorf("%s: nobody but root can write %s", s.Name, v.Target)
			}
		}
	}
}

// The image is built from what .dockerignore lets through, by the line that the Dockerfile has.
func TestDockerfile_BuildsAStaticBinary(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	img := dockerfile(t)
	lockstep := filepath.Join(buildImage(t, img, buildContext(t)), img.entrypoint[0])
	f, err := elf.Open(lockstep)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
			t.Errorf("the binary needs a loader (%s), which the image does not have", p.Type)
		}
	}
	out, err := exec.CommandContext(t.Context(), lockstep, "version").Output()
	if err != nil || !strings.Contains(string(out), strings.TrimSpace(readFile(t, root+"/cmd/lockstep/VERSION"))+"+compose") {
		t.Errorf("version: %v, %s", err, out)
	}
}

// buildImage runs the Dockerfile's own build in the folder src and returns the root folder of what it made.
func buildImage(t *testing.T, img image, src string) string {
	t.Helper()
	rootfs := t.TempDir()
	args := project(t).Services[keygenService].Build.Args
	cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.ReplaceAll(img.build, "/image/", rootfs+"/"))
	cmd.Dir = src
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false") // there is no .git in a build context
	for name, v := range args {
		cmd.Env = append(cmd.Env, name+"="+*v)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", img.build, err, out)
	}
	return rootfs
}

// buildContext copies what the builder would get to see.
func buildContext(t *testing.T) string {
	t.Helper()
	dir, rules := t.TempDir(), strings.Split(readFile(t, root+"/deploy/Dockerfile.dockerignore"), "\n")
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == ".":
			return nil
		case ignored(rules, name):
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		case d.IsDir():
			return os.Mkdir(filepath.Join(dir, name), 0o755)
		}
		b, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name), b, 0o644)
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// ignored reports whether a .dockerignore leaves out a path. It knows what ours needs: the last rule that matches the path
// or a folder above it decides.
func ignored(rules []string, name string) (out bool) {
	for _, r := range rules {
		pattern, negated := strings.CutPrefix(r, "!")
		if r == "" || r[0] == '#' {
			continue
		}
		pattern, anywhere := strings.CutPrefix(pattern, "**/")
		for at := name; at != "."; at = path.Dir(at) {
			part := at
			if anywhere {
				part = path.Base(at)
			}
			if ok, _ := path.Match(pattern, part); ok {
				out = !negated
				break
			}
		}
	}
	return out
}

func TestIgnored(t *testing.T) {
	t.Parallel()
	rules := []string{"# a comment", "*", "!cmd", "**/*_test.go", "**/testdata", ""}
	for name, want := range map[string]bool{"README.md": true, "docs/a.md": true, "cmd": false, "cmd/lockstep/main.go": false,
		"cmd/lockstep/main_test.go": true, "cmd/testdata/x": true, "e2e/x.go": true} {
		if ignored(rules, name) != want {
			t.Errorf("%s: ignored is %v", name, !want)
		}
	}
}

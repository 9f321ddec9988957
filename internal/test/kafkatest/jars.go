package kafkatest

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
)

// Each directory in maven has the pom of one set of jars.
//
//go:embed maven
var poms embed.FS

// besideKafka are MirrorMaker 2 and Kafka Streams. What they need is on the broker's class path.
const besideKafka = "beside-" + Kafka4

// lockCache creates a cache directory if needed, and locks it against parallel test processes.
func lockCache(name string) (dir string, unlock func(), err error) {
	if dir, err = cacheDir(name); err != nil {
		return "", nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", nil, fmt.Errorf("make cache folder: %w", err)
	}
	if unlock, err = lockFile(filepath.Join(dir, "lock")); err != nil {
		return "", nil, fmt.Errorf("lock cache folder: %w", err)
	}
	return dir, unlock, nil
}

// loadJars returns the class path of a set of jars, fetching them on the first use on this machine.
func loadJars(name string) (classPath string, err error) {
	dir, unlock, err := lockCache(name)
	if err != nil {
		return "", err
	}
	defer unlock()
	pom, err := poms.ReadFile("maven/" + name + "/pom.xml")
	if err != nil {
		return "", fmt.Errorf("find pom of %s: %w", name, err)
	}
	classPath, ready := filepath.Join(dir, "lib", "*"), filepath.Join(dir, "ready")
	if of, err := os.ReadFile(ready); err == nil && bytes.Equal(of, pom) {
		return classPath, nil
	}
	if err := fetchJars(name, pom, dir); err != nil {
		return "", err
	}
	return classPath, os.WriteFile(ready, pom, 0o644) // last, so that an interrupted fetch starts over
}

var errUnfetched = errors.New("no jars")

// unfetched has the error of each directory that Maven could not fill, so that not every test waits for Maven to fail again.
var unfetched sync.Map

// failUnlessUnfetched fails the test, or skips it as Require does if the cause is that Maven could not fetch its jars.
func failUnlessUnfetched(t testing.TB, err error) {
	t.Helper()
	if !errors.Is(err, errUnfetched) {
		t.Fatal(err)
	}
	t.Log(err)
	RequireTool(t, "mvn")
	CannotRun(t, "Maven could not fetch jars; run the tests again with a network (TESTFLAGS=-v shows Maven's error)")
}

// fetchJars runs Maven to copy a set of jars to dir/lib.
func fetchJars(name string, pom []byte, dir string) error {
	if err, ok := unfetched.Load(dir); ok {
		return err.(error)
	}
	if err := os.WriteFile(filepath.Join(dir, "pom.xml"), pom, 0o644); err != nil {
		return err
	}
	lib := filepath.Join(dir, "lib")
	if err := os.RemoveAll(lib); err != nil {
		return err
	}
	cmd := exec.Command("mvn", "-q", "-B", "dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+lib)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		err = fmt.Errorf("%w: fetch %s with mvn: %w\n%s", errUnfetched, name, err, out)
		unfetched.Store(dir, err)
		return err
	}
	return nil
}

// Package releasetest checks that this tree stays compatible with the released commit: its commands, flags, configuration
// keys, routes, JSON fields, metrics and state names still exist, and what it stored still opens.
//
// The tests compare with files in testdata/released and testdata/stored, so they need no git history. Those files are made by a
// released commit's own code, never by this tree's. What older releases stored stays in testdata/stored. To make
// those of the newest release again, and any missing file of archives or situations, run in a full clone:
//
//	UPDATE_RELEASED=1 go test -count=1 ./internal/test/releasetest
package releasetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Commit is the newest release. packaging/previous.sh reads the next line.
const Commit = "de5f41605e6a6726783a4b41c334ed87ef053852"

// Commit050 is release 0.5.0, the last one whose failback stores no list of the tail that it keeps.
const Commit050 = "4eff9c3bf8ce797bcd67b68ad030dc53ced2f8d7"

// Export writes the files of a commit from the git repository at root into dir, which must exist.
func Export(ctx context.Context, root, commit, dir string) error {
	archive := filepath.Join(dir, "released.tar")
	if err := run(ctx, root, "git", "archive", "--output", archive, commit); err != nil {
		return fmt.Errorf("export commit %s (in a shallow clone, run git fetch --unshallow first): %w", commit, err)
	}
	if err := run(ctx, dir, "tar", "-xf", archive); err != nil {
		return err
	}
	return os.Remove(archive)
}

// Build compiles the lockstep of a tree into file. The binary reports the given version.
func Build(ctx context.Context, tree, version, file string, tags ...string) error {
	return run(ctx, tree, "go", "build", "-buildvcs=false", "-tags="+strings.Join(tags, ","), "-ldflags", "-s -w -X main.version="+version, "-o", file, "./cmd/lockstep")
}

func run(ctx context.Context, dir, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

package releasetest

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// situation is a state in which a release's binary leaves two clusters and its own files.
type situation struct {
	name   string
	config string // the links or archives
	// leave runs with the release's binary, which has fail points.
	leave func(*site)
	// sequels run with this tree's binary, each on its own copy.
	sequels sequels
}

type sequels map[string]func(*site)

// situationsByCommit lists what each release has left. Releases before 0.5.0 have none.
func situationsByCommit() map[string][]situation {
	since050 := slices.Concat(sameOffsetSituations(), pendingSituations(), cutOffSituations(), archiveSituations())
	return map[string][]situation{
		"4eff9c3b": since050,
		"de5f4160": since050,
	}
}

func situationFile(commit string, s situation) string {
	return filepath.Join("testdata", "stored", commit[:7]+"-situations", s.name+".zip")
}

func TestStored_ContinuesWhatTheReleaseLeft(t *testing.T) {
	t.Parallel()
	newest := Commit[:8]
	continueFrom(t, map[string][]situation{newest: situationsByCommit()[newest]})
}

func TestStored_ContinuesWhatEarlierReleasesLeft(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	earlier := situationsByCommit()
	delete(earlier, Commit[:8])
	continueFrom(t, earlier)
}

// continueFrom runs each sequel with this tree's binary. The recordings grow older, so no sequel may depend on their age.
func continueFrom(t *testing.T, byCommit map[string][]situation) {
	program := binary(t, root)
	for commit, situations := range byCommit {
		if len(situations) == 0 {
			t.Errorf("situationsByCommit lacks %s", commit)
		}
		if updating() {
			recordSituations(t, commit, situations)
		}
		for _, s := range situations {
			for name, sequel := range s.sequels {
				t.Run(commit+"/"+s.name+"/"+name, func(t *testing.T) {
					t.Parallel()
					sequel(openSite(t, program, unzip(t, situationFile(commit, s)), s.config))
				})
			}
		}
	}
}

// recordSituations has the commit's binary leave those that are not stored yet.
func recordSituations(t *testing.T, commit string, situations []situation) {
	t.Helper()
	missing := slices.DeleteFunc(slices.Clone(situations), func(s situation) bool { return exists(situationFile(commit, s)) })
	if len(missing) == 0 {
		return
	}
	program := binary(t, treeOf(t, commit), "failpoint")
	for _, s := range missing {
		t.Run(commit+"/"+s.name+"/record", func(t *testing.T) {
			at := openSite(t, program, t.TempDir(), s.config)
			s.leave(at)
			at.src.Close()
			at.dst.Close()
			check(t, os.Remove(at.configFile()))
			check(t, os.RemoveAll(filepath.Join(at.dir, "n1", "archives"))) // it applies only to an archive at the same absolute path
			if !t.Failed() {
				saveZip(t, situationFile(commit, s), at.dir)
			}
		})
	}
}

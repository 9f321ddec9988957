package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/internal/test/kafkatest"
)

// MirrorMaker 2's file runs as it is and is reloaded. The YAML imported from it continues from the same state.
func TestMM2File_RunsAndItsImportResumes(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	src, dst := pair(t)
	first, second, some := kafkatest.Topic(t, src), kafkatest.Topic(t, src), sequel()
	east, west := "east"+kafkatest.Nonce(6), "west"+kafkatest.Nonce(6)
	s := newService(t, conf{primary: src.Brokers(), backup: dst.Brokers(), links: []linkConf{{name: east + "-to-" + west}}})
	file := filepath.Join(t.TempDir(), "mm2.properties")
	write := func(file, text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	properties := fmt.Sprintf("clusters = %[1]s, %[2]s\n%[1]s.bootstrap.servers = %[3]s\n%[2]s.bootstrap.servers = %[4]s\n%[1]s->%[2]s.enabled = true\n"+
		"replication.factor = 1\nemit.heartbeats.enabled = false\nheartbeats.replication.enabled = false\ntopics = ",
		east, west, strings.Join(src.Brokers(), ", "), strings.Join(dst.Brokers(), ", "))
	equal := func(topics ...string) {
		t.Helper()
		s.copied(src, topics...)
		for _, topic := range topics {
			kafkatest.MustEqual(t, src, dst, []kafkatest.Pair{{Src: topic, Dst: east + "." + topic}})
		}
	}
	for _, topic := range []string{first, second} {
		kafkatest.Produce(t, src, topic, 0, some(20), kafkatest.ProduceOptions{Txn: kafkatest.Commit})
		whole.tidy.note(t, east+"."+topic)
	}
	whole.tidy.note(t, east+".checkpoints.internal")
	whole.tidy.note(t, "mm2-offset-syncs."+west+".internal")

	write(file, properties+first+"\n")
	lockstep(t, "validate", "--mm2", file, "--api.listen", s.conf.listen).want(t, 0).says(t, "warning:", "mm2.properties:5")
	s.env = []string{"LOCKSTEP_API__LISTEN=" + s.conf.listen}
	s.flags = []string{"--node.data_dir", s.conf.dataDir}
	p := startProcess(t, filepath.Join(s.logs, "run-1.log"), s.env, append([]string{"run", "--mm2", file}, s.flags...)...)
	s.runs = append(s.runs, p)
	s.awaitReady(p)
	equal(first)

	write(file, properties+first+", "+second+"\n")
	p.signal(t, syscall.SIGHUP)
	equal(first, second)
	if n := strings.Count(p.log(), "mm2.properties:5: replication.factor"); n != 1 {
		t.Errorf("the warning is logged %d times:\n%s", n, p.log())
	}
	s.stop()
	verify := startProcess(t, filepath.Join(t.TempDir(), "verify.log"), s.env, "verify", "--mm2", file)
	if code, ended := verify.wait(copyPatience); !ended || code != 0 {
		t.Errorf("verify: exit code %d\n%s", code, verify.log())
	}

	write(s.file, lockstep(t, "import", "mm2", file).want(t, 0).stdout)
	kafkatest.Produce(t, src, first, 0, some(5))
	s.start()
	equal(first, second)
	s.stop()

	write(file, properties+first+"\ntransforms = mask\n")
	lockstep(t, "import", "mm2", file).want(t, 2).says(t, "mm2.properties:9: transforms")
	lockstep(t, "run", "--mm2", file, "--api.listen", s.conf.listen).want(t, 2).says(t, "mm2.properties:9: transforms")
}

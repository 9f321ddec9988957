package kafkatest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// GroupsTool is the class behind kafka-consumer-groups.sh.
const GroupsTool = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"

// RunTool runs one of Kafka's own command line tools, of the cluster's version, against the cluster, and returns what it
// printed. Tools often end with 0 although they failed: judge by what they print.
func (c *Cluster) RunTool(t testing.TB, class string, args ...string) (stdout, stderr string) {
	t.Helper()
	program := []string{class, "--bootstrap-server", c.Brokers()[0]}
	if class == GroupsTool {
		program = append(program, "--timeout", "60000") // its own 5 s count while the JVM loads its classes
	}
	cmd := c.toolCommand(t, append(program, args...)...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		t.Logf("%s ended with %v", class, err)
	}
	return out.String(), errs.String()
}

// toolCommand is a program with the classes of Kafka's tools, of the cluster's version, which logs nothing.
func (c *Cluster) toolCommand(t testing.TB, program ...string) *exec.Cmd {
	t.Helper()
	conf := filepath.Join(t.TempDir(), "log4j2.properties")
	if err := os.WriteFile(conf, []byte("rootLogger.level=OFF\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dlog4j2.configurationFile=" + conf, "-Dlog4j.rootLogger=OFF", "-cp", c.in.classPath()}
	flags = append(flags, "-Xlog:disable") // what the JVM thinks of the archive is not the tool's output
	return exec.CommandContext(t.Context(), c.in.java, slices.Concat(flags, c.in.archiveFlags(), program)...)
}

// GiveACLs runs shell lines, each a call of kafka-acls.sh, in dir, which has the files that they name, and returns the output
// of each. Kafka's own tool, of the cluster's version, executes them all in one process, since it is slow to start.
func (c *Cluster) GiveACLs(t testing.TB, dir string, lines []string) (outputs []string) {
	t.Helper()
	class := "org.apache.kafka.tools.AclCommand"
	if c.opts.Version == Kafka3 {
		class = "kafka.admin.AclCommand"
	}
	tool, calls := t.TempDir(), filepath.Join(t.TempDir(), "calls")
	script := fmt.Sprintf("#!/bin/sh\nprintf '%%s\\0' \"$#\" \"$@\" >> '%s'\n", calls)
	if err := os.WriteFile(filepath.Join(tool, "kafka-acls.sh"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "PATH="+tool+string(os.PathListSeparator)+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	cmd := c.toolCommand(t, ownSource(t, "Acls.java"), class, calls)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	outputs = strings.SplitAfter(string(out), "> done\n")
	if err != nil || len(outputs) != len(lines)+1 {
		t.Fatalf("of %d calls of kafka-acls.sh %d were carried out: %v\n%s", len(lines), len(outputs)-1, err, out)
	}
	return outputs[:len(lines)]
}

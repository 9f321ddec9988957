package kafkatest

import (
	"cmp"
	"context"
	"embed"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

//go:embed java
var javaSources embed.FS

// javaPatience bounds a compilation and a run of a Java program on an idle machine; programs that wait for records give up, and
// say what they have, when two thirds of it are over.
const javaPatience = 2 * time.Minute

// Java is a compiled Java program.
type Java struct {
	classPath string
	heapMB    int
}

// NewJava compiles source files against Kafka's own classes, those of Kafka4, with MirrorMaker 2's and Kafka Streams'. They may
// be in packages of Kafka's, and so use what is not public there. It skips the test as Require does, also where there is no
// compiler.
func NewJava(t testing.TB, sources ...string) *Java {
	t.Helper()
	javac := requireJavac(t)
	in, err := loadInstall(Kafka4)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	beside, err := loadJars(besideKafka)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	return compile(t, javac, 192, []string{in.classPath(), beside}, sources...)
}

// requireJavac is Require for programs that have to be compiled. It comes before their jars are fetched.
func requireJavac(t testing.TB) string {
	t.Helper()
	Require(t)
	javac, err := exec.LookPath("javac")
	if err != nil {
		CannotRun(t, needs("java"))
	}
	return javac
}

func compile(t testing.TB, javac string, heapMB int, classPath []string, sources ...string) *Java {
	t.Helper()
	classes := t.TempDir()
	j := &Java{classPath: strings.Join(append([]string{classes}, classPath...), string(os.PathListSeparator)), heapMB: heapMB}
	execute(t, "", javac, append([]string{"-nowarn", "-cp", j.classPath, "-d", classes}, sources...)...)
	return j
}

// opened are the packages of Java's own that Flink and Spark look into, as their start scripts open them.
var opened = []string{"java.lang", "java.lang.invoke", "java.lang.reflect", "java.io", "java.net", "java.nio", "java.text", "java.time", "java.util",
	"java.util.concurrent", "java.util.concurrent.atomic", "java.util.concurrent.locks", "sun.nio.ch", "sun.nio.cs", "sun.security.action", "sun.util.calendar"}

// Run runs a class to its end and returns the lines of its standard output that begin with "> ", without that: what Kafka's
// classes log goes there too. The test fails when the program does.
func (j *Java) Run(t testing.TB, stdin, class string, args ...string) []string {
	t.Helper()
	flags := []string{fmt.Sprintf("-Xmx%dm", j.heapMB), "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-Dlog4j2.level=WARN",
		"-Djava.net.preferIPv4Stack=true", fmt.Sprintf("-Dpatience=%.0f", Deadline(javaPatience*2/3).Seconds())}
	for _, p := range opened {
		flags = append(flags, "--add-opens=java.base/"+p+"=ALL-UNNAMED")
	}
	flags = append(flags, "-cp", j.classPath, class)
	var lines []string
	for line := range strings.Lines(execute(t, stdin, "java", append(flags, args...)...)) {
		if said, ok := strings.CutPrefix(strings.TrimRight(line, "\r\n"), "> "); ok {
			lines = append(lines, said)
		}
	}
	return lines
}

// execute runs a command to its end and returns its standard output.
func execute(t testing.TB, stdin, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Deadline(javaPatience))
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s\n%s", filepath.Base(name), args[len(args)-1], err, stdout.String(), stderr.String())
	}
	return stdout.String()
}

// JavaConsumer is a consumer of the Java client that resumes at its group's committed offsets, and fails if one is missing.
type JavaConsumer struct {
	Group    string
	Topics   []string
	Protocol string // "classic" or "consumer" (KIP-848); "" is classic
	Records  int    // how many to read
	Commit   bool   // commit the offsets after them
}

// Consumed is a record that a JavaConsumer read.
type Consumed struct {
	Topic     string
	Partition int32
	Offset    int64
	Value     string // "" of a null too
}

// NewJavaConsumer compiles the program that Consume runs.
func NewJavaConsumer(t testing.TB) *Java { return newProgram(t, "Consume.java") }

// newProgram compiles one of this package's own programs.
func newProgram(t testing.TB, name string) *Java {
	t.Helper()
	return NewJava(t, ownSource(t, name))
}

// ownSource writes the source of one of this package's own programs to a new directory, with some of its text replaced (old,
// new, old, new, …), and returns the file.
func ownSource(t testing.TB, name string, oldnew ...string) string {
	t.Helper()
	source, err := javaSources.ReadFile("java/" + name)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(strings.NewReplacer(oldnew...).Replace(string(source))), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// Consume lets the Java client read and returns what it read, in the order of reading. It fails the test when there are not
// so many records in time. The receiver comes from NewJavaConsumer.
func (j *Java) Consume(t testing.TB, c Target, o JavaConsumer) []Consumed {
	t.Helper()
	lines := j.Run(t, "", "Consume", strings.Join(c.Brokers(), ","), o.Group, cmp.Or(o.Protocol, "classic"), strconv.Itoa(o.Records),
		strconv.FormatBool(o.Commit), strings.Join(o.Topics, ","))
	out := make([]Consumed, len(lines))
	for i, line := range lines {
		var err error
		if out[i], err = parseConsumed(line); err != nil {
			t.Fatalf("the consumer printed %q: %v", line, err)
		}
	}
	return out
}

func parseConsumed(line string) (c Consumed, err error) {
	var value string
	if _, err := fmt.Sscanf(line, "%s %d %d %s", &c.Topic, &c.Partition, &c.Offset, &value); err != nil {
		return c, err
	}
	b, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(value, "="))
	c.Value = string(b)
	return c, err
}

package kafkatest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// The Kafka versions that tests run against.
const (
	Kafka4 = "4.3.1" // default: KRaft only, transactions version 2, produce and fetch by topic id
	Kafka3 = "3.9.1" // the last 3.x: produce up to version 12, transactions version 1
)

// Further versions, which only long tests start and fetch.
const (
	KafkaNewest = "4.4.0"
	Kafka28     = "2.8.2" // on ZooKeeper; the first with topic ids
	Kafka27     = "2.7.2" // on ZooKeeper; no topic ids
)

// Versions returns the Kafka versions that tests run against, newest first.
func Versions() []string { return []string{Kafka4, Kafka3} }

// install is a Kafka version ready to run: its jars, and the metadata of a freshly formatted data directory.
type install struct {
	version   string
	dir       string
	java      string
	plugins   string // the end of the class path
	training  bool   // the broker leaves its class archive behind when it stops
	fullJIT   bool   // the broker runs with the JVM flags of Kafka's start scripts
	bootstrap []byte // bootstrap.checkpoint: metadata version and feature levels of a new cluster
}

// classPath returns the value for java -cp.
func (in *install) classPath() string { return filepath.Join(in.dir, "lib", "*") + in.plugins }

// withPlugins returns a copy whose class path ends with a directory of classes.
func (in *install) withPlugins(dir string) *install {
	out := *in
	out.plugins = string(os.PathListSeparator) + dir
	return &out
}

// bootstrapFile returns the path of the bootstrap metadata in a data directory. From 4.4 on that is the metadata log's first snapshot.
func (in *install) bootstrapFile() string {
	if in.version == KafkaNewest {
		return filepath.Join("__cluster_metadata-0", "00000000000000000000-0000000000.checkpoint")
	}
	return "bootstrap.checkpoint"
}

// cacheDir returns the directory for jars and files derived from them. All of a user's test packages share it, and can then
// run offline.
func cacheDir(name string) (string, error) {
	base, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find cache folder: %w", err)
	}
	return filepath.Join(base, "lockstep-test", name), nil
}

func isCached(version string) bool {
	dir, err := cacheDir("kafka-" + version)
	if err != nil {
		return false
	}
	_, err = os.Stat(filepath.Join(dir, "ready"))
	return err == nil
}

// loadInstall returns the version's files, fetching them on the first use on this machine.
func loadInstall(version string) (*install, error) {
	java, err := exec.LookPath("java")
	if err != nil {
		return nil, fmt.Errorf("find java: %w", err)
	}
	dir, unlock, err := lockCache("kafka-" + version)
	if err != nil {
		return nil, err
	}
	defer unlock()
	in := &install{version: version, dir: dir, java: java}
	if !isCached(version) {
		if err := in.fetch(); err != nil {
			return nil, err
		}
	}
	if onZooKeeper(version) {
		return in, in.train()
	}
	in.bootstrap, err = os.ReadFile(filepath.Join(dir, "bootstrap.checkpoint"))
	if err != nil {
		return nil, fmt.Errorf("read formatted metadata (remove %s and try again): %w", dir, err)
	}
	return in, in.train()
}

// fetch fills the cache directory; the file "ready" is written last, so an interrupted fetch starts over.
func (in *install) fetch() error {
	pom, err := poms.ReadFile("maven/kafka-" + in.version + "/pom.xml")
	if err != nil {
		return fmt.Errorf("find pom of Kafka %s: %w", in.version, err)
	}
	if err := fetchJars("Kafka "+in.version, pom, in.dir); err != nil {
		return err
	}
	if err := in.format(); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(in.dir, "ready"), nil, 0o644)
}

// format runs Kafka's storage tool once and keeps the one file that does not depend on cluster or node. Nodes get a
// copy of it and a meta.properties of their own, which saves a JVM start per node.
func (in *install) format() error {
	if onZooKeeper(in.version) {
		return nil
	}
	tmp, err := os.MkdirTemp("", "lockstep-kafka-format-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	conf := filepath.Join(tmp, "server.properties")
	text := "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\n" +
		"listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\ncontroller.listener.names=CONTROLLER\n" +
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\nlog.dirs=" + filepath.Join(tmp, "data") + "\n"
	if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
		return err
	}
	cmd := exec.Command(in.java, "-cp", in.classPath(), "kafka.tools.StorageTool", "format", "-t", newUUID(), "-c", conf)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("format with Kafka %s: %w\n%s", in.version, err, out)
	}
	b, err := os.ReadFile(filepath.Join(tmp, "data", in.bootstrapFile()))
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("format with Kafka %s: no %s was written\n%s", in.version, in.bootstrapFile(), out)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(in.dir, "bootstrap.checkpoint"), b, 0o644)
}

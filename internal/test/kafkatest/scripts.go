package kafkatest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Distribution returns a directory like an unpacked download of Kafka 4. Maven has no scripts, so those in its bin are ours, and
// start the same classes.
func Distribution(t testing.TB) string {
	t.Helper()
	Require(t)
	in, err := loadInstall(Kafka4)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "bin"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, class := range map[string]string{
		"kafka-storage.sh":          "kafka.tools.StorageTool",
		"kafka-server-start.sh":     "kafka.Kafka",
		"kafka-topics.sh":           "org.apache.kafka.tools.TopicCommand",
		"kafka-console-producer.sh": "org.apache.kafka.tools.ConsoleProducer",
		"kafka-console-consumer.sh": "org.apache.kafka.tools.consumer.ConsoleConsumer",
	} {
		script := fmt.Sprintf("#!/bin/sh\nexec '%s' -Xmx512m -XX:TieredStopAtLevel=1 -cp '%s' %s \"$@\"\n", in.java, in.classPath(), class)
		if err := os.WriteFile(filepath.Join(dir, "bin", name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

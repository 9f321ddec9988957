package kafkatest

import (
	_ "embed" // for the Python program
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

//go:embed python/transfers.py
var pythonTransfers string

// NewJavaTransfers compiles the program that StartTransfers runs.
func NewJavaTransfers(t testing.TB) *Java { return newProgram(t, "Transfers.java") }

// StartTransfers starts a transactional producer of Java and one of confluent-kafka, which each write count transfers. A transfer
// is two records with the same value, which starts with "java" or "python". The topics need two partitions. Every third
// transfer stays within the first topic, and every seventh is aborted.
func (j *Java) StartTransfers(t testing.TB, c Target, count int, first, second string) (kill func()) {
	t.Helper()
	var processes []*process
	kill = sync.OnceFunc(func() {
		for _, p := range processes {
			if err := p.kill(); err != nil {
				t.Error(err)
			}
		}
	})
	for name, argv := range map[string][]string{
		"java":   {"java", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", j.classPath, "Transfers"},
		"python": {loadPython(t), "-I", "-c", pythonTransfers},
	} {
		log := filepath.Join(t.TempDir(), "log")
		id := name + "-" + first + "-" + strconv.Itoa(count)
		p, err := startProcess(log, append(argv, strings.Join(c.Brokers(), ","), id, strconv.Itoa(count), first, second)...)
		if err != nil {
			t.Fatal(err)
		}
		processes = append(processes, p)
		t.Cleanup(func() {
			kill()
			if text, err := os.ReadFile(log); err == nil && t.Failed() {
				t.Logf("%s:\n%s", id, text[max(0, len(text)-1500):])
			}
		})
	}
	return kill
}

// NewJavaExactCounter is NewJavaCounter for an application with exactly_once_v2 and four threads, which counts the records of each
// value. Every second it deletes what it has processed from <application>-counts-repartition.
func NewJavaExactCounter(t testing.TB) *Java {
	t.Helper()
	return NewJava(t, ownSource(t, "Count.java", exactCount()...))
}

func exactCount() (oldnew []string) {
	const line = `p.put("state.dir", args[4]);`
	return []string{"groupByKey()", "groupBy((key, value) -> value)", line,
		line + ` p.put("processing.guarantee", "exactly_once_v2"); p.put("num.stream.threads", "4"); p.put("repartition.purge.interval.ms", "1000");` +
			` p.put("producer.linger.ms", "0");`} // by default a transaction is one batch, and the threads' records seldom interleave
}

// NewJavaDyingCounter is NewJavaExactCounter for an application that dies between the offsets and the commit of its first transaction.
func NewJavaDyingCounter(t testing.TB) *Java {
	t.Helper()
	const dying = `new KafkaStreams(builder.build(), p, new org.apache.kafka.streams.processor.internals.DefaultKafkaClientSupplier() {
		public org.apache.kafka.clients.producer.Producer<byte[], byte[]> getProducer(Map<String, Object> config) {
			return new org.apache.kafka.clients.producer.KafkaProducer<>(config, Serdes.ByteArray().serializer(), Serdes.ByteArray().serializer()) {
				public void commitTransaction() { Runtime.getRuntime().halt(137); }
			};
		}
	})`
	return NewJava(t, ownSource(t, "Count.java", append(exactCount(), "new KafkaStreams(builder.build(), p)", dying)...))
}

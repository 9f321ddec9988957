package kafkatest

import (
	"os"
	"testing"
)

const icebergJars = "iceberg-1.12.0"

// StartIcebergConnect is StartConnect with Apache Iceberg's sink as the only plugin.
func StartIcebergConnect(t testing.TB, c Target) *Connect {
	t.Helper()
	return startDistributed(t, c, []string{icebergJars}, "value.converter.schemas.enable=false")
}

// IcebergClassPath returns the jars of Iceberg's sink and of Kafka.
func IcebergClassPath(t testing.TB) string {
	t.Helper()
	jars, err := loadJars(icebergJars)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	in, err := loadInstall(Kafka4)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	return jars + string(os.PathListSeparator) + in.classPath()
}

// NewIcebergReader compiles the program that IcebergIDs runs.
func NewIcebergReader(t testing.TB) *Java {
	t.Helper()
	return newJob(t, icebergJars, ownSource(t, "IcebergRead.java"))
}

// IcebergIDs counts the rows with each id in the table in a directory. The receiver comes from NewIcebergReader.
func (j *Java) IcebergIDs(t testing.TB, dir string) map[string]int {
	t.Helper()
	counts := make(map[string]int)
	for _, id := range j.Run(t, "", "IcebergRead", dir) {
		counts[id]++
	}
	return counts
}

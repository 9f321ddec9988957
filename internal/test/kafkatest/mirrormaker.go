package kafkatest

import (
	"os"
	"slices"
)

// MirrorMakerCommand returns the command that connect-mirror-maker.sh of Kafka4 runs, with the script's heap and JVM
// flags. The caller appends the properties file. Warnings and errors are logged to standard output. The jars are
// fetched on first use.
func MirrorMakerCommand() ([]string, error) {
	in, err := loadInstall(Kafka4)
	if err != nil {
		return nil, err
	}
	beside, err := loadJars(besideKafka)
	if err != nil {
		return nil, err
	}
	return slices.Concat([]string{in.java, "-Xms256M", "-Xmx2G"}, productionFlags(), in.archiveFlags(), []string{
		"-XX:-UsePerfData", "-Djava.awt.headless=true", "-Djava.net.preferIPv4Stack=true", "-Dlog4j2.level=WARN",
		"-cp", in.classPath() + string(os.PathListSeparator) + beside, "org.apache.kafka.connect.mirror.MirrorMaker",
	}), nil
}

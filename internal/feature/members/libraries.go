package members

import (
	"regexp"
	"slices"
	"strings"
)

// library is a client library as docs/applications.md shows it. A test compares the two.
type library struct {
	name string
	// clientID matches its default client id.
	clientID *regexp.Regexp
	delivers bool   // it hands markers to the application
	fixedIn  string // the first version that does not
	twin     string // a library that has the same client ids, and skips markers
}

// libraries is searched in order.
var libraries = []library{
	{name: "kafka-python before 2.0.6", clientID: regexp.MustCompile(`^kafka-python-([01]\.\d+\.\d+|2\.0\.[0-5])\b`), delivers: true, fixedIn: "kafka-python 2.0.6"},
	// The fork's 2.0.3 is covered above. A broker does not show a member's software name, so only the client id can tell.
	{name: "kafka-python-ng", clientID: regexp.MustCompile(`^kafka-python-2\.(1\.0|2\.[0-3])\b`), delivers: true, fixedIn: "kafka-python 2.2.4", twin: "kafka-python"},
	{name: "segmentio/kafka-go", clientID: regexp.MustCompile(`\(github\.com/segmentio/kafka-go\)$`), delivers: true},
	{name: "kafka-python", clientID: regexp.MustCompile(`^kafka-python-\d`)},
	{name: "Java", clientID: regexp.MustCompile(`^consumer-.*\d$`)},
	{name: "librdkafka", clientID: regexp.MustCompile(`^rdkafka$`)},
	{name: "franz-go", clientID: regexp.MustCompile(`^kgo$`)},
	{name: "IBM/sarama", clientID: regexp.MustCompile(`^sarama$`)},
	{name: "KafkaJS", clientID: regexp.MustCompile(`^kafkajs$`)},
}

// libraryOf returns the name of the library whose default client id this is, or "".
func libraryOf(clientID string) string {
	if i := slices.IndexFunc(libraries, func(l library) bool { return l.clientID.MatchString(clientID) }); i >= 0 {
		return libraries[i].name
	}
	return ""
}

// Delivering names the libraries that are known to deliver markers as records.
func Delivering() string {
	var names []string
	for _, l := range libraries {
		if l.delivers {
			names = append(names, l.name)
		}
	}
	return strings.Join(names, " or ")
}

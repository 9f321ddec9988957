package kafkatest

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// NewJavaConverters compiles the program that ReadConnectJSON and ConnectJSONToAvro run.
func NewJavaConverters(t testing.TB) *Java {
	t.Helper()
	javac := requireJavac(t)
	in, err := loadInstall(Kafka4)
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	avro, err := loadJars("serializers")
	if err != nil {
		failUnlessUnfetched(t, err)
	}
	return compile(t, javac, 192, []string{in.classPath(), avro}, ownSource(t, "Converters.java"))
}

// ReadConnectJSON reads keys and values with Kafka Connect's JsonConverter, and fails the test if that rejects one. It returns
// copies that have what was read as plain JSON, with decimals as text and bytes in Base64.
func (j *Java) ReadConnectJSON(t testing.TB, records []*kgo.Record) []*kgo.Record {
	t.Helper()
	return withParts(t, records, j.Run(t, partLines(records), "Converters", "read"))
}

// ConnectJSONToAvro returns copies of JsonConverter's records that Apache Avro has encoded, in Confluent's framing. It registers
// their schemas, which are shaped like those of Confluent's AvroConverter, as TOPIC-key and TOPIC-value.
func (j *Java) ConnectJSONToAvro(t testing.TB, registry RegistryClient, records []*kgo.Record) []*kgo.Record {
	t.Helper()
	var framed []string
	for _, line := range j.Run(t, partLines(records), "Converters", "avro") {
		var encoded struct {
			Subject, Schema string
			Data            []byte
		}
		if err := json.Unmarshal([]byte(line), &encoded); err != nil {
			t.Fatalf("the program printed %q: %v", line, err)
		}
		id := registry.Register(encoded.Subject, RegistrySchema{Schema: encoded.Schema})
		framed = append(framed, string(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)))+string(encoded.Data))
	}
	return withParts(t, records, framed)
}

// eachPart visits the keys and values that are not null.
func eachPart(records []*kgo.Record, visit func(topic, part string, data *[]byte)) {
	for _, r := range records {
		if r.Key != nil {
			visit(r.Topic, "key", &r.Key)
		}
		if r.Value != nil {
			visit(r.Topic, "value", &r.Value)
		}
	}
}

// partLines is the input of a program that converts keys and values.
func partLines(records []*kgo.Record) string {
	var lines strings.Builder
	eachPart(records, func(topic, part string, data *[]byte) {
		fmt.Fprintln(&lines, topic, part, base64.StdEncoding.EncodeToString(*data))
	})
	return lines.String()
}

// withParts returns copies of the records with the results for partLines as their keys and values.
func withParts(t testing.TB, records []*kgo.Record, results []string) []*kgo.Record {
	t.Helper()
	var copies []*kgo.Record
	for _, r := range records {
		copies = append(copies, &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
	}
	eachPart(copies, func(topic, part string, data *[]byte) {
		if len(results) == 0 {
			t.Fatalf("the program printed nothing for a %s of %s", part, topic)
		}
		*data, results = []byte(results[0]), results[1:]
	})
	return copies
}

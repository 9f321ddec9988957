package kafkatest

import (
	"encoding/base64"
	"strings"
	"testing"
)

// Operations of Convert. The text of a record is Avro's JSON encoding, or Protobuf's text format.
const (
	AvroWrite       = "avro-write"
	AvroWriteBlocks = "avro-write-blocks" // arrays and maps state their size in bytes
	AvroRead        = "avro-read"         // converts and checks logical types
	ProtobufWrite   = "protobuf-write"
	ProtobufRead    = "protobuf-read"
)

// NewJavaSerializers compiles the program that Convert runs, which uses Apache's Avro and Google's Protobuf library.
func NewJavaSerializers(t testing.TB) *Java {
	t.Helper()
	return newJob(t, "serializers", ownSource(t, "Serializers.java"))
}

// Convert turns records from text to binary or back, and fails the test if the library rejects one. A Protobuf schema is a
// FileDescriptorSet with imports first; records have the first message type of its last file. The receiver comes from
// NewJavaSerializers.
func (j *Java) Convert(t testing.TB, operation string, schema []byte, records ...[]byte) [][]byte {
	t.Helper()
	var stdin strings.Builder
	for _, r := range records {
		stdin.WriteString(base64.StdEncoding.EncodeToString(r) + "\n")
	}
	var out [][]byte
	for _, line := range j.Run(t, stdin.String(), "Serializers", operation, base64.StdEncoding.EncodeToString(schema)) {
		r, err := base64.StdEncoding.DecodeString(line)
		if err != nil {
			t.Fatalf("the program printed %q: %v", line, err)
		}
		out = append(out, r)
	}
	if len(out) != len(records) {
		t.Fatalf("%s returned %d records for %d", operation, len(out), len(records))
	}
	return out
}

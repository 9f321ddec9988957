package format

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"lockstep/internal/test/kafkatest"
)

// hidingRules each hide every secret of the test records.
var hidingRules = []string{"value hash", "value last 2", "value remove", "value.id allow", "value.id allow, value.cards[*].no last 4",
	"value email", "value name", "value phone", "value date", "value noise"}

func TestAvro_AgreesWithApachesLibrary(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	java, f := kafkatest.NewJavaSerializers(t), avroOf(userAvro)
	var records [][]byte
	for _, operation := range []string{kafkatest.AvroWrite, kafkatest.AvroWriteBlocks} {
		data := framed(1, java.Convert(t, operation, []byte(userAvro), []byte(userAvroJSON))[0])
		if diff := cmp.Diff(userDecoded(), decoded(t, f, data)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", operation, diff)
		}
		for _, rule := range hidingRules {
			records = append(records, masked(t, f, data, strings.Split(rule, ", ")...)[FrameBytes:])
		}
	}
	control := masked(t, f, avroUser(), "value.born constant 2000-02-29", "value.salary constant -1.28", "value.nick remove")
	realistic := masked(t, f, avroUser(), "value.born date", "value.seen date", "value.salary noise", "value.debt noise", "value.score noise")
	texts := java.Convert(t, kafkatest.AvroRead, []byte(userAvro), append(records, control[FrameBytes:], realistic[FrameBytes:])...)
	ours := decoded(t, f, realistic)
	for _, want := range []string{fmt.Sprintf(`"salary": %.2f`, ours["salary"]), fmt.Sprintf(`"debt": %.1f`, ours["debt"]),
		`"born": "` + ours["born"].(time.Time).Format(time.DateOnly), `"seen": "` + ours["seen"].(time.Time).UTC().Format(time.DateOnly) + "T22:13:20.000001Z"} {
		if got := string(texts[len(records)+1]); !strings.Contains(got, want) {
			t.Errorf("Java read %s, want %s in it", got, want)
		}
	}
	wantHidden(t, texts[:len(records)])
	for _, want := range []string{`"id": 9007199254740993`, `"email": "s3cr3t@example.com"`, `"nick": null`, `"salary": -1.28`, `"born": "2000-02-29"`} {
		if got := string(texts[len(records)]); !strings.Contains(got, want) {
			t.Errorf("Java read %s, want %s in it", got, want)
		}
	}
}

func TestProtobuf_AgreesWithGooglesLibrary(t *testing.T) {
	kafkatest.Long(t)
	t.Parallel()
	java := kafkatest.NewJavaSerializers(t)
	for schema, text := range map[string]string{userProto: userProtoFields, legacyProto: legacyProtoFields} {
		d, f := library(schema), protobufOf(schema)
		set := descriptorSet(d.ParentFile())
		data := firstMessage(java.Convert(t, kafkatest.ProtobufWrite, set, []byte(text))[0])
		if diff := cmp.Diff(decoded(t, f, protoRecord(d, text)), decoded(t, f, data)); diff != "" {
			t.Errorf("Java's record differs from Go's:\n%s", diff)
		}
		var records [][]byte
		for _, rule := range append([]string{"value.missing remove"}, hidingRules...) {
			records = append(records, masked(t, f, data, strings.Split(rule, ", ")...)[FrameBytes+1:])
		}
		texts := java.Convert(t, kafkatest.ProtobufRead, set, records...)
		wantHidden(t, texts[1:])
		if !proto.Equal(fromText(d, string(texts[0])), fromText(d, text)) {
			t.Errorf("Java read an untouched record as %s", texts[0])
		}
		for i, read := range texts {
			if want := parsed(t, d, firstMessage(records[i])); !proto.Equal(fromText(d, string(read)), want) {
				t.Errorf("Java read %s, Go read %v", read, want)
			}
		}
	}
}

func wantHidden(t *testing.T, texts [][]byte) {
	t.Helper()
	for i, text := range texts {
		if bytes.Contains(text, []byte(secret)) {
			t.Errorf("after %s Java read %s", hidingRules[i%len(hidingRules)], text)
		}
	}
}

// descriptorSet holds a file after its imports, which must have none of their own.
func descriptorSet(file protoreflect.FileDescriptor) []byte {
	var set descriptorpb.FileDescriptorSet
	for i := range file.Imports().Len() {
		set.File = append(set.File, protodesc.ToFileDescriptorProto(file.Imports().Get(i)))
	}
	set.File = append(set.File, protodesc.ToFileDescriptorProto(file))
	return must(proto.Marshal(&set))
}

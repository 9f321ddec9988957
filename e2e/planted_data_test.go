package e2e

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/encoding/protowire"

	"lockstep/internal/test/kafkatest"
)

// Every piece of personal data starts with private, and every text that is meant to arrive with public.
const private, public = "pr1vat3", "publ1c"

const (
	plantedAvro = `{"type": "record", "name": "Order", "fields": [{"name": "n", "type": "int"}, {"name": "user", "type": "long"},
		{"name": "email", "type": "string"}, {"name": "note", "type": "string"}, {"name": "address", "type": ["null", "shop.Address"]}%s]}`
	plantedAvroAddress = `{"type": "record", "name": "shop.Address", "fields": [{"name": "street", "type": "string"}]}`
	plantedAvroAdded   = `, {"name": "phones", "type": {"type": "map", "values": "string"}}`
	plantedProtobuf    = `syntax = "proto3"; import "google/protobuf/any.proto"; message Other {}
		message Click { int32 n = 1; int64 user = 2; string email = 3; string note = 4; google.protobuf.Any context = 5; }`
)

// person is what the records of all three formats have in common.
type person struct {
	N     int    `json:"n" avro:"n"`
	User  int64  `json:"user" avro:"user"`
	Email string `json:"email" avro:"email"`
	Note  string `json:"note" avro:"note"`
}

func personNumber(n int) person {
	return person{N: n, User: 77_000_000_000 + int64(n), Email: fmt.Sprintf("%s-email-%d@example.com", private, n)}
}

func plantedRecord(key, value []byte) *kgo.Record {
	return &kgo.Record{Key: key, Value: value, Headers: []kgo.RecordHeader{
		{Key: "user", Value: []byte(private + "-header")}, {Key: "user", Value: []byte(private + "-header-again")}}}
}

// plantedJSON is a user, who is German if n is even.
func plantedJSON(n int) *kgo.Record {
	p := personNumber(n)
	return plantedRecord([]byte(p.Email), fmt.Appendf(nil, `{"n": %[2]d, "user": %[3]d, "country": %[4]q, "note": "%[5]s-json",
		"email": "%[1]s-repeated", "\u0065mail": "%[1]s-escaped", "email": %[6]q, "cards": [{"no": "%[1]s-card"}]}`,
		private, n, p.User, []string{"DE", "FR"}[n%2], public, p.Email))
}

func withSchemaID(id int32, body ...byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), body...)
}

func appendAvroStrings(b []byte, texts ...string) []byte {
	for _, s := range texts {
		b = append(binary.AppendVarint(b, int64(len(s))), s...)
	}
	return b
}

// plantedSchemas are the ids of the scenario's schemas.
type plantedSchemas struct{ key, order, newerOrder, click int32 }

func registerPlanted(r *kafkatest.Registry) plantedSchemas {
	r.Register("address", kafkatest.RegistrySchema{Schema: plantedAvroAddress})
	address := []kafkatest.RegistryReference{{Name: "shop.Address", Subject: "address", Version: 1}}
	return plantedSchemas{
		key:        r.Register("orders-key", kafkatest.RegistrySchema{Schema: `"string"`}),
		order:      r.Register("orders-value", kafkatest.RegistrySchema{Schema: fmt.Sprintf(plantedAvro, ""), References: address}),
		newerOrder: r.Register("orders-value", kafkatest.RegistrySchema{Schema: fmt.Sprintf(plantedAvro, plantedAvroAdded), References: address}),
		click:      r.Register("clicks-value", kafkatest.RegistrySchema{Type: "PROTOBUF", Schema: plantedProtobuf}),
	}
}

// avro is an order. If n is odd, it has a field that no rule knows of.
func (s plantedSchemas) avro(n int) *kgo.Record {
	p, id := personNumber(n), s.order
	body := appendAvroStrings(binary.AppendVarint(binary.AppendVarint(nil, int64(n)), p.User), p.Email, public+"-avro")
	body = appendAvroStrings(binary.AppendVarint(body, 1), private+"-street")
	if n%2 == 1 {
		id, body = s.newerOrder, append(appendAvroStrings(binary.AppendVarint(body, 1), private+"-map-key", private+"-added"), 0)
	}
	return plantedRecord(appendAvroStrings(withSchemaID(s.key), p.Email), withSchemaID(id, body...))
}

// clickIndexes name the second message of a schema.
const clickIndexes = "\x02\x02"

func (s plantedSchemas) protobuf(n int) *kgo.Record {
	text := func(b []byte, number protowire.Number, s string) []byte {
		return protowire.AppendString(protowire.AppendTag(b, number, protowire.BytesType), s)
	}
	p, b := personNumber(n), withSchemaID(s.click, []byte(clickIndexes)...)
	b = protowire.AppendVarint(protowire.AppendTag(b, 1, protowire.VarintType), uint64(n))
	b = protowire.AppendVarint(protowire.AppendTag(b, 2, protowire.VarintType), uint64(p.User))
	b = text(text(text(b, 3, private+"-overwritten"), 3, p.Email), 4, public+"-protobuf")
	b = text(text(b, 5, string(text(nil, 2, private+"-any"))), 99, private+"-unknown")
	return plantedRecord([]byte(p.Email), b)
}

func personInJSON(value []byte) (p person, err error) {
	err = json.Unmarshal(value, &p)
	return p, err
}

func (s plantedSchemas) personInAvro(value []byte) (p person, err error) {
	added := ""
	if bytes.HasPrefix(value, withSchemaID(s.newerOrder)) {
		added = plantedAvroAdded
	}
	schema := avro.MustParse(strings.Replace(fmt.Sprintf(plantedAvro, added), `"shop.Address"`, plantedAvroAddress, 1))
	rest, err := schema.Decode(value[5:], &p, avro.SkipUnknown())
	if len(rest) > 0 {
		err = fmt.Errorf("%d bytes follow the record", len(rest))
	}
	return p, err
}

func (s plantedSchemas) personInProtobuf(value []byte) (p person, err error) {
	b := bytes.TrimPrefix(value, withSchemaID(s.click, []byte(clickIndexes)...))
	for len(b) > 0 {
		number, _, size := protowire.ConsumeField(b)
		if size < 0 {
			return p, protowire.ParseError(size)
		}
		integer, _ := protowire.ConsumeVarint(b[1:])
		text, _ := protowire.ConsumeString(b[1:])
		switch b = b[size:]; number {
		case 1:
			p.N = int(integer)
		case 2:
			p.User = int64(integer)
		case 3:
			p.Email = text
		case 4:
			p.Note = text
		}
	}
	return p, nil
}

// contentsBelow returns the contents of all files in and below directories. A Kafka log is followed by its batches, decompressed.
func contentsBelow(t *testing.T, dirs ...string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() && !strings.HasSuffix(file, "index") { // an index is megabytes of numbers
				files[file], err = os.ReadFile(file)
			}
			if err == nil && filepath.Ext(file) == ".log" && filepath.Base(file)[0] == '0' {
				files[file], err = withDecompressed(files[file])
			}
			if os.IsNotExist(err) { // the broker's cleaner renames files
				return nil
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

func withDecompressed(log []byte) ([]byte, error) {
	const headerBytes, codecBits = 61, 7
	headers, batches := kafkatest.ParseBatches(log)
	out := bytes.Clone(log)
	for i, h := range headers {
		records, err := kgo.DefaultDecompressor().Decompress(batches[i][headerBytes:], kgo.CompressionCodecType(h.Attrs&codecBits))
		if err != nil {
			return nil, err
		}
		out = append(out, records...)
	}
	return out, nil
}

// placeOf returns a place that holds a text, be it in hexadecimal, in Base64 or as Go prints bytes; or "".
func placeOf(text string, places map[string][]byte) string {
	forms := []string{text, hex.EncodeToString([]byte(text)), strings.Trim(fmt.Sprint([]byte(text)), "[]")}
	for shift := range 3 {
		encoded := base64.RawStdEncoding.EncodeToString(append(make([]byte, shift), text...))
		forms = append(forms, encoded[2*shift:len(encoded)-1]) // the ends depend on the neighbouring bytes
	}
	for place, content := range places {
		for _, form := range forms {
			if i := bytes.Index(content, []byte(form)); i >= 0 {
				return fmt.Sprintf("%s: %q", place, content[max(0, i-80):min(len(content), i+80)])
			}
		}
	}
	return ""
}

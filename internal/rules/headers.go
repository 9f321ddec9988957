package rules

import (
	"cmp"
	"slices"

	"lockstep/internal/base/xslices"
	"lockstep/internal/rules/format"
	"lockstep/internal/rules/mask"
	"lockstep/replicator/batch"
)

// The headers in which Confluent's serializers can name a schema.
const (
	keySchemaHeader   = "__key_schema_id"
	valueSchemaHeader = "__value_schema_id"
)

func lastHeader(headers []batch.RecordHeader, name string) []byte {
	for i := len(headers) - 1; i >= 0; i-- {
		if string(headers[i].Key) == name {
			return headers[i].Value
		}
	}
	return nil
}

// schemaHeaders are those that a deserializer needs, with the part that each describes.
var schemaHeaders = func() map[string]string {
	all := map[string]string{keySchemaHeader: mask.RootKey, valueSchemaHeader: mask.RootValue}
	for _, root := range []string{mask.RootKey, mask.RootValue} {
		for _, name := range []string{"globalId", "contentId", "contentHash", "groupId", "artifactId", "version", "msgType", "encoding", "schema", "schemaType"} {
			all["apicurio."+root+"."+name] = root
		}
	}
	return all
}()

// keySchemaHeaders returns the headers that a tombstone needs.
func keySchemaHeaders(headers []batch.RecordHeader) []batch.RecordHeader {
	return xslices.Filter(headers, func(h batch.RecordHeader) bool { return schemaHeaders[string(h.Key)] == mask.RootKey })
}

// apicurioID returns the part whose schema an Apicurio header names, or "".
func apicurioID(h batch.RecordHeader) string {
	switch string(h.Key) {
	case "apicurio.value.globalId", "apicurio.value.contentId":
		return mask.RootValue
	case "apicurio.key.globalId", "apicurio.key.contentId":
		return mask.RootKey
	}
	return ""
}

// checkFraming rejects Avro and Protobuf whose schema is named in an Apicurio header. Such data has no framing, but may start with
// bytes that look like it, and would then be masked under the wrong schema.
func (t *Topic) checkFraming(r *batch.Record) error {
	for _, h := range r.Headers {
		root, name := apicurioID(h), t.rule.Format
		if root == mask.RootKey {
			name = cmp.Or(t.rule.KeyFormat, name)
		} else if root == "" || r.Value == nil {
			continue
		}
		if name == "avro" || name == "protobuf" {
			return t.in(root, mask.Unreadablef("its schema id is in a header of Apicurio's, which is not supported"))
		}
	}
	return nil
}

// repeatsKey reports whether a header is one in which Debezium writes a row's other key when the key changes. Connect's header
// converter encodes it without its types, so the key's masks cannot be applied to it.
func repeatsKey(h batch.RecordHeader) bool {
	return string(h.Key) == "__debezium.oldkey" || string(h.Key) == "__debezium.newkey"
}

// headerNode returns the node that masks a header, or nil, and whether the header is left out.
func (t *Topic) headerNode(h batch.RecordHeader, keyMasked bool, m *mask.Masker) (_ *mask.Node, omit bool) {
	n := m.Container(t.rule.headers, mask.Object).FieldBytes(h.Key)
	switch {
	case !m.Touches(n):
		return nil, keyMasked && repeatsKey(h)
	case schemaHeaders[string(h.Key)] != "" && !t.rule.headers.MasksByName(string(h.Key)):
		return nil, false
	}
	if n.Mask() == nil { // the rule allows some shapes; no path leads into a header, so there is no error
		c, _ := format.MaskContent(h.Value, format.ShapeOfData(h.Value), n, m)
		if n = c.Node; n == nil {
			return nil, keyMasked && repeatsKey(h)
		}
	}
	return n, n.Removes()
}

// maskHeaders masks each header as text, repeated ones too.
func (t *Topic) maskHeaders(headers []batch.RecordHeader, keyMasked bool, m *mask.Masker, into *headerBuffer) []batch.RecordHeader {
	if len(headers) == 0 || !m.Touches(t.rule.headers) && (!keyMasked || !slices.ContainsFunc(headers, repeatsKey)) {
		return headers
	}
	out, values := into.headers[:0], into.values[:0]
	if values == nil {
		values = []byte{} // an empty value is not null
	}
	for _, h := range headers {
		n, omit := t.headerNode(h, keyMasked, m)
		if omit {
			continue
		}
		if n != nil && h.Value != nil {
			from := len(values)
			values = m.AppendBytes(values, n, h.Value)
			h.Value = slices.Clip(values[from:])
		}
		out = append(out, h)
	}
	*into = headerBuffer{out, values}
	return out
}

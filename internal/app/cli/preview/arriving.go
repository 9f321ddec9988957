package preview

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"lockstep/config"
	"lockstep/internal/base/phrase"
	"lockstep/internal/rules"
	"lockstep/internal/rules/format"
)

// arriving returns a masked record in the form that is shown.
func arriving(rule config.Rule, partition int32, offset int64, trace rules.Trace) (r arrivingRecord, err error) {
	r = arrivingRecord{Partition: partition, SourceOffset: offset, Timestamp: trace.Record.Timestamp, Tombstone: trace.Record.Value == nil}
	encode := func(decoded any) json.RawMessage {
		var b bytes.Buffer
		enc := json.NewEncoder(&b)
		enc.SetEscapeHTML(false)
		if failed := enc.Encode(encodable(decoded)); failed != nil {
			err = fmt.Errorf("partition %d, offset %d: the masked record cannot be shown as JSON", partition, offset)
			return json.RawMessage("null")
		}
		return bytes.TrimSpace(b.Bytes())
	}
	part := func(isJSON bool, data []byte, decoded any) json.RawMessage {
		if exact := exactJSON(data); isJSON && exact != nil {
			return exact
		}
		return encode(decoded)
	}
	key := trace.Record.Key
	r.Key = part(rule.KeyFormat == "json" || cmp.Or(rule.KeyFormat, rule.Format) == "json" && format.LooksLikeJSON(key), key, trace.Key)
	r.Value = part(rule.Format == "json", trace.Record.Value, trace.Value)
	for _, h := range trace.Record.Headers {
		shown := header{Name: string(h.Key), Value: encode(nil)}
		if h.Value != nil {
			shown.Value = encode(format.DecodeText(h.Value))
		}
		r.Headers = append(r.Headers, shown)
	}
	return r, err
}

// encodable replaces with text what JSON cannot hold in a value from format.Format. Bytes are escaped instead of in base64, so
// that text inside them can be seen.
func encodable(decoded any) any {
	switch v := decoded.(type) {
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return fmt.Sprint(v)
		}
	case time.Time:
		return v.UTC().Format(time.RFC3339Nano)
	case []byte:
		quoted := strconv.Quote(string(v))
		return quoted[1 : len(quoted)-1]
	case []any:
		for i := range v {
			v[i] = encodable(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = encodable(v[name])
		}
	}
	return decoded
}

// exactJSON returns the JSON in data, or nil. Unlike a decoded value it keeps large numbers, the order of fields and repeated ones.
func exactJSON(data []byte) json.RawMessage {
	if _, framed := format.SchemaID(data); framed {
		data = data[format.FrameBytes:]
	}
	var exact bytes.Buffer
	if !utf8.Valid(data) || json.Compact(&exact, bytes.TrimPrefix(data, []byte("\ufeff"))) != nil {
		return nil
	}
	return exact.Bytes()
}

// maxShownSchema is the size up to which the table shows the schema of Connect's envelope.
const maxShownSchema = 300

// abbreviated replaces a long schema in Connect's envelope with a remark.
func abbreviated(content []byte) []byte {
	var members map[string]json.RawMessage
	var schema struct{ Type string }
	if json.Unmarshal(content, &members) != nil || len(members) != 2 || members["payload"] == nil ||
		len(members["schema"]) <= maxShownSchema || json.Unmarshal(members["schema"], &schema) != nil || schema.Type != "struct" {
		return content
	}
	remark := "<" + phrase.GroupedCount(len(members["schema"]), "byte") + " not shown; -o json has them>"
	return bytes.Replace(content, members["schema"], []byte(remark), 1)
}

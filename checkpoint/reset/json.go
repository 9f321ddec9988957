package reset

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"lockstep/checkpoint"
	"lockstep/internal/base/input"
	"lockstep/internal/base/xslices"
)

// jsonSchema is the version of the format below.
const jsonSchema = 1

// jsonFile is the file that Export writes. It omits leader epochs: they mean nothing on another cluster, and a committed
// offset without one is valid everywhere.
type jsonFile struct {
	Schema int `json:"schema"`
	Origin
	Positions []jsonPosition `json:"positions"`
}

type jsonPosition struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  string `json:"metadata,omitempty"`
}

// Origin is the cluster from which a file's offsets were read. Snapshot files have the same fields. It is zero for older exports.
type Origin struct {
	Cluster   string `json:"cluster,omitempty"` // its name in the configuration
	ClusterID string `json:"cluster_id,omitempty"`
}

// String names the cluster in messages.
func (o Origin) String() string { return fmt.Sprintf("cluster %q (id %q)", o.Cluster, o.ClusterID) }

// WriteJSON is Export without an origin.
func WriteJSON(w io.Writer, ps []Position) error { return Export(w, Origin{}, ps) }

// Export writes committed offsets as JSON, with their metadata and their cluster.
func Export(w io.Writer, origin Origin, ps []Position) error {
	f := jsonFile{Schema: jsonSchema, Origin: origin, Positions: make([]jsonPosition, len(ps))}
	for i, p := range ps {
		f.Positions[i] = jsonPosition{p.Group, p.Topic, p.Partition, p.Offset, xslices.ValueOr(p.Metadata, "")}
	}
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	return enc.Encode(f)
}

var errOtherJSON = fmt.Errorf(`it is JSON of another kind: want {"schema": %d, "positions": […]}, as lockstep offsets export -o json writes it`, jsonSchema)

// jsonReader reads an export one offset at a time, so that maxOffsets applies before the memory is allocated.
type jsonReader struct {
	*parser
	dec           *json.Decoder
	text          string
	line, counted int // the line of text[counted]
}

// parseJSON reads an export that starts in line first of the file.
func (p *parser) parseJSON(text string, first int) error {
	text = plainBlanksInJSON(text)
	r := &jsonReader{parser: p, dec: json.NewDecoder(strings.NewReader(text)), text: text, line: first}
	r.dec.DisallowUnknownFields()
	err := r.readDocument()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return lineErrorf(first-1+input.LineAt(text, len(strings.TrimSpace(text))), "the JSON ends early: the file is cut off")
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		errors.As(json.Unmarshal([]byte(text), &struct{}{}), &syntax) // a decoder that reads tokens miscounts the offset
		return lineErrorf(first-1+input.LineAt(text, max(0, int(syntax.Offset)-1)), "%w", syntax)
	}
	if err != nil {
		return err
	}
	end := int(r.dec.InputOffset())
	n := r.lineAt(end)
	for line := range strings.Lines(text[end:]) {
		if trimmed := input.Trim(line); !isFiller(trimmed) && !promptOrNotice.MatchString(trimmed) {
			return lineErrorf(n, "something follows the JSON value")
		}
		n++
	}
	return nil
}

// lineAt returns the line number of text[index]. index must not decrease between calls.
func (r *jsonReader) lineAt(index int) int {
	r.line += strings.Count(r.text[r.counted:index], "\n")
	r.counted = index
	return r.line
}

func (r *jsonReader) readDocument() error {
	if _, err := r.dec.Token(); err != nil { // the opening brace
		return err
	}
	schema, hasOffsets := 0, false
	for r.dec.More() {
		key, err := r.dec.Token()
		if err != nil {
			return err
		}
		name, _ := key.(string)
		line := r.lineAt(int(r.dec.InputOffset()))
		want := "text in double quotes"
		switch strings.ToLower(name) {
		case "schema":
			want = fmt.Sprintf("the number %d, without quotes or a decimal point", jsonSchema)
			if err = r.dec.Decode(&schema); err == nil && schema != jsonSchema {
				return lineErrorf(line, "%w", errOtherJSON)
			}
		case "cluster":
			err = r.dec.Decode(&r.file.Origin.Cluster)
		case "cluster_id":
			err = r.dec.Decode(&r.file.Origin.ClusterID)
		case "positions":
			hasOffsets = true
			err = r.readPositions()
		default: // a snapshot has more fields
			err = r.dec.Decode(&ignored{})
		}
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			if wrong.Value == "object" || wrong.Value == "array" {
				return lineErrorf(line, "%w", errOtherJSON)
			}
			return lineErrorf(line, "%q must be %s", name, want)
		}
		if err != nil {
			return err
		}
	}
	if _, err := r.dec.Token(); err != nil {
		return err
	}
	if schema != jsonSchema || !hasOffsets {
		return errOtherJSON
	}
	return nil
}

// ignored accepts and discards any JSON value.
type ignored struct{}

// UnmarshalJSON implements json.Unmarshaler.
func (*ignored) UnmarshalJSON([]byte) error { return nil }

func (r *jsonReader) readPositions() error {
	open, err := r.dec.Token()
	if err != nil {
		return err
	}
	if open != json.Delim('[') {
		return errOtherJSON
	}
	for i := 0; r.dec.More(); i++ {
		start := int(r.dec.InputOffset())
		line := r.lineAt(len(r.text) - len(strings.TrimLeft(r.text[start:], ", \t\n")))
		p, err := r.readPosition()
		if err == nil {
			p.Line = line
			err = r.add(p)
		}
		if err != nil {
			return lineErrorf(line, "positions[%d]: %w", i, err)
		}
	}
	_, err = r.dec.Token()
	return err
}

// readPosition reads one offset. A missing field is an error, not 0: offset 0 would replay the partition.
func (r *jsonReader) readPosition() (Position, error) {
	var p struct {
		Group     *string `json:"group"`
		Topic     string  `json:"topic"`
		Partition *int32  `json:"partition"`
		Offset    *int64  `json:"offset"`
		Metadata  string  `json:"metadata"`
	}
	err := r.dec.Decode(&p)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return Position{}, fmt.Errorf("%s cannot be %s: partition and offset are whole numbers, the rest are strings", cmp.Or(wrong.Field, "it"), wrong.Value)
	}
	if err != nil {
		return Position{}, err
	}
	if p.Group == nil || p.Partition == nil || p.Offset == nil {
		return Position{}, errors.New("want group, topic, partition and offset")
	}
	topic, err := parseTopic(p.Topic)
	if err != nil {
		return Position{}, err
	}
	if *p.Partition < 0 || *p.Offset < 0 {
		return Position{}, fmt.Errorf("partition %d, offset %d: want numbers of 0 or more", *p.Partition, *p.Offset)
	}
	return Position{Group: *p.Group, Key: checkpoint.Key{Topic: topic, Partition: *p.Partition}, Offset: *p.Offset, Metadata: new(p.Metadata)}, nil
}

// plainBlanksInJSON replaces the blanks that JSON does not allow by spaces, except in strings.
func plainBlanksInJSON(text string) string {
	inString, escaped := false, false
	return strings.Map(func(r rune) rune {
		switch {
		case escaped:
			escaped = false
		case r == '\\':
			escaped = inString
		case r == '"':
			inString = !inString
		case r > unicode.MaxASCII && !inString && input.IsBlank(r):
			return ' '
		}
		return r
	}, text)
}

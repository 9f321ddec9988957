package statelog

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Decoder returns an entry's record, or nil to remove its key. It decides whether an unreadable record stops the link.
type Decoder[R any] func(Entry) (*R, error)

// Strict returns a decoder for which a damaged or newer record is the error of unmarshal.
func Strict[R any](unmarshal func(key string, value []byte, into any) error) Decoder[R] {
	return func(e Entry) (*R, error) {
		if e.Value == nil {
			return nil, nil
		}
		record := new(R)
		if err := unmarshal(e.Key, e.Value, record); err != nil {
			return nil, err
		}
		return record, nil
	}
}

// Lenient is a decoder that takes a damaged or newer record for a tombstone.
func Lenient[R any](e Entry) (*R, error) {
	record, _ := Strict[R](Version(1).Unmarshal)(e)
	return record, nil
}

// Marshal returns a record as JSON. It panics if the record's type cannot be encoded.
func Marshal(record any) []byte {
	b, err := json.Marshal(record)
	if err != nil {
		panic(fmt.Sprintf("encode %T: %v", record, err))
	}
	return b
}

// Version is the format version of a JSON value, its field "v".
type Version int

// Unmarshal decodes a value of this version. It checks the version first, since another one's fields may have other types.
func (v Version) Unmarshal(key string, value []byte, into any) error {
	if !bytes.HasPrefix(value, fmt.Appendf(nil, `{"v":%d,`, v)) {
		var head struct {
			V int `json:"v"`
		}
		if err := json.Unmarshal(value, &head); err != nil {
			return fmt.Errorf("state record %q: %w", key, err)
		} else if head.V != int(v) {
			return fmt.Errorf("state record %q has version %d, this lockstep knows %d: update it", key, head.V, v)
		}
	}
	if err := json.Unmarshal(value, into); err != nil {
		return fmt.Errorf("state record %q: %w", key, err)
	}
	return nil
}

package snapshot

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"lockstep/internal/base/input"
)

// A file is gzip, so that zcat prints the document. It begins with a member without content, whose header carries the
// summary: a list of snapshots reads a few hundred bytes of each, and knows from them how long the whole file has to be.

// Summary is the header of a snapshot file, which lists show.
type Summary struct {
	Schema    int       `json:"schema"`
	Cluster   string    `json:"cluster"`
	ClusterID string    `json:"cluster_id"`
	TakenAt   time.Time `json:"taken_at"`
	Reason    string    `json:"reason,omitempty"` // truncated to maxText
	Before    string    `json:"before,omitempty"` // the restore that the snapshot preceded; truncated
	Groups    int       `json:"groups"`
	Positions int       `json:"positions"`
	Topics    int       `json:"topics"`
	Missing   []Missing `json:"missing"` // with truncated reasons
	// Bytes and SHA256 are the length and checksum of the rest of the file.
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Good reports whether nothing is missing that the next snapshot might have.
func (s Summary) Good() bool {
	return !slices.ContainsFunc(s.Missing, func(m Missing) bool { return !m.Lasting })
}

// Summary returns the summary of s, without Bytes and SHA256: only summaries from a Store have those.
func (s *Snapshot) Summary() Summary {
	out := Summary{Schema: s.Schema, Cluster: s.Cluster, ClusterID: s.ClusterID, TakenAt: s.TakenAt, Reason: cut(s.Reason),
		Groups: len(s.Groups), Positions: len(s.Positions), Topics: len(s.Topics), Missing: []Missing{}}
	if s.Before != nil {
		out.Before = cut(s.Before.Does)
	}
	for _, m := range s.Missing[:min(len(s.Missing), maxMissing)] {
		m.Why = cut(m.Why)
		out.Missing = append(out.Missing, m)
	}
	return out
}

const (
	maxText    = 200 // characters of a text in a summary
	maxMissing = 12  // two for each part
	// maxHead is more than the longest header: each character of a text takes six bytes at most.
	maxHead = 24 << 10
)

func cut(text string) string {
	if r := []rune(text); len(r) > maxText {
		return string(r[:maxText-1]) + "…"
	}
	return text
}

// field is the id of Lockstep's subfield in a gzip header's extra field.
var field = []byte("LS")

// ErrDamaged is returned for a file that was not written to its end, or changed since.
var ErrDamaged = errors.New("the file is damaged")

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrDamaged, fmt.Errorf(format, args...))
}

// encode returns a snapshot's file content and its summary.
func encode(s *Snapshot) ([]byte, Summary, error) {
	var document, body bytes.Buffer
	enc := json.NewEncoder(&document)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(s); err != nil {
		return nil, Summary{}, err
	}
	if limit := input.MaxSnapshot(); int64(document.Len()) > limit { // it could not be read again
		return nil, Summary{}, &input.TooLargeError{Limit: limit}
	}
	zip := gzip.NewWriter(&body)
	_, err := document.WriteTo(zip)
	if err := errors.Join(err, zip.Close()); err != nil {
		return nil, Summary{}, err
	}
	sum := sha256.Sum256(body.Bytes())
	head := s.Summary()
	head.Bytes, head.SHA256 = int64(body.Len()), hex.EncodeToString(sum[:])
	text, err := json.Marshal(head)
	if err != nil {
		return nil, Summary{}, err
	}
	var out bytes.Buffer
	first := gzip.NewWriter(&out)
	first.Extra = append(binary.LittleEndian.AppendUint16(slices.Clone(field), uint16(len(text))), text...)
	if err := first.Close(); err != nil {
		return nil, Summary{}, err
	}
	out.Write(body.Bytes())
	return out.Bytes(), head, nil
}

// readSummary reads only the file's first gzip member, and returns its summary and its length in bytes.
func readSummary(in *bytes.Reader) (s Summary, head int64, err error) {
	size := in.Size()
	zip, err := gzip.NewReader(in)
	if err != nil {
		return s, 0, damaged("%w", err)
	}
	zip.Multistream(false)
	if n, err := io.Copy(io.Discard, io.LimitReader(zip, 1)); err != nil {
		return s, 0, damaged("it does not begin with a summary (%w)", err)
	} else if n > 0 {
		return s, 0, damaged("it does not begin with a summary")
	}
	text, ok := bytes.CutPrefix(zip.Extra, field)
	if !ok || len(text) < 2 || int(binary.LittleEndian.Uint16(text)) != len(text)-2 {
		return s, 0, damaged("it has no summary")
	}
	if err := json.Unmarshal(text[2:], &s); err != nil {
		return s, 0, damaged("its summary: %w", err)
	}
	return s, size - int64(in.Len()), nil
}

// decode reads a file and checks all of it.
func decode(file []byte) (*Snapshot, Summary, error) {
	in := bytes.NewReader(file)
	head, n, err := readSummary(in)
	if err != nil {
		return nil, head, err
	}
	if head.Schema > Schema {
		return nil, head, fmt.Errorf("it was written by a newer lockstep (schema %d)", head.Schema)
	}
	body := file[n:]
	if int64(len(body)) != head.Bytes {
		return nil, head, damaged("%d of %d bytes are there", len(body), head.Bytes)
	}
	if sum := sha256.Sum256(body); hex.EncodeToString(sum[:]) != head.SHA256 {
		return nil, head, damaged("its checksum does not match")
	}
	document, err := unpack(body, input.MaxSnapshot())
	if err != nil {
		return nil, head, err
	}
	s := new(Snapshot)
	if err := json.Unmarshal(document, s); err != nil {
		return nil, head, damaged("%w", err)
	}
	return s, head, nil
}

// unpack decompresses a document. It measures it first, so that one over the limit takes no memory.
func unpack(body []byte, limit int64) ([]byte, error) {
	zip, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, damaged("%w", err)
	}
	size, err := io.Copy(io.Discard, io.LimitReader(zip, limit+1))
	if err != nil {
		return nil, damaged("%w", err)
	}
	if size > limit {
		return nil, fmt.Errorf("uncompressed, %w", &input.TooLargeError{Limit: limit})
	}
	if err := zip.Reset(bytes.NewReader(body)); err != nil {
		return nil, damaged("%w", err)
	}
	document := make([]byte, size)
	_, err = io.ReadFull(zip, document)
	return document, err
}

package cut

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"lockstep/replicator/batch"
)

// OffsetsTopic holds the committed offsets. Those of a transaction are in a batch with its producer id and epoch.
const OffsetsTopic = "__consumer_offsets"

// Keys and values begin with a version. Higher versions of keys are other types of records, which describe groups and members.
const (
	versionBytes     = 2
	lastKeyVersion   = 1
	lastValueVersion = 4
)

// ReadCommits returns the committed offsets in a batch of [OffsetsTopic] that is no marker.
func ReadCommits(codecs *batch.Codecs, h batch.Header, raw []byte) (commits []Commit, _ error) {
	err := codecs.Visit(raw, func(r batch.Record) error {
		c, ok, err := decodeCommit(r, h.Transactional())
		if err != nil {
			return fmt.Errorf("the record at offset %d: %w", r.Offset, err)
		}
		if ok {
			commits = append(commits, c)
		}
		return nil
	})
	return commits, err
}

// decodeCommit returns false for another type of record. Transactions write only offsets, so there another type is an error.
func decodeCommit(r batch.Record, transactional bool) (_ Commit, ok bool, _ error) {
	if len(r.Key) < versionBytes {
		return Commit{}, false, errors.New("its key has no version")
	}
	if version := binary.BigEndian.Uint16(r.Key); version > lastKeyVersion && transactional {
		return Commit{}, false, unknownVersion("key", version)
	} else if version > lastKeyVersion {
		return Commit{}, false, nil
	}
	var key kmsg.OffsetCommitKey
	if err := key.ReadFrom(r.Key); err != nil {
		return Commit{}, false, fmt.Errorf("its key: %w", err)
	}
	k := Key{key.Group, Partition{key.Topic, key.Partition}}
	if r.Value == nil {
		return Commit{Key: k, Offset: -1}, true, nil
	}
	if len(r.Value) >= versionBytes && binary.BigEndian.Uint16(r.Value) > lastValueVersion {
		return Commit{}, false, unknownVersion("value", binary.BigEndian.Uint16(r.Value))
	}
	var value kmsg.OffsetCommitValue
	if err := value.ReadFrom(r.Value); err != nil {
		return Commit{}, false, fmt.Errorf("its value: %w", err)
	}
	return Commit{Key: k, Offset: value.Offset, Metadata: value.Metadata}, true, nil
}

func unknownVersion(of string, version uint16) error {
	return fmt.Errorf("its %s has version %d, which this release of Lockstep does not know", of, version)
}

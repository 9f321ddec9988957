package kafkatest

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// WithVersion2Markers returns a view of a fake whose commit markers have the epoch after that of their records, as with Kafka's transaction
// version 2. kfake raises a producer's epoch only after it has written the markers.
func WithVersion2Markers(t testing.TB, f *Fake) *Relay {
	t.Helper()
	r := NewRelay(t, f)
	r.raisesMarkers = true
	return r
}

func raiseMarkerEpochs(resp *kmsg.FetchResponse) {
	const atLength, prefix, atCRC, atAttributes, atEpoch, atCommit, control = 8, 12, 17, 21, 51, 69, 0x20
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for rest := p.RecordBatches; len(rest) > 0; {
				b := rest[:prefix+binary.BigEndian.Uint32(rest[atLength:])]
				rest = rest[len(b):]
				if binary.BigEndian.Uint16(b[atAttributes:])&control != 0 && b[atCommit] == 1 {
					binary.BigEndian.PutUint16(b[atEpoch:], binary.BigEndian.Uint16(b[atEpoch:])+1)
					binary.BigEndian.PutUint32(b[atCRC:], crc32.Checksum(b[atAttributes:], crc32.MakeTable(crc32.Castagnoli)))
				}
			}
		}
	}
}

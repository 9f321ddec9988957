package batch

import "encoding/binary"

// Stamp rewrites the header of b, one complete magic 2 batch, in place for the target. It sets base offset 0 and leader epoch
// -1, as a produced batch must have, and the given producer id, epoch and base sequence. It clears the transactional, control
// and delete-horizon bits. The checksum is patched from 36 header bytes without reading the records, so the broker still
// detects corruption of the records, whether it happens before or after Stamp.
//
// A batch may be stamped again. b must have been parsed as magic 2: Stamp does not check the format, and panics if b is
// shorter than a header.
func Stamp(b []byte, pid int64, epoch int16, seq int32) {
	const from, to = atAttrs, atCount
	_ = b[HeaderSize-1]
	var delta [to - from]byte
	copy(delta[:], b[from:to])

	be := binary.BigEndian
	be.PutUint64(b[atBaseOffset:], 0)
	be.PutUint32(b[atLeaderEpoch:], ^uint32(0))
	const cleared = attrTransactional | attrControl | attrDeleteHorizon
	be.PutUint16(b[atAttrs:], be.Uint16(b[atAttrs:])&^uint16(cleared))
	be.PutUint64(b[atPID:], uint64(pid))
	be.PutUint16(b[atEpoch:], uint16(epoch))
	be.PutUint32(b[atBaseSeq:], uint32(seq))

	for i, old := range delta {
		delta[i] = old ^ b[from+i]
	}
	be.PutUint32(b[atCRC:], patchCRC(be.Uint32(b[atCRC:]), delta[:], len(b)-to))
}

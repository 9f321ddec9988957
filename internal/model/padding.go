package model

import (
	"fmt"
	"hash/crc32"
)

// PaddingProgress sums up the lanes whose mirrors are being padded. The zero value means that there is none. Two values differ if any
// of those lanes has advanced in between.
type PaddingProgress struct {
	Text     string // for a progress line
	checksum uint32 // of all lanes' details, in any order
}

// PaddingOf returns the progress of those lanes that pad. They copy no record meanwhile, which can last hours.
func PaddingOf(lanes []LaneStatus) (p PaddingProgress) {
	var first LaneStatus
	count := 0
	for _, l := range lanes {
		if l.Reason != ReasonPadding {
			continue
		}
		if count == 0 || l.Compare(first.Lane) < 0 {
			first = l
		}
		count++
		p.checksum += crc32.ChecksumIEEE([]byte(l.Detail))
	}
	if count > 0 {
		p.Text = fmt.Sprintf("%s/%d: %s", first.Topic, first.Partition, first.Detail)
	}
	if count > 1 {
		p.Text += fmt.Sprintf(" (1 of %d lanes that pad)", count)
	}
	return p
}

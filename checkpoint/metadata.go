package checkpoint

import (
	"strconv"
	"strings"

	"lockstep/offsetsync"
)

// MetadataDropped is part of the Detail of a row whose commit metadata is not committed on the target. The consumer may
// then process records again that it had marked as done.
const MetadataDropped = "commit metadata is dropped: it may count source offsets, which do not map one to one to the target's"

// KeepsMetadata reports whether commit metadata still means the same when source offset src is committed as target offset
// dst. Metadata that counts offsets makes a consumer skip records where the two logs differ.
//
// Kafka Streams stores timestamps, which always stay. The Parallel Consumer marks a known number of offsets, relative to the
// committed one: all of them must be copied one to one. Other metadata may count any offset from the committed one on.
func KeepsMetadata(metadata string, m *offsetsync.Map, src, dst int64) bool {
	return Lane{Map: m}.keepsMetadata(metadata, src, dst)
}

func (l Lane) keepsMetadata(metadata string, src, dst int64) bool {
	if metadata == "" || isStreamsMetadata(metadata) {
		return true
	}
	n, all := l.Map.OneToOne(src, dst)
	if counted, ok := parallelConsumerOffsets(metadata); ok {
		return counted <= n
	}
	if l.Incomplete {
		return false
	}
	if l.TakenOver != nil && dst >= *l.TakenOver { // the group had read all that was copied before the failover
		return true
	}
	return all && (src == dst || !namesOffset(metadata, src+1, src+n))
}

// namesOffset reports whether a text has a decimal number in [from, to]. It may be an absolute offset, which even a
// constant shift makes wrong.
func namesOffset(text string, from, to int64) bool {
	for digits := range strings.FieldsFuncSeq(text, func(r rune) bool { return r < '0' || r > '9' }) {
		if n, err := strconv.ParseInt(digits, 10, 64); err == nil && from <= n && n <= to {
			return true
		}
	}
	return false
}

// carryMetadata decides which metadata goes with the row's translation, and plans another commit if the target has other
// metadata. Valid metadata can become wrong later, when the lane reaches a jump in the offsets after the committed one.
func (pp *partitionPlan) carryMetadata() {
	r := pp.row
	refreshOnly := r.Write && r.State != StatePending // such a row already has the target's metadata
	if r.Source < 0 || r.Translated < 0 || refreshOnly {
		return
	}
	targetCommit := pp.group.target.Offsets[r.dstKey()]
	onTarget := targetCommit.Metadata
	unmoved := pp.baseApplies && r.Source == pp.base.Source && r.Target == pp.base.Next
	// In these cases a consumer committed both offset and metadata on the target. Lockstep's commits have no leader epoch.
	fromBeforeFailback := unmoved && pp.base.Home
	consumerAtTranslation := r.Target == r.Translated && targetCommit.LeaderEpoch >= 0
	foreignCommitKept := r.State == StateSynced && pp.hasForeignCommit() && r.Target != r.Translated
	if fromBeforeFailback || consumerAtTranslation || foreignCommitKept || pp.past.Rewound { // the source's does not fit a rewound offset
		r.Metadata = onTarget
		return
	}
	if r.Metadata == "" && (unmoved || r.Target == r.Translated) { // bases do not store metadata, so LastSource has none
		r.Metadata = onTarget
	}
	if pp.lane.Map == nil {
		return
	}
	if !pp.lane.keepsMetadata(r.Metadata, r.Source, r.Translated) {
		r.Metadata = ""
		r.DropsMetadata = true
		if r.Detail != "" {
			r.Detail += "; "
		}
		r.Detail += MetadataDropped
	}
	if r.State == StateSynced && r.Metadata != onTarget && pp.planner.Rules.Sync {
		r.State, r.Write = StatePending, true
	}
}

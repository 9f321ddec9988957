package replicator

// checkAppendTime logs where the target starts to replace a lane's timestamps. Config sync reports the cause, but misses a value
// that is changed back between two of its passes. For a duplicate, a broker returns the batch's own timestamp as appendTime.
func (ss *senders) checkAppendTime(l *lane, o *outgoing, appendTime int64) {
	if appendTime == o.maxTS {
		return
	}
	restamps := appendTime > 0
	if was := l.restamps.Swap(restamps); restamps && !was {
		ss.log.Warn("the target replaces the timestamps of copied records", "lane", l.id.String(), "source_offset", o.srcFrom,
			"remedy", "keep message.timestamp.type=CreateTime on the mirror; lockstep verify finds the changed records")
	}
}

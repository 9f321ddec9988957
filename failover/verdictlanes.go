package failover

import (
	"fmt"
	"strings"
	"time"

	"lockstep/internal/base/finding"
	"lockstep/internal/model"
)

// checkLanes accounts for every source offset from the log start to the end offset.
func (v *verdict) checkLanes() {
	recent := v.recent()
	for i := range v.Lanes {
		l := &v.Lanes[i]
		if v.Ended(l) {
			continue
		}
		if v.checkState(l, recent(l.Topic) || v.newerThanInventory(l)) {
			v.checkLogStart(l)
			v.checkUnmapped(l)
			v.checkMasked(l)
			v.checkGaps(l)
		}
		if l.Readable < 0 && !l.Extra && !l.deleted() {
			v.add(draft{kind: finding.EndUnknown, noun: "lane", text: "without a known end offset on the source: how much is missing is not known"}, l.name())
		}
	}
}

// newerThanInventory reports whether a running node has just started a lane, and has not stored its partition in the inventory yet.
func (v *verdict) newerThanInventory(l *Lane) bool {
	return v.Running && v.Inventory.Topics != nil && int(l.Partition) >= v.Inventory.Topics[l.Topic].Partitions &&
		(l.Seen.Since.IsZero() || v.At.Sub(l.Seen.Since) < newTopicGrace)
}

func (l *Lane) name() string { return fmt.Sprintf("%s/%d", l.Topic, l.Partition) }

// checkState judges why a lane is not at the source's end offset. It reports whether the lane's offset ranges should be
// checked too, which needs a reliable offset map and an existing source topic. recent says that the partition was created seconds ago.
func (v *verdict) checkState(l *Lane, recent bool) bool {
	unsafe := func(kind finding.Kind, key, text string, remedy model.Advice) {
		v.add(draft{kind: kind, key: key, noun: "lane", text: text, remedy: remedy, needsSource: kind != finding.NoLeader && kind != finding.CursorUnknown}, l.name())
	}
	reason, behind := l.Seen.Reason, l.Missing() != 0
	switch {
	case v.leaderless[l.name()]: // checkTarget names it with the brokers
	case !l.Led:
		unsafe(finding.NoLeader, "", unsealedText, v.unsealedRemedy())
	case l.Err != nil:
		unsafe(finding.CursorUnknown, "", "copied up to an unknown offset: "+l.Err.Error(), model.CmdShowLane.On(l.Lane).In("plan again; if it stays, ", " names the remedy"))
	case l.Extra && reason == model.ReasonSourceDeleted: // the source topic was recreated with fewer partitions; checkTopics names that
	case l.deletedUncopied():
		v.add(draft{kind: finding.SourceDeleted, key: "uncopied", noun: "topic", text: "deleted on the source before copying had started: the mirror lacks its records"}, l.Topic)
	case reason == model.ReasonSourceDeleted:
		v.add(draft{kind: finding.SourceDeleted, noun: "topic", text: "deleted on the source: the target keeps its copy"}, l.Topic)
	case l.Seen.State == model.StateStopped && v.Link.Name != "" && !v.selects(l.Topic): // checkTopics names the exclusion
	case l.Seen.State == model.StateStopped:
		unsafe(finding.LaneStopped, string(reason), "stopped: "+string(reason)+sinceText(l), l.Advice())
		return l.Found && !reason.HidesLag()
	case v.offsets.padding[l.Lane] && v.selects(l.Topic):
		unsafe(finding.Padding, "", "being padded up to the source's start offset: no record is copied yet", v.paddingAdvice(l))
	case !l.Found && (l.Extra || !behind && l.Readable >= 0 && !v.Link.PreservesOffsets() || l.Readable == 0 || v.Link.Name != "" && !v.selects(l.Topic)):
		// The lane never opened, but has nothing to copy or pad, or is not selected.
	case !l.Found && recent:
		v.add(draft{kind: finding.TopicNew.Of("lane"), noun: "lane", text: "created on the source seconds ago and not copied yet"}, l.name())
	case !l.Found:
		unsafe(finding.NeverCopied, "", "never copied", v.copyAdvice())
	case l.Seen.State == model.StatePaused && behind:
		e := draft{kind: finding.Paused.At(model.LevelNote), noun: "lane", text: "paused by an operator" + sinceText(l) + ": later records are missing"}
		if pause, ok := v.PauseOf(l.Topic); ok {
			e.remedy = pause.Advice(v.link)
			if v.options.Planned {
				e.kind.Level = model.LevelUnsafe
				e.text += ", and a planned failover would wait for them with the producers stopped"
			}
		}
		v.add(e, l.name())
		return true
	case l.Seen.State == model.StateRetrying && behind && !causesLag(reason):
		unsafe(finding.LaneBlocked, string(reason), "not copying: "+string(reason)+sinceText(l), l.Advice())
		return true
	default:
		v.checkStalled(l)
		return true
	}
	return false
}

// stalledAfter is how long a lane may be waiting, opening or retrying before the verdict names it. A lane is retrying only after
// ten seconds of errors.
const stalledAfter = 20 * time.Second

// checkStalled names a lane of a running link that has not copied for long. Whether it is behind is not known, since it does not
// fetch. That is only a warning if the source is the cause: a failing source is what a failover is for.
func (v *verdict) checkStalled(l *Lane) {
	s := l.Seen
	stalled := s.State == model.StateWaiting || s.State == model.StateOpening || s.State == model.StateRetrying
	if !stalled || s.Reason == model.ReasonPadding || s.Since.IsZero() || v.At.Sub(s.Since) < stalledAfter || !v.linkRunning() || v.Source != nil && s.AtSource {
		return
	}
	e := draft{kind: finding.LaneStalled, key: string(s.State) + string(s.Reason), noun: "lane", remedy: l.Advice(),
		text: strings.TrimSuffix("still "+string(s.State)+sinceText(l)+": "+string(s.Reason), ": ")}
	if s.AtSource {
		e.key += "source"
		e.text += " on the source"
	}
	sourceFails := s.AtSource || v.Source != nil
	blocked := !causesLag(s.Reason) && s.State == model.StateRetrying // checkState reports lane_blocked if the lane is behind
	if sourceFails || blocked || s.Reason == model.ReasonThrottled {
		e.kind.Level = model.LevelWarning
	}
	v.add(e, l.name())
}

// causesLag reports whether a lane that retries for this reason is merely late. A failing source causes such retries.
func causesLag(r model.Reason) bool {
	return r == model.ReasonNetwork || r == model.ReasonLeaderUnavailable || r == model.ReasonThrottled || r == model.ReasonNone
}

func sinceText(l *Lane) string {
	if l.Seen.Since.IsZero() {
		return ""
	}
	return " since " + timeText(l.Seen.Since)
}

// Remedy returns a remedy with a command in it for a lane that does not copy.
func (l *Lane) Remedy() string { return l.Advice().String() }

// Advice is Remedy as data.
func (l *Lane) Advice() model.Advice {
	advice := model.LaneAdvice(l.Seen.Reason, l.Lane, l.Seen.SkipTo)
	switch {
	case advice.HasCommand():
		return advice
	case advice.String() == model.Automatic:
		advice = nil
	}
	return advice.And(model.CmdShowLane.On(l.Lane).In("", " has the details"))
}

// head describes the records at the start of the source's log that the mirror lacks: source offsets [from, to).
type head struct {
	from, to int64
	deleted  bool // the mirror had them
	chosen   bool // an operator chose to skip them
	asSource bool // the mirror deleted them while it was the source
}

// missingHead compares the log start offsets of source and mirror. It reports false if the mirror reaches back as far as the
// source, or if that is not known.
func (v *verdict) missingHead(l *Lane) (head, bool) {
	if !l.Found || l.State.Map == nil || !l.Seen.StartKnown || l.Seen.Reason.HidesLag() || l.Seen.Reason == model.ReasonSourceDeleted {
		return head{}, false
	}
	h, known := l.State.Head(l.TargetStart, v.Link.StartsEarliest()) // checkUnmapped reports an unknown head
	return head{from: l.Seen.Start, to: h.From, deleted: h.Deleted, chosen: h.Chosen, asSource: h.AsSource}, known && l.Seen.Start < h.From
}

// checkLogStart reports records at the start of the source's log that the mirror lacks, and says why it lacks them.
func (v *verdict) checkLogStart(l *Lane) {
	h, missing := v.missingHead(l)
	if !missing || h.chosen {
		return // checkGaps names the offsets that an adoption skipped
	}
	e := draft{noun: "lane", remedy: model.CmdRebuild.On(l.Lane).In("", " copies the partition again"), needsSource: true}
	switch {
	case h.asSource:
		e.kind = finding.RecordsExpired
		e.key = "as source"
		e.remedy = nil
		e.text = "deleted on the target while it was the source, and still on the source"
	case h.deleted && l.Expires:
		e.kind = finding.RecordsExpired
		e.remedy = nil
		e.text = "deleted from a mirror that has a retention of its own, and still on the source"
	case h.deleted:
		e.kind = finding.RecordsDeleted
		e.text = "deleted from the mirror and still on the source"
	default:
		e.kind = finding.StartedLater
		e.remedy = v.historyRemedy(l)
		e.text = "on the source and never copied: the lane started at a later offset"
	}
	v.add(e, rangeText(l, h.from, h.to))
}

// historyRemedy is nil while the source is down, since the mirror may then be the only copy.
func (v *verdict) historyRemedy(l *Lane) model.Advice {
	if v.Source != nil {
		return nil
	}
	return model.HistoryAdvice(l.Lane)
}

// checkUnmapped names the source offsets of an adopted lane that were not compared with the mirror.
func (v *verdict) checkUnmapped(l *Lane) {
	if !l.Seen.StartKnown || !unmapped(l, l.Seen.Start) {
		return
	}
	to, _ := l.State.Map.Start()
	v.add(draft{kind: finding.AdoptedUnmapped, noun: "lane",
		text: "adopted, with older records that another program copied and lockstep has not compared"}, rangeText(l, l.Seen.Start, to))
}

// checkMasked reports a mirror that still holds records which were filtered or masked by rules of an earlier configuration.
func (v *verdict) checkMasked(l *Lane) {
	m := l.State.Map
	if m == nil || v.Link.Schemas.Rewrites() { // rewritten schema ids are stored as rules too
		return
	}
	start, _ := m.Start()
	if rules, from := m.Rules(); rules != 0 || from > start && m.Translate(from).Offset > l.TargetStart {
		v.add(draft{kind: finding.RecordsChanged, noun: "lane", text: "with records that were filtered, masked or given other schema ids under an earlier configuration",
			remedy: v.forceAdvice("copy the topics again into empty mirrors; or ")}, l.name())
	}
}

// unmapped reports whether a source offset is before the map of an adopted lane whose mirror still holds older records.
func unmapped(l *Lane, src int64) bool {
	m := l.State.Map
	return m != nil && m.Unmapped(m.Translate(src)) && m.Unmapped(m.Invert(l.TargetStart))
}

func rangeText(l *Lane, from, to int64) string {
	if to <= from {
		return fmt.Sprintf("%s at offset %d", l.name(), from)
	}
	return fmt.Sprintf("%s offsets %d to %d", l.name(), from, to-1)
}

// checkGaps names the recorded gaps that either cluster's log still reaches back to.
func (v *verdict) checkGaps(l *Lane) {
	for _, g := range l.State.CurrentGaps() {
		if !gapMatters(l, g) || g.Reason == model.GapMissing && g.To > l.Seen.Start { // checkMismatches names that hole
			continue
		}
		word, _, _ := strings.Cut(g.Reason, ":")
		e := draft{kind: finding.Gap, key: word, noun: "lane", remedy: model.GapAdvice(g)}
		switch word {
		case "skipped", "rebuilt", model.GapAdopted:
			e.kind.Level = model.LevelNote
			e.text = "not copied by an operator's choice (" + word + "): consumers on the target do not get these records"
		case model.GapLeftOut:
			e.kind.Level = model.LevelNote
			e.text = "left out by an earlier failover, to keep transactions whole"
		case "recreated":
			e.kind.Level = model.LevelNote
			e.text = "continued with a recreated source topic by an operator's choice: the mirror also holds the old topic's records"
		case model.NoteMissing:
			e.text = "missing in the adopted copy, and since deleted on the source"
			e.remedy = nil
		case "retention":
			e.text = "deleted on the source before lockstep read them (retention)"
		case string(model.ReasonSourceTruncated):
			e.text = "lost on the source after they were copied (source_truncated): the mirror still holds these records"
			if g.Restored {
				e.key = "restored"
				e.text = model.GapRestoredText + " (source_truncated): the mirror still holds these records"
			}
		case model.GapTombstones:
			e.text = "compacted on the source before lockstep read them (" + word + "): keys that were deleted there may still exist on the mirror"
		default:
			e.text = "not copied (" + g.Reason + ")"
		}
		v.add(e, rangeText(l, g.From, g.To))
	}
}

// gapMatters reports whether the mirror's or the source's log still reaches back to a gap, or may. Missed tombstones always matter.
func gapMatters(l *Lane, g model.Gap) bool {
	if g.Reason == model.GapTombstones || l.State.Map == nil || !l.Seen.StartKnown || g.To > l.Seen.Start {
		return true
	}
	return l.State.Map.Invert(max(l.TargetStart, 0)).Offset < max(g.To, g.From+1)
}

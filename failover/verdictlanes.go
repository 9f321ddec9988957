package failover

import (
	"fmt"
	"slices"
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
			v.checkEarlier(l)
		}
		if l.Readable < 0 && !l.Extra && !l.deleted() {
			v.Add(finding.Draft{Kind: finding.EndUnknown, Text: "without a known end offset on the source: how much is missing is not known"}, l.subject())
		}
	}
}

// newerThanInventory reports whether a running node has just started a lane, and has not stored its partition in the inventory yet.
func (v *verdict) newerThanInventory(l *Lane) bool {
	return v.Running && v.Inventory.Topics != nil && int(l.Partition) >= v.Inventory.Topics[l.Topic].Partitions &&
		(l.Seen.Since.IsZero() || v.At.Sub(l.Seen.Since) < newTopicGrace)
}

func (l *Lane) name() string { return fmt.Sprintf("%s/%d", l.Topic, l.Partition) }

func (l *Lane) subject() model.Subject { return model.OfPartition(l.Topic, l.Partition) }

// checkState judges why a lane is not at the source's end offset. It reports whether the lane's offset ranges should be
// checked too, which needs a reliable offset map and an existing source topic. recent says that the partition was created seconds ago.
func (v *verdict) checkState(l *Lane, recent bool) bool {
	unsafe := func(kind finding.Kind, text string, remedy model.Advice) {
		v.Add(finding.Draft{Kind: kind, Text: text, Remedy: remedy, NeedsSource: l.Led && l.Err == nil}, l.subject())
	}
	reason, behind := l.Seen.Reason, l.Missing() != 0
	switch {
	case v.leaderless[l.name()]: // checkTarget names it with the brokers
	case !l.Led:
		unsafe(finding.NoLeader.For(string(RoleMirror)), unsealedText, v.unsealedRemedy())
	case l.Err != nil:
		unsafe(finding.CursorUnknown, "copied up to an unknown offset: "+l.Err.Error(), model.CmdShowLane.On(l.Lane).In("plan again; if it stays, ", " names the remedy"))
	case l.Extra && reason == model.ReasonSourceDeleted: // the source topic was recreated with fewer partitions; checkTopics names that
	case l.deletedUncopied():
		v.Add(finding.Draft{Kind: finding.SourceDeleted.For("uncopied"), Text: "deleted on the source before copying had started: the mirror lacks its records"}, model.OfTopic(l.Topic))
	case reason == model.ReasonSourceDeleted:
		v.Add(finding.Draft{Kind: finding.SourceDeleted, Text: "deleted on the source: the target keeps its copy"}, model.OfTopic(l.Topic))
	case l.Seen.State == model.StateStopped && v.Link.Name != "" && !v.selects(l.Topic): // checkTopics names the exclusion
	case l.Seen.State == model.StateStopped:
		unsafe(finding.LaneStopped.For(string(reason)), "stopped: "+string(reason)+sinceText(l), l.Advice())
		return l.Found && !reason.HidesLag()
	case v.offsets.padding[l.Lane] && v.selects(l.Topic):
		unsafe(finding.Padding, "being padded up to the source's start offset: no record is copied yet", v.paddingAdvice(l))
	case !l.Found && (l.Extra || l.Readable == 0 || v.Link.Name != "" && !v.selects(l.Topic)):
		// The lane never opened, but its partition never had a record, or is not selected.
	case !l.Found && !behind && l.Readable > 0 && !v.Link.PreservesOffsets() && !v.waitsForResume(l.Topic):
		// Its partition has no record left, and there is nothing to pad.
	case !l.Found && recent && !v.waitsForResume(l.Topic):
		v.Add(finding.Draft{Kind: finding.TopicNew.Of("lane"), Text: "created on the source seconds ago and not copied yet"}, l.subject())
	case !l.Found:
		unsafe(finding.NeverCopied, "never copied", v.copyAdvice())
	case l.Seen.State == model.StatePaused && behind:
		e := finding.Draft{Kind: finding.Paused.At(model.LevelNote), Text: "paused by an operator" + sinceText(l) + ": later records are missing"}
		if pause, ok := v.PauseOf(l.Topic); ok {
			e.Remedy = pause.Advice(v.link)
			if v.options.Planned {
				e.Kind.Level = model.LevelUnsafe
				e.Text += ", and a planned failover would wait for them with the producers stopped"
			}
		}
		v.Add(e, l.subject())
		return true
	case behind && v.blocked(l.Seen):
		unsafe(finding.LaneBlocked.For(string(reason)), "not copying: "+string(reason)+sinceText(l), l.Advice())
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
	e := finding.Draft{Kind: finding.LaneStalled.For(string(s.Reason)), Key: string(s.State), Remedy: l.Advice(),
		Text: strings.TrimSuffix("still "+string(s.State)+sinceText(l)+": "+string(s.Reason), ": ")}
	if s.AtSource {
		e.Key += "source"
		e.Text += " on the source"
	}
	sourceFails := s.AtSource || v.Source != nil
	if sourceFails || v.blocked(s) || s.Reason == model.ReasonThrottled { // checkState reports a blocked lane that is behind
		e.Kind.Level = model.LevelWarning
	}
	v.Add(e, l.subject())
}

// blocked reports whether a lane retries for a reason that lag does not explain. With a slow target, lanes wait for the state topic
// again and again while they copy, so that reason counts only once it has lasted.
func (v *verdict) blocked(s Sighting) bool {
	briefWait := s.Reason == model.ReasonStateTopic && v.At.Sub(s.Since) < stalledAfter
	return s.State == model.StateRetrying && !causesLag(s.Reason) && !briefWait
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
	missing := known && l.Seen.Start < h.From
	if missing && !h.Deleted && !h.Chosen && l.State.Turned.Src > 0 { // after a failback, the offset map may start after a tail or a marker
		missing = slices.ContainsFunc(v.accounted(l).All(), func(d model.Difference) bool {
			return d.Side == model.SideSource && d.From < h.From && !leftByFailback(d)
		})
	}
	return head{from: l.Seen.Start, to: h.From, deleted: h.Deleted, chosen: h.Chosen, asSource: h.AsSource}, missing
}

// checkLogStart reports records at the start of the source's log that the mirror lacks, and says why it lacks them.
func (v *verdict) checkLogStart(l *Lane) {
	h, missing := v.missingHead(l)
	if !missing || h.chosen {
		return // checkGaps names the offsets that an adoption skipped
	}
	e := finding.Draft{Remedy: model.CmdRebuild.On(l.Lane).In("", " copies the partition again"), NeedsSource: true}
	switch {
	case h.asSource:
		e.Kind = finding.RecordsExpired.For("as_source")
		e.Remedy = nil
		e.Text = "deleted on the target while it was the source, and still on the source"
	case h.deleted && l.Expires:
		e.Kind = finding.RecordsExpired
		e.Remedy = nil
		e.Text = "deleted from a mirror that has a retention of its own, and still on the source"
	case h.deleted:
		e.Kind = finding.RecordsDeleted
		e.Text = "deleted from the mirror and still on the source"
	default:
		e.Kind = finding.StartedLater
		e.Remedy = v.historyRemedy(l)
		e.Text = "on the source and never copied: the lane started at a later offset"
	}
	v.Add(e, l.subject().Between(h.from, h.to))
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
	v.Add(finding.Draft{Kind: finding.AdoptedUnmapped,
		Text: "adopted, with older records that another program copied and lockstep has not compared"}, l.subject().Between(l.Seen.Start, to))
}

// checkMasked reports a mirror that still holds records which were copied under other rules than the link has now. The rewriting
// of schema ids is stored as a rule too, and another program's copy was made under none.
func (v *verdict) checkMasked(l *Lane) {
	m := l.State.Map
	if m == nil {
		return
	}
	start, _ := m.Start()
	rules, from := m.Rules()
	older := from >= start && m.Translate(from).Offset > l.TargetStart
	switch rewrites := v.Link.Schemas.Rewrites(); {
	case rewrites && rules != 0 && older && from > l.State.Turned.Src: // what a failback has found there is the target's own
		v.Add(finding.Draft{Kind: finding.IDsNotRewritten, Text: "with older records that keep the source's schema ids, which may mean other schemas on the target"}, l.subject())
	case !rewrites && (rules != 0 || from > start && older):
		v.Add(finding.Draft{Kind: finding.RecordsChanged, Text: "with records that were filtered, masked or given other schema ids under an earlier configuration",
			Remedy: v.forceAdvice("copy the topics again into empty mirrors; or ")}, l.subject())
	}
}

// unmapped reports whether a source offset is before the map of an adopted lane whose mirror still holds older records.
func unmapped(l *Lane, src int64) bool {
	m := l.State.Map
	return m != nil && m.Unmapped(m.Translate(src)) && m.Unmapped(m.Invert(l.TargetStart))
}

// checkGaps names the recorded gaps that either cluster's log still reaches back to.
func (v *verdict) checkGaps(l *Lane) {
	for _, g := range l.State.CurrentGaps() {
		if !gapMatters(l, g) || g.Reason == model.GapMissing && g.To > l.Seen.Start { // checkMismatches names that hole
			continue
		}
		word := g.Word()
		e := finding.Draft{Kind: finding.Gap.For(word), Remedy: model.GapAdvice(g)}
		switch word {
		case "skipped", "rebuilt", model.GapAdopted:
			e.Kind.Level = model.LevelNote
			e.Text = "not copied by an operator's choice (" + word + "): consumers on the target do not get these records"
		case model.GapLeftOut:
			e.Kind.Level = model.LevelNote
			e.Text = "left out by an earlier failover, to keep transactions whole"
		case "recreated":
			e.Kind.Level = model.LevelNote
			e.Text = "continued with a recreated source topic by an operator's choice: the mirror also holds the old topic's records"
		case model.NoteMissing:
			e.Text = "missing in the adopted copy, and since deleted on the source"
			e.Remedy = nil
		case model.GapRetention:
			e.Text = "deleted on the source before lockstep read them (retention)"
		case string(model.ReasonSourceTruncated):
			e.Text = "lost on the source after they were copied (source_truncated): the mirror still holds these records"
			if g.Restored {
				e.Kind.Reason = finding.Restored
				e.Text = "discarded when the source was restored (source_truncated): the mirror still holds these records"
			}
		case model.GapTombstones:
			e.Text = "compacted on the source before lockstep read them (" + word + "): keys that were deleted there may still exist on the mirror"
		default:
			e.Text = "not copied (" + g.Reason + ")"
		}
		s := l.subject().Between(g.From, g.To)
		s.Records = g.Records
		v.Add(e, s)
	}
}

// gapMatters reports whether the mirror's or the source's log still reaches back to a gap, or may. Missed tombstones always matter.
func gapMatters(l *Lane, g model.Gap) bool {
	if g.Reason == model.GapTombstones || l.State.Map == nil || !l.Seen.StartKnown || g.To > l.Seen.Start {
		return true
	}
	return l.State.Map.Invert(max(l.TargetStart, 0)).Offset < max(g.To, g.From+1)
}

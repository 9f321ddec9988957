package failover

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/checkpoint"
	"lockstep/internal/base/finding"
	"lockstep/internal/base/phrase"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

func skipsRecords(group string, n int64) model.Subject {
	return model.Subject{Group: group, Records: n}.Saying("skips " + phrase.Count(n, "record"))
}

func skipsOffsets(group string, n int64) model.Subject {
	return model.Subject{Group: group, Offsets: n}.Saying("skips " + phrase.Count(n, "offset"))
}

// checkGroups adds findings for the source's groups that would not resume on the target where they left off.
func (v *verdict) checkGroups() {
	if v.Link.Name != "" && !v.Link.Groups.Sync {
		v.Add(finding.Draft{Kind: finding.GroupsOff, Text: "groups.sync is false: no committed offsets are synced, and consumers start where their auto.offset.reset says"})
	}
	v.checkListing()
	lanes := v.lanesByKey()
	if v.options.Suspect == "" {
		for _, name := range suspects(v.Groups) {
			v.Add(finding.Draft{Kind: finding.GroupSuspect, Text: "with a committed offset that moved far back or was deleted on the source, which no operator has accepted",
				Remedy: v.command(model.CmdHoldSuspects).In("", " keeps the earlier offset, --suspect follow takes the new one")}, model.OfGroup(name))
		}
	}
	v.outcomes = v.groupOffsets(lanes)
	for offsets := range eachGroup(v.outcomes) {
		v.checkGroup(offsets, lanes)
		v.checkSuspectRewind(offsets, lanes)
	}
	v.checkOutcomes()
	v.checkReads()
	v.checkResults()
	for _, r := range v.Groups {
		if r.DropsMetadata {
			v.Add(finding.Draft{Kind: finding.MetadataDropped, Text: "without commit metadata on the target, where offsets do not map one to one: finished work may be repeated"}, model.OfGroup(r.Group))
		}
	}
	v.checkTransactions()
}

// checkListing names the groups whose committed offsets lockstep does not read.
func (v *verdict) checkListing() {
	why := v.Inventory.GroupsError
	if v.Unread != nil {
		why = v.Unread.Error()
	}
	neverRead := v.Inventory.Groups == nil && len(v.Groups) == 0 && v.Link.Groups.Sync
	switch {
	case neverRead && why == "" && v.Source != nil && v.Inventory.Topics != nil: // the source may have had no group, so this only warns
		v.Add(finding.Draft{Kind: finding.GroupsUnread.At(model.LevelWarning), Remedy: model.Say("set the consumers' offsets on the target before you start them"),
			Text: "the source failed before its groups were first synced, so consumers start where their auto.offset.reset says, and may skip records"})
	case neverRead && why != "":
		v.Add(finding.Draft{Kind: finding.GroupsUnread, Text: "the source's groups have never been read, so consumers start where their auto.offset.reset says: " + why,
			Remedy: model.CmdValidate.With().In("", " names missing ACLs").And(model.Say("groups.sync: false does without groups")), NeedsSource: true})
	case why != "":
		v.Add(finding.Draft{Kind: finding.GroupsStale, Text: fmt.Sprintf("not all groups of the source can be read (%s): they resume at the offsets that were synced last", why)})
	}
	filter, err := v.Link.Groups.Filter()
	if err != nil {
		return // a loaded configuration has valid patterns
	}
	for _, name := range slices.Sorted(maps.Keys(v.Inventory.Groups)) {
		switch g, why := v.Inventory.Groups[name], filter.Excludes(name); {
		case strings.HasPrefix(name, "lockstep."):
		case filter.RenamedSink(name): // the sink is stored only if the link once synced it
			v.Add(finding.Draft{Kind: finding.SinkRenamed, Text: "no longer synced, because the link renames the config topic of Kafka Connect: older offsets may remain on the target",
				Remedy: model.Say("if that Connect cluster fails over, set groups.connect_sinks: true; if not, set it to false, and delete those offsets on the target")}, model.OfGroup(name))
		case why != "":
			v.Add(finding.Draft{Kind: finding.GroupExcluded, Key: why, Text: "not synced (" + why + "): on the target, auto.offset.reset decides where to start"}, model.OfGroup(name))
		case v.reads[name].Share && g.Type == checkpoint.TypeShare && v.addShareGroup(name, filter.Target(name)):
		case g.Type != "":
			v.Add(finding.Draft{Kind: finding.GroupUnsupported.For(string(g.Type)),
				Text: "of type " + string(g.Type) + ", without committed offsets that could be synced: on the target, the group's reset policy decides where to start"}, model.OfGroup(name))
		case g.equal(SourceGroup{}) && !v.hasPlannedRow(name) && (v.Link.Name == "" || v.Link.Groups.Sync):
			v.Add(finding.Draft{Kind: finding.GroupUnreadable, Text: "never read from the source: on the target, auto.offset.reset decides where to start",
				Remedy: model.CmdShowGroup.With(checkpoint.GroupArgument(name), v.link).In("", " has the cause").And(model.Say("groups.exclude excludes the group")), NeedsSource: true}, model.OfGroup(name))
		}
	}
}

// hasPlannedRow reports whether v.Groups explains a group's empty inventory entry, which otherwise means that the group is
// unreadable. It does if it has a partition of the group, or if this node's last pass found the group excluded or without
// copied topics. v.Groups must be sorted by group.
func (v *verdict) hasPlannedRow(group string) bool {
	i, found := slices.BinarySearchFunc(v.Groups, group, func(r checkpoint.Row, name string) int { return cmp.Compare(r.Group, name) })
	return found && (v.Groups[i].Topic != "" || v.Running && (v.Groups[i].State == checkpoint.StateExcluded || v.Groups[i].State == checkpoint.StateNoMirroredTopics))
}

// checkGroup judges the committed offsets of one group, and sums what it would miss by cause: its offset on the target is
// ahead (skips), the mirror deleted the records (deleted), the lane started after them (uncopied), or an adopted copy lacks
// them (holes).
func (v *verdict) checkGroup(offsets []groupOffset, lanes map[checkpoint.Key]*Lane) {
	name := offsets[0].group
	var skips, deleted, uncopied, holes int64
	var skipping, unsynced *groupOffset
	var deletedIn, uncopiedIn *Lane
	for i := range offsets {
		o, l := &offsets[i], lanes[offsets[i].Key]
		switch o.state {
		case checkpoint.StateActiveOnTarget:
			if v.checkActive(o) {
				continue
			}
		case checkpoint.StateSuspectSource, checkpoint.StateFailedOver:
			continue
		case checkpoint.StateLaneHeld, checkpoint.StateNotYetCopied, "":
			if o.target < 0 && !o.unknown { // the lane's own finding says whether that is more than lag
				v.Add(finding.Draft{Kind: finding.GroupWaiting, Text: "with committed offsets that are not on the target yet: auto.offset.reset decides where to start in those partitions"}, model.OfGroup(name))
			}
			continue
		default:
		}
		if o.unknown {
			v.Add(finding.Draft{Kind: finding.GroupUnknown, Remedy: v.unknownRemedy(name),
				Text: strings.TrimSuffix("with committed offsets on the target that are not known: "+o.detail, ": ")}, model.OfGroup(name))
			continue
		}
		if o.readAhead {
			v.Add(finding.Draft{Kind: finding.GroupReadAhead, Text: "with consumers that have read ahead on the target: their committed offsets stay"}, model.OfGroup(name))
			continue
		}
		if o.target < 0 && unsynced == nil {
			unsynced = o
		}
		skips += o.Ahead
		if o.Ahead > 0 && skipping == nil {
			skipping = o
		}
		if l == nil {
			continue
		}
		holes += o.onSource(model.DiffersByHole)
		if unmapped(l, o.source) {
			v.Add(finding.Draft{Kind: finding.GroupUnmapped,
				Text: "before the offset map of an adopted topic: consumers resume at the mirror's log start and read records again"}, o.subject())
		}
		n := o.onSource(model.DiffersBeforeStart) + o.onSource(model.DiffersByDeletion)
		if n == 0 {
			continue
		}
		switch h, _ := v.missingHead(l); {
		case h.asSource:
			v.Add(finding.Draft{Kind: finding.GroupBeforeStart.For("as_source"), Text: "that the target deleted while it was the source"}, skipsOffsets(name, n))
		case h.deleted:
			deleted += n
			deletedIn = l
		default:
			uncopied += n
			uncopiedIn = l
		}
	}
	if unsynced != nil {
		v.addOfGroup(finding.Draft{Kind: finding.GroupNotSynced.For(string(unsynced.state)), Remedy: v.groupRemedy(unsynced), NeedsSource: unsynced.state != checkpoint.StateActiveOnTarget,
			Text: "without a committed offset on the target (" + string(unsynced.state) + "): auto.offset.reset would decide where to start, and may skip records"}, unsynced.subject())
	}
	if skipping != nil {
		v.addOfGroup(finding.Draft{Kind: finding.GroupSkips, Text: "after a failover: the committed offset on the target is ahead of the source's",
			Remedy: v.skipRemedy(skipping, lanes[skipping.Key], offsets)}, skipsRecords(name, skips))
	}
	if deletedIn != nil {
		v.Add(finding.Draft{Kind: finding.GroupRecordsDeleted, Text: "that the source still has and the mirror has deleted", NeedsSource: true,
			Remedy: model.CmdRebuild.On(deletedIn.Lane).In("let the group catch up, or ", "")}, skipsOffsets(name, deleted))
	}
	if holes > 0 { // the hole's own finding decides the verdict
		v.Add(finding.Draft{Kind: finding.GroupBeforeHole, Text: "that the adopted copy lacks"}, skipsRecords(name, holes))
	}
	if uncopied > 0 {
		v.Add(finding.Draft{Kind: finding.GroupBeforeStart, Text: "that were never copied, because the lane was started at a later offset", Remedy: v.historyRemedy(uncopiedIn)},
			skipsOffsets(name, uncopied))
	}
}

// checkSuspectRewind warns of a group that was rewound far during a pause. A running link reports that as a suspect offset, but stores no suspicion.
func (v *verdict) checkSuspectRewind(offsets []groupOffset, lanes map[checkpoint.Key]*Lane) {
	var skips int64
	var remedy model.Advice
	for _, o := range offsets {
		if l := lanes[o.Key]; o.rewoundTo != nil && l != nil && l.State.Map != nil {
			o.Best = v.partition(l).At(*o.rewoundTo, o.target).Translated
			if n := l.State.Map.Copies(o.Best, o.target); n > 0 {
				skips += n
				remedy = remedy.Or(v.rewindCommand(&o, l, true))
			}
		}
	}
	if skips > 0 {
		v.Add(finding.Draft{Kind: finding.GroupSuspect.At(model.LevelWarning).For("paused"), Remedy: remedy.Prefixed("if that was intended, "),
			Text: "after a failover: the offset on the source moved far back during the pause, and the target keeps the earlier one"}, skipsRecords(offsets[0].group, skips))
	}
}

// stopMembers is the remedy for an offset that cannot be committed because its group is active on the target.
const stopMembers = "stop the group's members on the target until the failover is done"

// checkActive judges one partition of a group that has members on the target. It returns false if the partition is to be judged
// like one of a group without members.
func (v *verdict) checkActive(o *groupOffset) bool {
	switch {
	case !o.unknown && (o.target < 0 || o.readAhead || o.Ahead > 0 && o.committer != checkpoint.MaybeMember):
		return false
	case o.Ahead > 0:
		v.Add(finding.Draft{Kind: finding.GroupAhead, Text: "with members on the target, ahead of the source: it is not known whether they read or skipped the records between",
			Remedy: model.CmdShowGroup.With(checkpoint.GroupArgument(o.group), v.link).In("", " has the offsets")}, model.OfGroup(o.group))
	case o.blocked:
		v.addOfGroup(finding.Draft{Kind: finding.GroupBlocked, Text: "with members on the target, where newer offsets cannot be committed: a failover would be incomplete",
			Remedy: model.Say(stopMembers)}, model.OfGroup(o.group))
	default:
		v.Add(finding.Draft{Kind: finding.GroupActive, Text: "with members on the target: what they commit there stays"}, model.OfGroup(o.group))
	}
	return true
}

func (v *verdict) unknownRemedy(group string) model.Advice {
	return model.CmdShowGroup.With(checkpoint.GroupArgument(group), v.link).In("check the group's coordinator and ACLs on the target; ", " has the details")
}

func (v *verdict) groupRemedy(o *groupOffset) model.Advice {
	show := model.CmdShowGroup.With(checkpoint.GroupArgument(o.group), v.link).In("", " has the cause")
	switch {
	case o.state == checkpoint.StateActiveOnTarget:
		return model.Say(stopMembers)
	case !v.linkRunning():
		return model.CmdRun.With().In("", " syncs it")
	case o.state == checkpoint.StateTypeConflict:
		return show.Prefixed(checkpoint.Remedy(o.state, v.link, o.group) + "; ")
	}
	return show
}

// skipRemedy says what to do about offset o of a group, which is ahead on the target.
func (v *verdict) skipRemedy(o *groupOffset, l *Lane, group []groupOffset) model.Advice {
	read := slices.ContainsFunc(group, func(o groupOffset) bool { return o.committer != checkpoint.NoMember })
	command := v.rewindCommand(o, l, read || len(v.options.Topics) > 0)
	switch {
	case o.state == checkpoint.StateActiveOnTarget:
		return command.Prefixed("stop the group's members on the target; then ")
	case o.committer == checkpoint.MaybeMember:
		return command.Prefixed("if its consumers have read that far on the target, start them there again; if not, ")
	}
	return command
}

// rewindCommand names the command that moves a group back. It prefers the general remedy for a moved group, but that needs the
// source and a running link. Without those, or if only this partition may move (alone), it names lockstep offsets reset.
func (v *verdict) rewindCommand(o *groupOffset, l *Lane, alone bool) model.Advice {
	filter, err := v.Link.Groups.Filter()
	if err != nil || l == nil || l.State.Map == nil || !alone && v.Source == nil && v.linkRunning() {
		return checkpoint.Summary{Group: o.group}.Advice(checkpoint.StateMovedOnTarget, v.link)
	}
	return model.CmdResetOffset.With(v.link, "--group="+checkpoint.ShellWord(filter.Target(o.group)), fmt.Sprintf("%s:%d", l.Part.Topic, o.Partition),
		strconv.FormatInt(o.Best, 10)).In("", " moves it back")
}

// checkTransactions names what relies on exactly-once processing. Partitions are copied independently of each other, so an
// unplanned failover can cut through a transaction.
func (v *verdict) checkTransactions() {
	topics := xslices.SortedKeys(xslices.Filter(v.Lanes, func(l Lane) bool { return l.Seen.Transactional }), func(l Lane) string { return l.Topic })
	if v.options.Planned || len(topics) == 0 || v.cut != nil && v.cut.fault == "" {
		return
	}
	var planned model.Advice
	if v.Source == nil {
		planned = model.Say("a planned failover (--planned) avoids that")
	}
	v.Add(finding.Draft{Kind: finding.TransactionalTopics, Remedy: planned,
		Text: "written in transactions: exactly-once does not carry over an unplanned failover, and a transaction can be on the target in part"}, finding.Topics(topics)...)
	for _, name := range slices.Sorted(maps.Keys(v.Inventory.Groups)) {
		if v.Inventory.Groups[name].Streams {
			v.Add(finding.Draft{Kind: finding.StreamsRepeats, Noun: "Kafka Streams application",
				Text: "would process some input again after an unplanned failover, also with exactly_once_v2: counts and sums can come out too high"}, model.OfGroup(name))
		}
	}
}

// withoutOverriddenSuspects treats a suspect offset as moved on the target if another client has committed there. That commit
// stays, whatever an operator decides about the source's offset.
func withoutOverriddenSuspects(rows []checkpoint.Row) []checkpoint.Row {
	overridden := func(r checkpoint.Row) bool {
		return r.State == checkpoint.StateSuspectSource && r.Base.Suspect != nil && r.Target >= 0 && r.Target != r.Base.Next &&
			!slices.ContainsFunc(r.Base.Was, func(s checkpoint.Stamped) bool { return s.Offset == r.Target })
	}
	if !slices.ContainsFunc(rows, overridden) {
		return rows
	}
	return xslices.Map(rows, func(r checkpoint.Row) checkpoint.Row {
		if overridden(r) {
			r.State, r.Source = checkpoint.StateMovedOnTarget, r.Base.Source
		}
		return r
	})
}

package failback

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/internal/base/finding"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/xslices"
	"lockstep/internal/kafka"
	"lockstep/internal/model"
	"lockstep/internal/statelog"
	"lockstep/offsetsync"
)

// newTopics returns the topics of the new source that the reverse link selects, and that are no mirrors of the link or of a topic of
// the old source.
func (j *job) newTopics(oldMeta, newMeta kafka.Meta, lanes []*lane) []string {
	mirrors := xslices.Set(lanes, func(l *lane) string { return l.newPart.Topic })
	return xslices.Filter(slices.Sorted(maps.Keys(newMeta.Topics)), func(name string) bool {
		selected, _ := j.Back.Selects(name)
		_, onOldSource := oldMeta.Topics[j.Back.TargetTopic(name)]
		return selected && !onOldSource && !mirrors[name]
	})
}

// checkNewTopics names the topics that the old source would gain, by who has written them.
func (j *job) checkNewTopics(ctx context.Context, f *checks) {
	if len(j.observed.newTopics) == 0 {
		return
	}
	oldSource, newSource := j.Forth.Src.Name(), j.Forth.Dst.Name()
	writers := j.otherWriters(ctx, f)
	byWriter := xslices.Group(j.observed.newTopics, func(topic string) string { return writers[topic] })
	copies := "link " + j.Back.Name + " would create {count} on " + oldSource + " ({names}), "
	for _, link := range slices.Sorted(maps.Keys(byWriter)) {
		topics := finding.Topics(byWriter[link])
		if link == "" {
			f.Count(remark("new_topics"), "topic", topics, copies+"which clients have created on "+newSource, nil)
			continue
		}
		origin := "link " + link
		if statelog.RestoreLink.MatchString(link) {
			origin = "a restore (" + link + ")"
		}
		f.Count(finding.ReverseCopiesOthers, "topic", topics, copies+"which "+origin+" has written on "+newSource,
			model.Say("if they do not belong on "+oldSource+", first delete them, or add them to topics.exclude of link "+j.Back.Name))
	}
}

// otherWriters returns, by topic of the new source, the other link or the restore whose mirror it is.
func (j *job) otherWriters(ctx context.Context, f *checks) map[string]string {
	meta := j.observed.newSource
	var links []string
	for _, topic := range slices.Sorted(maps.Keys(meta.Topics)) {
		if link, ok := statelog.LinkOf(topic); ok && link != j.Forth.Link.Name {
			links = append(links, link)
		}
	}
	ctx, done := f.optional(ctx, "find out who has written the new topics of cluster "+j.Forth.Dst.Name())
	defer done()
	mirrors, errs := make([][]model.Identity, len(links)), make([]error, len(links))
	parallel.For(len(links), readAtOnce, func(i int) { mirrors[i], errs[i] = readMirrors(ctx, j.Forth.Dst, links[i]) })
	writers := make(map[string]string)
	for i, link := range links {
		if errs[i] != nil && ctx.Err() == nil {
			f.unchecked(fmt.Errorf("find out which topics link %s has written: %w", link, errs[i]))
		}
		for _, m := range mirrors[i] {
			if recreated := meta.Topics[m.DstTopic].ID.Differs(m.Dst); !recreated {
				writers[m.DstTopic] = link
			}
		}
	}
	return writers
}

// readMirrors returns the identities of a link's lanes, from its state topic on c.
func readMirrors(ctx context.Context, c *kafka.Cluster, link string) (mirrors []model.Identity, _ error) {
	log := statelog.New(c, link, statelog.Options{})
	defer log.Close()
	view := offsetsync.NewView(log)
	if err := view.ReadOnce(ctx); err != nil {
		return nil, err
	}
	for _, m := range view.Maps() {
		mirrors = append(mirrors, m.Identity)
	}
	return mirrors, nil
}

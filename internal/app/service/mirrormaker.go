package service

import (
	"context"
	"time"

	"lockstep/api"
	"lockstep/checkpoint/mm2"
	"lockstep/config"
)

// newMirror prepares what the link writes for readers of MirrorMaker 2; nil when that is not asked for.
func (l *link) newMirror(cfg config.Link) *mm2.Writer {
	if !cfg.MirrorMaker.Topics {
		return nil
	}
	names := mm2.NamesOf(cfg)
	o := mm2.Options{Names: names, Src: l.src, Dst: l.Dst, SyncsOnSource: cfg.MirrorMaker.OffsetSyncs == "source", Writes: cfg.MirrorMaker.Writes, Logger: l.log}
	o.HeartbeatsCopied = func() bool {
		dst, ok := l.selects(names.Heartbeats())
		return ok && dst == names.RemoteHeartbeats()
	}
	if cfg.MirrorMaker.HasPolicy() {
		o.Copies = func(topic string) (string, bool) {
			now := l.selection.Load()
			return now.TargetTopic(topic), now.CopiesHeartbeats(topic)
		}
	}
	return mm2.New(o)
}

// keepMirror writes for readers of MirrorMaker 2 until ctx ends.
func (l *link) keepMirror(ctx context.Context) {
	if l.mirror == nil {
		return
	}
	if err := l.mirror.Run(ctx); err != nil {
		l.log.Error("MirrorMaker 2 compatibility records are not written", "error", err)
	}
}

// mirrorProblems are the problems of topics that the link writes besides its mirrors: the state topic, and those for readers of
// MirrorMaker 2 that have not been in sync for long.
func (l *link) mirrorProblems(now time.Time) []api.TopicProblem {
	out := l.stateProblems()
	if l.mirror == nil {
		return out
	}
	for _, s := range l.mirror.Status() {
		if s.Err != nil && now.Sub(s.Since) > waitsLong {
			out = append(out, api.TopicProblem{Topic: s.Topic, State: api.TopicNotInSync, Detail: s.Err.Error(),
				Remedy: "Lockstep retries until the cluster accepts writes to the topic again; grant any missing ACLs (create, describe, read, write)"})
		}
	}
	return out
}

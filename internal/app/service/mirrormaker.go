package service

import (
	"context"
	"log/slog"
	"time"

	"lockstep/api"
	"lockstep/checkpoint/mm2"
)

// mirrorMakerTopics writes for readers of MirrorMaker 2.
type mirrorMakerTopics struct {
	log    *slog.Logger
	writer *mm2.Writer // nil unless that is configured
}

func newMirrorMakerTopics(e *linkEnv) *mirrorMakerTopics {
	cfg := e.cfg.MirrorMaker
	if !cfg.Topics {
		return &mirrorMakerTopics{}
	}
	names := mm2.NamesOf(e.cfg)
	o := mm2.Options{Names: names, Src: e.src, Dst: e.Dst, SyncsOnSource: cfg.OffsetSyncs == "source", Writes: cfg.Writes, Logger: e.log}
	o.HeartbeatsCopied = func() bool {
		dst, ok := e.selects(names.Heartbeats())
		return ok && dst == names.RemoteHeartbeats()
	}
	if cfg.HasPolicy() {
		o.Copies = func(topic string) (string, bool) {
			now := e.selection.Load()
			return now.TargetTopic(topic), now.CopiesHeartbeats(topic)
		}
	}
	return &mirrorMakerTopics{e.log, mm2.New(o)}
}

// Run writes until ctx ends.
func (m *mirrorMakerTopics) Run(ctx context.Context) {
	if m.writer == nil {
		return
	}
	if err := m.writer.Run(ctx); err != nil {
		m.log.Error("MirrorMaker 2 compatibility records are not written", "error", err)
	}
}

// problems returns the topics that have not been in sync for long.
func (m *mirrorMakerTopics) problems(now time.Time) (out []api.TopicProblem) {
	if m.writer == nil {
		return nil
	}
	for _, s := range m.writer.Status() {
		if s.Err != nil && now.Sub(s.Since) > waitsLong {
			out = append(out, api.TopicProblem{Topic: s.Topic, State: api.TopicNotInSync, Detail: s.Err.Error(),
				Remedy: "Lockstep retries until the cluster accepts writes to the topic again; grant any missing ACLs (create, describe, read, write)"})
		}
	}
	return out
}

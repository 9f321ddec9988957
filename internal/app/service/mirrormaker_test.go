package service

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/kafka"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/linktest"
)

func mirrorTopicsOf(m config.MirrorMaker) []string {
	w := newMirrorMakerTopics(&linkEnv{log: slog.New(slog.DiscardHandler), cfg: config.Link{Source: "primary", Target: "backup", MirrorMaker: m}}).writer
	if w == nil {
		return nil
	}
	var topics []string
	for _, s := range w.Status() {
		topics = append(topics, s.Topic)
	}
	return topics
}

func TestMirror_TopicsByTheConfiguration(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		conf config.MirrorMaker
		want []string
	}{
		{config.MirrorMaker{OffsetSyncs: "target", Separator: "."}, nil},
		{config.MirrorMaker{Topics: true, OffsetSyncs: "target", Separator: "."},
			[]string{"primary.checkpoints.internal", "mm2-offset-syncs.primary.internal", "heartbeats", "primary.heartbeats"}},
		{config.MirrorMaker{Topics: true, OffsetSyncs: "source", Separator: "_"},
			[]string{"primary_checkpoints_internal", "mm2-offset-syncs_backup_internal", "heartbeats", "primary_heartbeats"}},
	} {
		if diff := cmp.Diff(c.want, mirrorTopicsOf(c.conf)); diff != "" {
			t.Errorf("%+v: %s", c.conf, diff)
		}
	}
}

// What cannot be written shows as a problem of the link, once it lasts.
//
//lockstep:race
func TestMirror_ProblemsShow(t *testing.T) {
	t.Parallel()
	dead := linktest.DialWith(t, config.Cluster{Name: "backup", Brokers: []string{"127.0.0.1:1"}}, kafka.Options{Timeout: time.Second})
	cfg := config.Link{Source: "primary", Target: "backup", MirrorMaker: config.MirrorMaker{Topics: true}}
	e := &linkEnv{cfg: cfg, log: slog.New(slog.DiscardHandler), src: dead, State: standby.State{Dst: dead}}
	e.selection.Store(&cfg)
	m := newMirrorMakerTopics(e)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); m.Run(ctx) }()
	defer func() { cancel(); <-done }()
	kafkatest.Eventually(t, 30*time.Second, func() (bool, string) {
		ps := m.problems(time.Now().Add(2 * waitsLong))
		bad := slices.ContainsFunc(ps, func(p api.TopicProblem) bool {
			return p.State != api.TopicNotInSync || p.Detail == "" || p.Remedy == ""
		})
		return len(ps) == 4 && !bad, fmt.Sprintf("%+v", ps)
	})
	if ps := m.problems(time.Now().Add(-waitsLong)); len(ps) > 0 {
		t.Errorf("what is only young shows: %+v", ps)
	}
}

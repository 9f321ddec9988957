package e2e

import (
	"testing"
	"time"

	"lockstep/internal/test/soakcheck"
)

const (
	soakEarly      = soakPrefix + "early"
	soakEarlyGroup = soakGroup + "-early"
)

// withWave adds an application that moves to the target between the faults, and keeps running there.
func withWave(*testing.T) soakFeature {
	var early *soakApps
	return soakFeature{
		beforeStart: func(s *soak) { early = s.addApps(soakEarly, soakEarlyGroup) },
		faults: []soakFault{{name: "a wave", domain: "all", beside: []string{"nodes"}, inject: func(s *soak, _ int32, meanwhile func()) {
			s.moveWave(early)
			meanwhile()
		}}},
	}
}

func (s *soak) moveWave(a *soakApps) {
	a.stopWithUnread()
	s.step("  " + a.topic + " is failed over")
	wave := soakcheck.Wave{Topic: a.topic, Began: time.Now()}
	s.nodes[0].command("failover", "run", soakLink, "--planned", "--topics", a.topic, "--quiet", "1", "--yes").want(s.t, 0)
	wave.Ended = time.Now()
	s.observer.record(func(h *soakcheck.History) { h.Wave = wave })
	a.moveTo(s.target)
	s.checkGroupResumes(a, true)
}

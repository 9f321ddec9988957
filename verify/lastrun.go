package verify

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// maxFailedTopics bounds the stored record. Failures in further topics count until the next run, selected or not.
const maxFailedTopics = 100

// LastRun is the latest run that reached the end of all lanes.
type LastRun struct {
	At time.Time `json:"at"`
	// Failed lanes could not be read; Error is the cause for the first of them.
	Failed int    `json:"failed,omitempty"`
	Error  string `json:"error,omitempty"`
	// Succeeded is when the latest run without a failed lane ended.
	Succeeded time.Time `json:"succeeded,omitzero"`
}

// storedRun is a LastRun with its failures by topic, so that they can end when the link no longer copies that topic.
type storedRun struct {
	LastRun
	Topics []failedTopic `json:"topics,omitempty"`
}

type failedTopic struct {
	Topic string `json:"topic"`
	Lanes int    `json:"lanes"`
	Error string `json:"error"` // of the first lane
}

func newStoredRun(report Report, before LastRun) storedRun {
	run := storedRun{LastRun: LastRun{At: report.Ended.UTC(), Succeeded: report.Ended.UTC()}}
	for _, l := range report.Lanes {
		if l.Error == "" {
			continue
		}
		run.Failed++
		if i := slices.IndexFunc(run.Topics, func(t failedTopic) bool { return t.Topic == l.Topic }); i >= 0 {
			run.Topics[i].Lanes++
		} else if len(run.Topics) < maxFailedTopics {
			text := fmt.Sprintf("%s/%d: %s", l.Topic, l.Partition, l.Error)
			run.Topics = append(run.Topics, failedTopic{l.Topic, 1, strings.ToValidUTF8(text[:min(len(text), maxStoredError)], "")})
		}
	}
	if run.Failed > 0 {
		run.Error = run.Topics[0].Error
		run.Succeeded = before.Succeeded
	}
	return run
}

// of returns the run without the failures of topics that are not selected.
func (s storedRun) of(selected func(topic string) bool) LastRun {
	run := s.LastRun
	for _, t := range slices.Backward(s.Topics) {
		if selected(t.Topic) {
			run.Error = t.Error
		} else {
			run.Failed -= t.Lanes
		}
	}
	if run.Failed <= 0 && s.Failed > 0 {
		return LastRun{At: run.At, Succeeded: run.At}
	}
	return run
}

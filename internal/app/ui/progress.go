package ui

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"lockstep/internal/base/phrase"
	"lockstep/internal/base/waiting"
	"lockstep/internal/model"
)

// Progress shows one line that is rewritten during long work. Without a terminal the command's tracker of waits reports it.
type Progress struct {
	w    io.Writer
	live bool
}

// NewProgress returns a progress line on w.
func NewProgress(w io.Writer) *Progress {
	return &Progress{w: w, live: IsTerminal(w)}
}

// LogWriter is where the log goes: beside a progress line each log line first wipes that one out.
func (p *Progress) LogWriter() io.Writer {
	if !p.live {
		return p.w
	}
	return WithWidth(wiper{p.w}, Width(p.w))
}

// Wipe clears the line that the cursor is on.
const Wipe = "\r\033[K"

type wiper struct{ w io.Writer }

func (w wiper) Write(line []byte) (int, error) {
	if _, err := io.WriteString(w.w, Wipe); err != nil {
		return 0, err
	}
	return w.w.Write(line)
}

const progressEvery = 500 * time.Millisecond

// Work is the state of a long task.
type Work struct {
	Label       string // "" shows nothing; a new label restarts the clock
	Unit        string // of Done and Total, in the plural
	Done, Total int64  // Total is 0 if it is not known
	Bytes       int64
	Continuous  bool   // the task has no end: it is shown only while it is more than a second behind
	Note        string // progress that the counts do not show; it replaces the rate and the estimate
}

// Start shows progress until ctx is cancelled or stop is called. stop returns when the line is cleared.
func (p *Progress) Start(ctx context.Context, work func() Work) (stop func()) {
	if !p.live && waiting.From(ctx) == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		tick := time.NewTicker(progressEvery)
		defer tick.Stop()
		var meter meter
		for {
			select {
			case <-tick.C:
				w := work()
				advanced := w.Total > 0 && w != meter.last
				line := meter.line(w, time.Now())
				if p.live {
					p.show(line)
					line = ""
				}
				if advanced {
					waiting.Advanced(ctx, line)
				}
			case <-ctx.Done():
				if p.live {
					p.show("")
				}
				return
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// show rewrites the line. It is cut to the terminal's width, since a wrapped line cannot be cleared.
func (p *Progress) show(line string) {
	if width := Width(p.w); width > 0 && length(line) >= width {
		line = string([]rune(line)[:width-1])
	}
	_, _ = io.WriteString(p.w, Wipe+line) // there is nowhere to report the error
}

// LaneWork adds up what lanes have copied and still have to copy.
func LaneWork(lanes []model.LaneStatus) Work {
	w := Work{Label: phrase.GroupedCount(len(lanes), "lane"), Unit: "records", Continuous: true, Note: model.PaddingOf(lanes).Text}
	for _, s := range lanes {
		w.Done, w.Total, w.Bytes = w.Done+s.Records, w.Total+s.Records, w.Bytes+s.Bytes
		if s.State != model.StateStopped {
			w.Total += s.LagRecords()
		}
	}
	return w
}

// meter turns totals into rates.
type meter struct {
	last        Work
	started, at time.Time
	rate, bytes float64 // a second, smoothed
}

// line returns what is to be shown.
func (m *meter) line(w Work, now time.Time) string {
	if m.at.IsZero() || w.Label != m.last.Label {
		*m = meter{started: now}
	} else if d := now.Sub(m.at).Seconds(); d > 0 {
		const smoothing = 5.0 // seconds; until then the rates are plain averages
		weight := min(1, d/min(smoothing, now.Sub(m.started).Seconds()))
		m.rate += weight * (float64(w.Done-m.last.Done)/d - m.rate)
		m.bytes += weight * (float64(w.Bytes-m.last.Bytes)/d - m.bytes)
	}
	m.last, m.at = w, now
	left := max(0, w.Total-w.Done)
	switch {
	case w.Note != "":
		return fmt.Sprintf("%s  %s %s  %s", w.Label, phrase.Grouped(w.Done), w.Unit, w.Note)
	case w.Label == "" || w.Continuous && (left == 0 || float64(left) < m.rate):
		return ""
	case w.Total == 0:
		return fmt.Sprintf("%s  %s", w.Label, now.Sub(m.started).Round(time.Second))
	}
	line := fmt.Sprintf("%s  %s %s (%d %%)", w.Label, phrase.Grouped(w.Done), w.Unit, 100*w.Done/(w.Done+left))
	if w.Bytes > 0 {
		line += "  " + HumanBytes(m.bytes) + "/s"
	}
	const slowest = 0.01 // below this rate an estimate means nothing
	if m.rate < slowest {
		return line + "  ? left"
	}
	rate := phrase.Grouped(int64(m.rate))
	if m.rate < 10 {
		rate = fmt.Sprintf("%.1f", m.rate)
	}
	return fmt.Sprintf("%s  %s/s  %s left", line, rate, time.Duration(float64(left)/m.rate)*time.Second)
}

package command

import (
	"io"
	"log/slog"

	"lockstep/config"
)

// NewLogger returns a logger that writes to w.
func NewLogger(w io.Writer, cfg config.Log) *slog.Logger {
	log, _ := NewLeveledLogger(w, cfg)
	return log
}

// NewLeveledLogger returns a logger, and a function that changes its level.
func NewLeveledLogger(w io.Writer, cfg config.Log) (*slog.Logger, func(config.Log)) {
	level := new(slog.LevelVar)
	setLevel := func(cfg config.Log) { level.Set(levelOf(cfg)) }
	setLevel(cfg)
	opts := &slog.HandlerOptions{Level: level}
	if cfg.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, opts)), setLevel
	}
	return slog.New(slog.NewTextHandler(w, opts)), setLevel
}

func levelOf(cfg config.Log) slog.Level {
	var level slog.Level
	if err := level.UnmarshalText([]byte(cfg.Level)); err != nil {
		return slog.LevelInfo
	}
	return level
}

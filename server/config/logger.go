package config

import (
	"io"
	"log/slog"

	"github.com/millrace-io/millrace/internal/logging"
)

// LogLevel is the minimum level that is logged.
type LogLevel string

// The values of log-level.
const (
	LevelDebug LogLevel = "debug"
	LevelInfo  LogLevel = "info"
	LevelWarn  LogLevel = "warn"
	LevelError LogLevel = "error"
)

func (l LogLevel) slog() slog.Level {
	switch l {
	case LevelDebug:
		return slog.LevelDebug
	case LevelWarn:
		return slog.LevelWarn
	case LevelError:
		return slog.LevelError
	}
	return slog.LevelInfo
}

// LogFormat is the output format of log records.
type LogFormat string

// The values of log-format.
const (
	FormatAuto LogFormat = "auto"
	FormatText LogFormat = "text"
	FormatJSON LogFormat = "json"
)

// NewLogger returns a logger that writes to w in the configured log-format. terminal indicates whether w is a terminal. The logger's
// level follows log-level, including changes by CONFIG SET in a Live created from c or a copy of c.
func (c *Config) NewLogger(w io.Writer, terminal bool) *slog.Logger {
	c.level.Set(c.LogLevel.slog())
	return logging.New(w, c.level, c.LogFormat == FormatText || c.LogFormat == FormatAuto && terminal)
}

package logging

import (
	"io"
	"log/slog"
)

// New returns a logger that writes the records of level and above to w, as text or else as JSON.
func New(w io.Writer, level slog.Leveler, text bool) *slog.Logger {
	if text {
		return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
	}
	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: withUnit}))
}

// withUnit formats durations in JSON as in text, such as "7.4s". By default slog writes nanoseconds.
func withUnit(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindDuration {
		a.Value = slog.StringValue(a.Value.Duration().String())
	}
	return a
}

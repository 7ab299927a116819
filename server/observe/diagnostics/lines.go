package diagnostics

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redact"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// linesKept is the number of recent log lines that a node keeps for display.
const linesKept = 20

// lines holds the recent log lines of interest to operators: warnings, errors, leader changes and operator commands. The full log goes
// to the node's configured logger.
type lines struct {
	mu    sync.Mutex
	lines []overview.Event // newest last
}

func (l *lines) add(e overview.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) == linesKept {
		l.lines = append(l.lines[:0], l.lines[1:]...)
	}
	l.lines = append(l.lines, e)
}

// newest returns the lines, newest first.
func (l *lines) newest() []overview.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]overview.Event, 0, len(l.lines))
	for i := range l.lines {
		all = append(all, l.lines[len(l.lines)-1-i])
	}
	return all
}

// recordingHandler is a slog.Handler that redacts secrets, keeps the lines of interest, and forwards every record.
type recordingHandler struct {
	slog.Handler
	to    *lines
	attrs string // the logger's attributes, as text
}

// Log messages that record an operator's changes. They must not change: VisibleTo finds them in the lines of other versions.
const (
	operatorCommand = "command of an operator"
	consoleChange   = "changed in the console"
)

// VisibleTo returns a copy of lines without the parts that reader is not permitted to see. It parses the text, because lines may also
// come from nodes of other versions.
func VisibleTo(reader *commands.User, table *commands.Table, lines []overview.Event) []overview.Event {
	const beforeCommand = operatorCommand + ", command "
	visible := slices.Clone(lines)
	for i := range visible {
		text := string(visible[i].Text)
		_, call, isCommand := strings.Cut(text, beforeCommand)
		args := bytes.Fields([]byte(strings.ReplaceAll(call, ",", " ")))
		switch {
		case isCommand && len(args) > 0 && !reader.MaySeeArguments(table, args):
			text = beforeCommand + string(bytes.Join(commands.WithoutArguments(args), []byte(" ")))
		case strings.HasPrefix(text, consoleChange) && !reader.MaySeeArguments(table, bytes.Fields([]byte("acl setuser"))):
			text = consoleChange
		}
		visible[i].Text = display.Text(text)
	}
	return visible
}

// keptMessages lists the messages that are kept although they are not warnings.
var keptMessages = []string{operatorCommand, consoleChange, "became partition leader", "ready", "stopping", "node is accepting writes again"}

func (h *recordingHandler) wants(r *slog.Record) bool {
	if r.Level >= slog.LevelWarn {
		return r.Message != crossSlotMessage
	}
	for _, message := range keptMessages {
		if r.Message == message {
			return true
		}
	}
	return false
}

// Enabled implements slog.Handler. Warnings are kept even if the log level is error.
func (h *recordingHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h *recordingHandler) Handle(ctx context.Context, r slog.Record) error {
	r = withoutSecrets(r)
	if h.wants(&r) {
		var b strings.Builder
		b.WriteString(r.Message + h.attrs)
		r.Attrs(func(a slog.Attr) bool {
			b.WriteString(textOf(a))
			return true
		})
		h.to.add(overview.Event{At: r.Time, Text: display.Text(b.String()), Bad: r.Level >= slog.LevelError})
	}
	if !h.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// withoutSecrets redacts the strings and errors in a record. An error may quote a rejected value.
func withoutSecrets(r slog.Record) slog.Record {
	clean := slog.NewRecord(r.Time, r.Level, redact.Text(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		if _, isError := a.Value.Any().(error); isError || a.Value.Kind() == slog.KindString {
			if text := redact.Text(a.Value.String()); text != a.Value.String() {
				a.Value = slog.StringValue(text)
			}
		}
		clean.AddAttrs(a)
		return true
	})
	return clean
}

// maxAttr is the maximum number of bytes kept of an attribute value.
const maxAttr = 200

func textOf(a slog.Attr) string {
	value := a.Value.String()
	if len(value) > maxAttr {
		value = clip.Text(value, maxAttr) + "..."
	}
	return ", " + a.Key + " " + value
}

// WithAttrs implements slog.Handler.
func (h *recordingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	next := *h
	next.Handler = h.Handler.WithAttrs(attrs)
	for _, a := range attrs {
		next.attrs += textOf(a)
	}
	return &next
}

// WithGroup implements slog.Handler.
func (h *recordingHandler) WithGroup(name string) slog.Handler {
	next := *h
	next.Handler = h.Handler.WithGroup(name)
	return &next
}

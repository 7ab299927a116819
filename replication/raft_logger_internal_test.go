package replication

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Messages that Raft logs twice a second while a node is down are hidden from operators. A lost quorum or a failing disk is shown.
func TestRaftsLinesForOperators(t *testing.T) {
	for _, line := range []struct {
		level hclog.Level
		text  string
		shown string
	}{
		{hclog.Error, "failed to heartbeat to", ""},
		{hclog.Error, "failed to appendEntries to", ""},
		{hclog.Warn, "failed to contact", ""},
		{hclog.Warn, "failed to contact quorum of nodes, stepping down", "WARN"},
		{hclog.Warn, "rejecting pre-vote request since we have a leader", ""},
		{hclog.Warn, "skipping application of old log", ""},
		{hclog.Error, "failed to append to logs", "ERROR"},
		{hclog.Info, "entering leader state", ""},
	} {
		var out bytes.Buffer
		raftLogger(slog.New(slog.NewTextHandler(&out, nil))).Log(line.level, line.text)
		if (line.shown == "") != (out.Len() == 0) || !strings.Contains(out.String(), line.shown) {
			t.Errorf("%v %q: %q", line.level, line.text, out.String())
		}
	}
}

// An operator who does not know Raft must understand the log.
func TestRaftsLinesAreInPlainWords(t *testing.T) {
	for said, want := range map[string]string{
		"clearing log suffix": "level=INFO msg=\"raft: replacing uncommitted log entries with the leader's entries\" from=7",
		"election won":        "level=INFO msg=\"raft: won the leader election\" from=7",
		"something new":       "level=WARN msg=\"raft: something new\" code=raft-library-message from=7",
	} {
		var log strings.Builder
		raftLogger(slog.New(slog.NewTextHandler(&log, nil))).Warn(said, "from", 7)
		if !strings.Contains(log.String(), want) {
			t.Errorf("%s: got %s", said, &log)
		}
	}
}

// Two errors need no operator action: a snapshot that is aborted at shutdown, whose contents are still in the log, and a leader that
// lacks the log entries that a new node needs, and sends a snapshot instead.
func TestHarmlessErrorsOfRaftAreNoErrors(t *testing.T) {
	for _, line := range []struct {
		text  string
		err   error
		shown bool
	}{
		{"failed to take snapshot", fmt.Errorf("failed to persist snapshot: %v", ErrStopped), false},
		{"failed to take snapshot", errors.New("no space left on device"), true},
		{"failed to get log", raft.ErrLogNotFound, false},
		{"failed to get log", errors.New("input/output error"), true},
	} {
		var log strings.Builder
		raftLogger(slog.New(slog.NewTextHandler(&log, nil))).Error(line.text, "index", 7, "error", line.err)
		if (log.Len() > 0) != line.shown {
			t.Errorf("%s: %v: got %s", line.text, line.err, &log)
		}
	}
}

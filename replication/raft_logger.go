package replication

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// chatter lists the prefixes of messages that Raft logs repeatedly while another node is down, or in normal operation. The mesh logs
// once when the link to a node is lost, and once when it is restored.
var chatter = []string{
	"heartbeat timeout reached",        // at every start
	"skipping application of old log",  // after a restart, if the snapshot already has the committed entries
	"not part of stable configuration", // on a learner, at every election
	"failed to heartbeat to", "failed to appendEntries to", "failed to pipeline appendEntries", "failed to start pipeline replication to",
	"failed to contact", "failed to make requestVote RPC", "rejecting pre-vote request", "rejecting vote request", "duplicate requestVote",
	"Election timeout reached", "peer has newer term", "appendEntries rejected", "previous log term mis-match", "failed to get previous log",
}

// leaderAlone is the prefix of the message that a leader logs when it steps down because it cannot reach a quorum.
const leaderAlone = "failed to contact quorum"

// raftLogger forwards Raft's log messages to logger. The repetitive messages listed in chatter are logged at debug level.
func raftLogger(logger *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Name: "raft", Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(raftSink{logger})
	return l
}

type raftSink struct{ logger *slog.Logger }

// Accept implements hclog.SinkAdapter.
func (s raftSink) Accept(_ string, level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	begins := func(with string) bool { return strings.HasPrefix(msg, with) }
	switch {
	case begins("clearing log suffix"): // Raft's own wording suggests data loss
		to, msg = slog.LevelInfo, "replacing uncommitted log entries with the leader's entries"
	case begins("election won"):
		to, msg = slog.LevelInfo, "won the leader election"
	case !begins(leaderAlone) && slices.ContainsFunc(chatter, begins):
	case begins("failed to take snapshot") && strings.HasSuffix(fmt.Sprint(args...), ErrStopped.Error()): // harmless: the next startup does not need the snapshot
	case begins("failed to get log") && strings.HasSuffix(fmt.Sprint(args...), raft.ErrLogNotFound.Error()): // a node that joins gets a snapshot instead
	case level == hclog.Warn:
		to = slog.LevelWarn
	case level == hclog.Error:
		to = slog.LevelError
	}
	if to >= slog.LevelWarn {
		code := "raft-library-message"
		if begins(leaderAlone) {
			code = "cluster-no-quorum"
		}
		args = append([]any{"code", code}, args...)
	}
	s.logger.Log(context.Background(), to, "raft: "+msg, args...)
}

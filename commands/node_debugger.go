package commands

import "time"

// Debugger is the part of Node that DEBUG uses. It is safe for concurrent use.
type Debugger interface {
	// DebugAllowed reports whether a client may use DEBUG. local is true if the client connects from this host.
	DebugAllowed(local bool) bool
	// View returns a view of each partition's current state.
	View() Views
	// Stall stalls all key commands for the given duration, or until the node stops. It blocks until then.
	Stall(time.Duration)
	// Reload rebuilds the state from the latest snapshot and the log after it, and blocks until that is done. If save is set, it takes
	// a snapshot first.
	Reload(save bool) error
	// PackAll moves the completed chunks of all streams to disk, or with tails all chunks, and returns when they are written.
	PackAll(tails bool) error
	// SetActiveExpire sets whether expired keys are deleted even if no command looks them up.
	SetActiveExpire(bool)
	// DebugLog writes a client's text to the log.
	DebugLog(text string)
}

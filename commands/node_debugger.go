package commands

import "time"

// Debugger has the methods of a node for DEBUG. Any goroutine may call them.
type Debugger interface {
	// DebugAllowed reports whether a client may use DEBUG. local says that it connects from
	// this machine.
	DebugAllowed(local bool) bool
	// View returns the present state of each partition.
	View() Views
	// HoldUp makes commands on keys wait for that time, or until the node stops. It returns
	// at the end.
	HoldUp(time.Duration)
	// Reload builds the state again from the newest snapshot and the log after it, and returns at the end. With save it takes a
	// snapshot first.
	Reload(save bool) error
	// PackAll packs all sealed chunks, and returns when the packs are on disk.
	PackAll() error
	// SetActiveExpire sets whether keys past their deadline are deleted even if no command
	// looks them up.
	SetActiveExpire(bool)
	// DebugLog writes a client's text to the log.
	DebugLog(text string)
}

package replication

import (
	"fmt"
	"sync/atomic"
)

// divergedContent is the content of Options.Diverged. Only the file's existence matters.
const divergedContent = `{"format":1}`

// divergence records that this replica's state is wrong, until a leader's snapshot replaces it. It
// survives a restart, because the replica's own snapshots may be wrong too.
type divergence struct {
	is    atomic.Bool
	file  StateFile // may be nil
	saved bool      // the file exists; after startup, only comparison.run uses it
}

// loadDivergence quarantines the replica if an earlier process has found it to differ.
func (c *comparison) loadDivergence() error {
	d := &c.divergence
	if d.file == nil {
		return nil
	}
	content, err := d.file.Read()
	if err != nil {
		return fmt.Errorf("read whether the replica has diverged: %w", err)
	}
	if content == nil {
		return nil
	}
	c.logger.Error("replica state differed from the majority before the restart; waiting for a snapshot from the leader", "code", "partition-replica-differs")
	d.saved = true
	d.is.Store(true)
	c.quarantine.needs.Store(c.newestSnapshot() + 1) // it has no clients yet, so it can store entries meanwhile
	c.health.Store(healthDiffers)
	c.wake()
	return nil
}

// save creates or removes the file if necessary. The next call retries after an error.
func (d *divergence) save() {
	switch is := d.is.Load(); {
	case d.file == nil || is == d.saved:
	case is:
		d.saved = d.file.Write([]byte(divergedContent)) == nil
	default:
		d.saved = d.file.Remove() != nil
	}
}

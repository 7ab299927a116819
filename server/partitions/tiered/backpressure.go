package tiered

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// For reclaimDelay after entries have moved to disk, more may follow, or the garbage collector may not have noticed yet. A snapshot
	// retains such entries, and is awaited for up to snapshotDelay.
	reclaimDelay  = 5 * time.Second
	snapshotDelay = time.Minute
	// maxThrottle is the longest time for which a write is delayed. It is below the timeouts of clients.
	maxThrottle = time.Second
)

// needsMemory reports whether a request is rejected above maxmemory.
func needsMemory(q *replication.Request) bool {
	cmd, _ := q.Op.(*commands.Command)
	return cmd != nil && cmd.NeedsMemory(q.Args) || slices.ContainsFunc(q.Exec, needsMemory)
}

// mayGrow is like needsMemory, but includes scripts.
func mayGrow(q *replication.Request) bool {
	cmd, _ := q.Op.(*commands.Command)
	return cmd != nil && (cmd.Scripts || cmd.NeedsMemory(q.Args)) || slices.ContainsFunc(q.Exec, mayGrow)
}

// Throttle is called when the node is above maxmemory. It reports whether tiered storage is about to free memory. If so, Prefetch delays
// writes, and they need not be rejected.
func (p *Packer) Throttle() bool {
	if !p.reclaims() {
		return false
	}
	p.throttled.Store(true)
	return true
}

func (p *Packer) reclaims() bool {
	if !p.Active.Load() || p.budget.Load() == 0 || p.store.queue.failed.Load() != nil {
		return false
	}
	since := time.Since(time.Unix(0, p.progress.Load()))
	return p.store.Unwritten() > 0 || p.merging.Load() || since < reclaimDelay || since < snapshotDelay && p.o.Node.Snapshotting()
}

func (p *Packer) noteProgress() { p.progress.Store(time.Now().UnixNano()) }

func (p *Packer) aboveMaxMemory() bool {
	limit := p.o.Memory.Max()
	return limit > 0 && p.o.Memory.Used() > limit
}

// congested reports whether writes must wait.
func (p *Packer) congested() bool {
	return p.reclaims() && (p.aboveMaxMemory() || p.farBehind.Load())
}

// IsBehind is like congested for entries that the server adds itself. They can arrive faster than Run
// notices, so the caller passes the current size of its partition's entries in memory.
func (p *Packer) IsBehind(recent int64) bool {
	budget := p.budget.Load()
	canPack := budget > 0 && p.store.queue.failed.Load() == nil
	return p.congested() || (canPack && recent+p.store.Unwritten() > budget+TailBytes)
}

// awaitMemory blocks while writes must wait, for at most the given time. It reports whether a write may use memory then.
func (p *Packer) awaitMemory(limit time.Duration) bool {
	for until := time.Now().Add(limit); p.congested() && time.Now().Before(until); {
		time.Sleep(pollBusy)
	}
	return p.reclaims() || !p.aboveMaxMemory()
}

// MemoryError returns the reply to a write above maxmemory. If tiered storage is in use or needed, the reply explains why that does
// not help.
func (p *Packer) MemoryError() error {
	if cause := p.cause.Load(); cause != nil {
		return fmt.Errorf("%w %s.", commands.ErrOOM, *cause) //lint:ignore ST1005 it continues the sentence of Redis
	}
	return commands.ErrOOM
}

// updateCause finds the explanation for MemoryError. Unlike that, it may wait for the file system.
func (p *Packer) updateCause(sums keyspace.StreamSums) {
	c := p.o.Live.Config()
	unused := sums.Packs == 0 && sums.Recent < max(c.MaxMemory/8, minBudget) || c.StreamMemory == config.StreamMemoryAll
	if c.MaxMemory == 0 || p.o.Memory.Used() < c.MaxMemory/2 || unused {
		p.cause.Store(nil)
		return
	}
	cause := fmt.Sprintf("%s cannot move to disk: keys, consumer groups, and the index of %d streams with %d blocks on disk",
		display.Bytes(p.o.Node.Dataset()-sums.Recent), sums.Cold, sums.Packs)
	if why := p.obstacle(c, sums); why != "" {
		cause = fmt.Sprintf("%s of stream entries cannot move to disk: %s", display.Bytes(sums.Recent+p.store.Unwritten()), why)
	}
	cause += fmt.Sprintf(". The process and its buffers use %s", display.Bytes(max(p.o.Memory.Used()-p.o.Node.Dataset(), 0)))
	p.cause.Store(&cause)
}

// obstacle returns what keeps stream entries in memory, or "".
func (p *Packer) obstacle(c *config.Config, sums keyspace.StreamSums) string {
	if err := p.store.queue.failed.Load(); err != nil {
		return strings.ReplaceAll((*err).Error(), "\n", "; ")
	}
	free, err := p.o.Disk.Free()
	switch {
	case sums.Recent < c.MaxMemory/8:
	case err == nil && free < p.reserve():
		return fmt.Sprintf("the disk has %s free, and %s are reserved for the log", display.Bytes(free), display.Bytes(p.reserve()))
	case c.StreamMemoryBytes() > 0:
		return "stream-memory is " + c.StreamMemory
	}
	return ""
}

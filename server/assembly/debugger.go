package assembly

import (
	"context"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/server/config"
)

var _ commands.Debugger = node{}

func (no node) DebugAllowed(local bool) bool {
	switch no.n.live.Config().EnableDebugCommand {
	case config.DebugYes:
		return true
	case config.DebugLocal:
		return local
	}
	return false
}

func (no node) View() commands.Views { return no.n.partitions.Stats.Views() }

// Stall blocks all partitions at once, for d.
func (no node) Stall(d time.Duration) {
	over := make(chan struct{}) // closed after d
	t := time.AfterFunc(d, func() { close(over) })
	defer t.Stop()
	var wg sync.WaitGroup
	for _, pt := range no.n.partitions.All() {
		wg.Go(func() {
			pt.WithWriteLock(func() {
				select {
				case <-over:
				case <-no.n.life.stopping:
				}
			})
		})
	}
	wg.Wait()
}

// Reload rebuilds every partition's state from disk. If save is set, it first takes a snapshot.
func (no node) Reload(save bool) error {
	if save {
		if err := no.n.Snapshot(); err != nil {
			return err
		}
	}
	for _, pt := range no.n.partitions.All() {
		if err := pt.Rebuild(); err != nil {
			return err
		}
	}
	return nil
}

func (no node) PackAll(tails bool) error {
	ctx, cancel := no.n.life.untilStopped(context.Background())
	defer cancel()
	return no.n.partitions.Packer.PackAll(ctx, tails)
}

func (no node) SetActiveExpire(on bool) {
	for _, pt := range no.n.partitions.All() {
		pt.Machine.SetActiveExpire(on)
		pt.CheckMaintenance()
	}
}

func (no node) DebugLog(text string) {
	no.n.logger.Warn("DEBUG LOG", "code", "client-debug-log", "text", text)
}

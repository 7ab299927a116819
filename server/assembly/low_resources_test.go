package assembly

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// The log says so once, long before changes are refused.
func TestNearlyFullDiskAndMemoryAreLogged(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var lines strings.Builder
	logger := slog.New(slog.NewTextHandler(writerFunc(func(line []byte) (int, error) {
		mu.Lock()
		defer mu.Unlock()
		return lines.Write(line)
	}), nil))
	count := func(text string) int {
		mu.Lock()
		defer mu.Unlock()
		return strings.Count(lines.String(), text)
	}
	disk := newDisk()
	p := run(t, func() (*Node, error) {
		return openFS(disk, servertest.Config(func(c *config.Config) { c.SnapshotLogBytes = 64 << 20 }), logger)
	}).awaitReady(t)
	c := dial(t, p)
	if f := p.collector.Stats(stats.OfLog | stats.OfMemory); f.Log.DiskLow || f.Memory.Scarce || count("nearly") > 0 {
		t.Errorf("at first: %+v, %+v", f.Log, f.Memory)
	}
	c.Must(t, "SETRANGE large 50000000 x") // else a tenth of the memory is less than what comes and goes
	disk.SetLimit(disk.Used() + 16<<20)
	waittest.NoError(t, func() error {
		// Again and again, as the memory in use falls when the garbage of the command above is found.
		c.Must(t, fmt.Sprint("CONFIG SET maxmemory ", p.memory.Used()*105/100))
		f := p.collector.Stats(stats.OfLog | stats.OfMemory)
		// The use depends on the other tests in this process, and a new limit lets the alarm clear at once.
		diskLines, raised, cleared := count("disk is nearly full: free some space"), count("memory use is close to maxmemory"), count("no longer close")
		if f.Log.DiskLow && f.Memory.Scarce && diskLines == 1 && raised == cleared+1 {
			return nil
		}
		return fmt.Errorf("disk alarm: %t, in %d lines; memory alarm: %t, raised %d and cleared %d times", f.Log.DiskLow, diskLines, f.Memory.Scarce, raised, cleared)
	})
}

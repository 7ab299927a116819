package collector

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
)

// statsWithin is how long a short read of statistics may take if nothing is known to block it.
const statsWithin = time.Second

// latestStats holds the statistics whose locks a long command or a stalled disk can hold. Monitoring
// then reports their previous values, and the cause.
type latestStats struct {
	set       *partitions.Set
	diskStall func() time.Duration

	clients    syncx.Latest[stats.Clients]
	packs      syncx.Latest[stats.Packs]
	backups    syncx.Latest[stats.Backups]
	archive    syncx.Latest[stats.Archive]
	partitions syncx.Latest[[]stats.Partition]
	databases  syncx.Latest[[]stats.Database]
	scripts    syncx.Latest[stats.Scripts]
	streams    syncx.Latest[stats.Streams]
	walk       syncx.Latest[overview.Report]
	lastHour   syncx.Latest[overview.History]
	overruled  syncx.Latest[[]overview.Overruled]
}

// blocked reports whether to stop waiting for a scan, which can take long on a healthy node.
func (l *latestStats) blocked(time.Duration) bool {
	return l.set.Stats.Running() >= overview.LongCommand || l.databases.Pending() >= statsWithin || l.diskStall() >= StalledAfter
}

// overdue reports whether to stop waiting for a short read.
func (l *latestStats) overdue(age time.Duration) bool { return age >= statsWithin || l.blocked(age) }

func (l *latestStats) readDatabases() []stats.Database {
	return l.databases.Get(l.set.Stats.Databases, l.overdue)
}

func (l *latestStats) readPacks() stats.Packs { return l.packs.Get(l.set.Packer.Stats, l.overdue) }

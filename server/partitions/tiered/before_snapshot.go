package tiered

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/server/config"
)

const (
	// snapshotTail is how many bytes of large streams PackBeforeSnapshot leaves in memory, for the
	// readers that keep up.
	snapshotTail = 2 << 20
	// mostlyCold is the ratio of cold to recent entries below which the streams may be capped, and
	// about to fit in memory.
	mostlyCold = 8
	// maxSnapshotWait is how long PackBeforeSnapshot may delay a snapshot.
	maxSnapshotWait = time.Second
)

// PackBeforeSnapshot moves the entries of large streams to disk if more than that many have moved
// since the last call. They would follow soon, so the snapshot need not write them too. It does
// nothing in a cluster, where each replica takes its snapshots at other times.
func (p *Packer) PackBeforeSnapshot(ctx context.Context) {
	if !p.o.Standalone || p.o.Live.Config().StreamMemory != config.StreamMemoryAuto {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxSnapshotWait)
	defer cancel()
	if p.logging.LockContext(ctx) != nil {
		return
	}
	defer p.logging.Unlock()
	sums := p.sums()
	if p.packed()-p.saved > sums.Large && sums.PackSize > mostlyCold*sums.Large {
		p.packLargeStreams(ctx)
	}
	p.saved = p.packed()
}

// packLargeStreams packs while large streams have most of the entries in memory. After that,
// NextPacks would select small streams.
func (p *Packer) packLargeStreams(ctx context.Context) {
	for ctx.Err() == nil {
		sums, before := p.sums(), p.packed()
		bytes := min(sums.Large-max(snapshotTail, sums.Recent-sums.Large), p.diskSpace())
		if bytes < snapshotTail/2 {
			return
		}
		p.until = before + bytes
		if _, err := p.pack(ctx, sums); err != nil || p.packed() == before {
			return
		}
	}
}

package tiered

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

// A read that hangs would block the replica that applies it, and all its clients. So the node also
// asks one other node after another, and finally treats the pack as unreadable. It is not marked as
// damaged, because the disk may recover.
const (
	hedgeAfter = 2 * time.Second
	// maxHedges is the timeout of a read, in intervals of hedgeAfter. A pause of the process counts as one.
	maxHedges = 5
	// maxOverdue limits the reads that hang, because each occupies a thread.
	maxOverdue = 64
)

var errReadTimeout = fmt.Errorf("%w (%w), and no other copy is available: check the node's volume, and retry", streams.ErrTransient, os.ErrDeadlineExceeded)

// Whole reports whether all packs are readable, as far as the store knows.
func (s *Store) Whole() bool { return s.damaged.count() == 0 && s.overdue.Load() == 0 }

// readHedged is like readItems, but does not wait indefinitely for the disk. While any read is
// overdue, it tries another copy first.
func (l location) readHedged(items []*item) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	local, fetched := make(chan []*item, 1), make(chan *packs.Copy)
	startLocal := sync.OnceFunc(func() { go l.readCopies(items, local) })
	if l.store.overdue.Load() == 0 {
		startLocal()
	} else {
		go l.hedge(ctx, 0, fetched)
	}
	timer := time.NewTimer(hedgeAfter)
	defer timer.Stop()
	for hedges := 0; hedges < maxHedges || l.store.replacing.Load() > 0; startLocal() {
		select {
		case read := <-local:
			for i, it := range items {
				it.opened, it.buffer, it.err = read[i].opened, read[i].buffer, read[i].err
			}
			return
		case c := <-fetched:
			if c != nil && openAll(items, *c) {
				return
			}
		case <-timer.C:
			timer.Reset(hedgeAfter)
			if hedges < maxHedges-1 {
				go l.hedge(ctx, hedges, fetched)
			}
			hedges++
		}
	}
	for _, it := range items {
		it.err = errReadTimeout
	}
}

// readCopies reads into copies of the items, because a system call cannot be canceled, and may outlive
// its caller. It sends nothing if too many reads hang.
func (l location) readCopies(items []*item, result chan<- []*item) {
	if l.store.overdue.Load() >= maxOverdue {
		return
	}
	copies := make([]*item, len(items))
	for i, it := range items {
		copies[i] = &item{half: it.half, pack: it.pack}
	}
	overdue := time.AfterFunc(hedgeAfter, func() { l.store.overdue.Add(1) })
	l.readItems(copies)
	if !overdue.Stop() {
		l.store.overdue.Add(-1)
	}
	result <- copies
}

// hedge sends another copy of the pack, or nil. Each attempt begins with a different node, whose reads may hang too.
func (l location) hedge(ctx context.Context, attempt int, result chan<- *packs.Copy) {
	first := uint64(0)
	if nodes := l.store.sources(0); len(nodes) > 0 {
		first = nodes[attempt%len(nodes)]
	}
	var found *packs.Copy
	if c, err := l.store.fetch(ctx, l.record.Key(), first); err == nil {
		found = &c
	}
	select {
	case result <- found:
	case <-ctx.Done():
	}
}

// openAll loads items from a copy of their pack, and reports whether it could.
func openAll(items []*item, c packs.Copy) bool {
	whole, err := halfOf(c, items[0].is)
	if err != nil {
		return false
	}
	openEach(items, whole)
	return true
}

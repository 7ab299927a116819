package tiered

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// hedgeAfter is how long a cluster node waits for its disk before it also requests a pack from the
// other nodes. A read that hangs would otherwise block the replica that applies it, and all its clients.
const hedgeAfter = 2 * time.Second

// readHedged is like readItems, but uses another node's copy if the local read is overdue. While any
// read is overdue it tries the other nodes first, because each read that hangs occupies a thread.
func (l location) readHedged(items []*item) {
	if l.store.others == nil {
		l.readItems(items)
		return
	}
	if l.store.overdue.Load() > 0 && l.fetchItems(context.Background(), items) {
		return
	}
	// A system call cannot be canceled, so the read may outlive this call, and needs its own items.
	local := make([]*item, len(items))
	for i, it := range items {
		local[i] = &item{half: it.half, pack: it.pack}
	}
	reading, done := context.WithCancel(context.Background())
	go func() {
		defer done()
		l.readItems(local)
	}()
	if syncx.Sleep(reading, hedgeAfter) && l.hedge(reading, items) {
		return
	}
	for i, it := range items {
		it.opened, it.err = local[i].opened, local[i].err
	}
}

// hedge fetches the items of an overdue read. It returns false if that read ends first.
func (l location) hedge(reading context.Context, items []*item) bool {
	l.store.overdue.Add(1)
	context.AfterFunc(reading, func() { l.store.overdue.Add(-1) })
	for !l.fetchItems(reading, items) {
		if !syncx.Sleep(reading, hedgeAfter) {
			return false
		}
	}
	return true
}

// fetchItems loads items from another node or the archive, and reports whether it could.
func (l location) fetchItems(ctx context.Context, items []*item) bool {
	c, err := l.store.fetch(ctx, l.record.Key(), 0)
	if err != nil {
		return false
	}
	whole, err := halfOf(c, items[0].is)
	if err != nil {
		return false
	}
	for _, it := range items {
		it.openFrom(whole)
	}
	return true
}

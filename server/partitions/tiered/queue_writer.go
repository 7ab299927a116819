package tiered

import (
	"context"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

const (
	// linger is how long the writer waits for more packs before it closes a file.
	linger = 200 * time.Millisecond
	// writeAgain is the retry delay after a failed write, unless a snapshot needs the packs.
	writeAgain = 10 * time.Second
)

// queueWriter writes the packs of the queue in two stages that overlap. Its own goroutine fills a file,
// which mostly needs the CPU. Meanwhile another goroutine commits the previous file, which mostly waits
// for the disk. Files are committed in order, and none after a failure, so the packs that have left the
// queue are always its first ones.
type queueWriter struct {
	store      *Store
	filled     int        // the position after the packs that are in a file
	committing chan error // receives the result of the previous file; nil if there is none
}

// run writes the queue until ctx ends.
func (w *queueWriter) run(ctx context.Context) {
	q := &w.store.queue
	defer q.ended(0, errStopped)

	var again <-chan time.Time // nil unless the last write failed
	for ctx.Err() == nil {
		var err error
		if p, urgent, _ := q.peek(w.filled); p != nil && (again == nil || urgent) {
			again = nil
			err = w.writeFile(ctx)
		} else {
			select {
			case <-ctx.Done():
			case <-q.more:
			case <-again:
				again = nil
			case err = <-w.committing:
				w.committing = nil
			}
		}

		if err != nil && ctx.Err() == nil {
			w.store.logger.Error("cannot write cold entries to disk; keeping them in memory", "code", "pack-write-failed", "err", err)
			q.failed.Store(&err)
			w.filled = q.ended(0, err)
			again = time.After(writeAgain)
		}
	}
	_ = w.awaitCommit() // if it has failed, log replay recreates the packs at the next start
}

// writeFile fills a file with the next packs, and begins to commit it. After an error, no commit is running.
func (w *queueWriter) writeFile(ctx context.Context) error {
	f := &newFile{store: w.store, pace: packs.Pace{Job: pacer.PackWrites, Compression: w.store.compression}}
	added, err := w.fill(ctx, f)
	if err := errors.Join(err, w.awaitCommit(), ctx.Err()); err != nil {
		return errors.Join(err, f.abort())
	}

	w.filled += len(added)
	result := make(chan error, 1)
	w.committing = result
	go func() { result <- w.store.commit(f, added) }()
	return nil
}

func (w *queueWriter) awaitCommit() (err error) {
	if w.committing != nil {
		err = <-w.committing
		w.committing = nil
	}
	return err
}

// fill adds packs to a file, and returns them.
func (w *queueWriter) fill(ctx context.Context, f *newFile) (added []*streams.Pack, _ error) {
	q := &w.store.queue
	var ids, entries []byte
	for bytes := int64(0); !f.full(); {
		p := w.next(ctx, len(added))
		if limit := q.fileBytes.Load(); p == nil || limit > 0 && bytes >= limit {
			break
		}

		ids, entries = p.Halves(ids, entries)
		if err := f.add(keyOf(p), p.Size(), ids, entries); err != nil {
			return nil, err
		}
		added = append(added, p)
		bytes += p.Memory()
	}
	return added, nil
}

// next returns pack i of the file, waiting briefly for it. It returns nil if the file should be closed.
func (w *queueWriter) next(ctx context.Context, i int) *streams.Pack {
	q := &w.store.queue
	var over <-chan time.Time
	for ctx.Err() == nil {
		switch p, _, enough := q.peek(w.filled + i); {
		case enough && i > 0:
			return nil
		case p != nil:
			return p
		case over == nil:
			over = time.After(linger)
		}

		select {
		case <-ctx.Done():
		case <-q.more:
		case <-over:
			return nil
		}
	}
	return nil
}

// commit makes a file durable, and then frees the memory of its packs, which are the first of the queue.
func (s *Store) commit(f *newFile, added []*streams.Pack) error {
	if err := f.commit(); err != nil {
		return err
	}

	for _, p := range added {
		memory := p.Memory()
		p.Shelve(location{store: s, record: f.records[keyOf(p)]})
		s.queue.bytes.Add(-memory)
	}
	s.queue.failed.Store(nil)
	s.queue.ended(len(added), nil)
	return nil
}

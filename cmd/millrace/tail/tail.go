package tail

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// block is how long one read waits for new entries.
const block = 2 * time.Second

// Options select the entries.
type Options struct {
	client.Range
	Last   int // print only this many of the newest matches; negative for all
	Filter *filter.Filter
	Follow bool
	Format client.Format
}

type tail struct {
	Options
	session *client.Session
	out     io.Writer
	lines   []byte
	cursor  streams.ID // the last entry that was read; zero before the first
	trimmed string     // the last reply of XQ.TRIMMED

	tombstones *xq.TombstoneWatch
	resumed    streams.ID // the position before From, if the user has chosen that
}

// Run writes the entries to out. It reports whether Last has excluded any.
func Run(ctx context.Context, s *client.Session, o Options, out io.Writer) (limited bool, err error) {
	t := &tail{Options: o, session: s, out: out}
	t.trimmed, _ = s.XQ(ctx).Trimmed(o.Stream)
	t.tombstones = s.XQ(ctx).WatchNew(o.Stream)
	history := t.tombstones.AtStart
	newest, err := s.Newest(ctx, o.Stream)
	if err != nil {
		return false, err
	}
	if newest.IsZero() && s.Do(ctx, "EXISTS", o.Stream).Val() == int64(0) {
		if !o.Follow {
			return false, xq.NoStream(o.Stream)
		}
		s.Server.Notify(fmt.Sprintf("Waiting for stream %q to be created.", o.Stream))
	}
	if newest.Less(t.To) { // a copy of a stream into itself must end
		t.To = newest
	}
	limited, err = t.keepLast(ctx)
	if err != nil {
		return false, err
	}
	if !limited && !o.From.IsZero() {
		t.tombstones = xq.WatchResumed(o.Stream)
		t.resumed, _ = o.From.Prev()
	}
	err = t.printRange(ctx)
	switch {
	case err != nil:
		return limited, err
	case o.Follow:
		return limited, t.follow(ctx)
	case o.Last < 0 && o.To == streams.MaxID:
		return limited, t.printReplacements(ctx, history)
	}
	return limited, nil
}

// keepLast narrows the range to the last matches.
func (t *tail) keepLast(ctx context.Context) (limited bool, _ error) {
	if t.Last < 0 {
		return false, nil
	}
	backward, matches := t.Range, 0
	backward.Reverse = true
	for page, err := range t.session.Pages(ctx, backward) {
		if err != nil {
			return false, err
		}
		for _, e := range page {
			if t.Filter.Matches(e.Fields) {
				matches++
			}
			if matches > t.Last {
				t.From, _ = e.ID.Next()
				return true, nil
			}
		}
	}
	return false, nil
}

func (t *tail) printRange(ctx context.Context) error {
	for page, err := range t.session.Pages(ctx, t.Range) {
		if err != nil {
			return err
		}
		t.warnIfTrimmed(ctx)
		t.warnIfCompacted(ctx)
		if err := t.print(page); err != nil {
			return err
		}
	}
	if t.cursor.Less(t.To) {
		t.warnIfTrimmed(ctx)
	}
	if t.cursor.IsZero() || t.cursor.Less(t.To) {
		t.warnIfCompacted(ctx)
	}
	t.tombstones.CaughtUp()
	return nil
}

// printReplacements extends the range while compaction removes entries. An entry that was removed
// unread has its replacement beyond the range, and the output would lack that key. before is the
// history from before the end of the range was chosen.
func (t *tail) printReplacements(ctx context.Context, before xq.History) error {
	server := t.session.XQ(ctx)
	for {
		now, err := server.History(t.Stream)
		if err != nil || now.Removed == before.Removed {
			return nil // the stream is gone, or the user may not ask
		}
		if compacted, _, _ := server.Compaction(t.Stream); !compacted {
			return nil
		}
		newest, err := t.session.Newest(ctx, t.Stream)
		if err != nil {
			return err
		}
		if !t.To.Less(newest) {
			t.warnIfCompacted(ctx)
			return nil
		}
		if next, _ := t.To.Next(); t.From.Less(next) {
			t.From = next
		}
		t.To, before = newest, now
		if err := t.printRange(ctx); err != nil {
			return err
		}
	}
}

func (t *tail) follow(ctx context.Context) error {
	t.cursor = t.To
	if t.To.Less(t.From) {
		t.cursor, _ = t.From.Prev()
	}
	count, lagging := client.FirstCount, false
	for answered := time.Now(); ctx.Err() == nil; {
		reconnects := t.session.Reconnects()
		reply, err := t.session.Raw(ctx, "XREAD", "COUNT", count, "BLOCK", block.Milliseconds(), "STREAMS", t.Stream, t.cursor)
		if err != nil {
			return err
		}
		// A reader that keeps up is not warned, although a queue deletes each entry soon after it.
		if lagging || reconnects != t.session.Reconnects() || time.Since(answered) > block+time.Second {
			t.warnIfTrimmed(ctx)
		}
		if lagging || time.Since(answered) > xq.SafePause {
			t.warnIfCompacted(ctx)
		}
		answered = time.Now()
		page := client.EntriesOfRead(reply)
		if err := t.print(page); err != nil {
			return err
		}
		lagging = len(page) == count || time.Since(answered) > 100*time.Millisecond
		count = max(client.NextCount(len(page), len(reply)), client.FirstCount)
	}
	return nil
}

func (t *tail) print(page []client.Entry) error {
	t.lines = t.lines[:0]
	for i := range page {
		t.cursor = page[i].ID
		if t.Filter.Matches(page[i].Fields) {
			t.lines = t.Format(&page[i], t.lines)
		}
	}
	if len(t.lines) == 0 {
		return client.CheckPipe(t.out)
	}
	_, err := t.out.Write(t.lines)
	return err
}

func (t *tail) warnIfTrimmed(ctx context.Context) {
	if !t.cursor.IsZero() && t.trimmedPast(ctx) {
		t.session.Server.Notify(fmt.Sprintf("Warning: entries after %s may have been trimmed unread.", t.cursor))
	}
}

// warnIfCompacted is called after a read, before the cursor moves.
func (t *tail) warnIfCompacted(ctx context.Context) {
	position := t.cursor
	if position.Less(t.resumed) {
		position = t.resumed
	}
	// After an error the stream is gone, the server is a Redis, or the user may not ask.
	if missed, _ := t.tombstones.Missed(t.session.XQ(ctx), position); missed {
		t.session.Server.Notify(fmt.Sprintf("Warning: deletions of keys after %s may have been compacted unread. "+
			"To rebuild state, start again with --all.", position))
	}
}

// trimmedPast reports whether a trim has reached the cursor. Only a topic records how far it went.
func (t *tail) trimmedPast(ctx context.Context) bool {
	afterCursor := func(text string) bool {
		id, _ := streams.ParseID([]byte(text), 0)
		return t.cursor.Less(id)
	}
	if trimmed, err := t.session.XQ(ctx).Trimmed(t.Stream); err == nil {
		changed := trimmed != t.trimmed
		t.trimmed = trimmed
		return changed && afterCursor(trimmed)
	}
	if older, err := t.session.Do(ctx, "XREVRANGE", t.Stream, t.cursor, "-", "COUNT", 1).Slice(); err != nil || len(older) > 0 {
		return t.session.XQ(ctx).GapAfter(t.Stream, t.cursor)
	}
	info, err := t.session.Do(ctx, "XINFO", "STREAM", t.Stream).Result()
	return err != nil || afterCursor(redisconn.FieldsOf(info).Text("last-generated-id"))
}

package xq

import (
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/streams"
)

// SafePause is a time between two reads in which no tombstone can be both added and compacted,
// whatever COMPACTAFTER is: that takes two passes of compaction.
const SafePause = 250 * time.Millisecond

// History counts what a stream has lost.
type History struct {
	Removed    int64      // entries that were deleted, trimmed or compacted
	MaxDeleted streams.ID // the highest ID of a compacted tombstone, or of an entry deleted by XDEL or after a held job
}

// History runs XINFO STREAM.
func (c Client) History(stream string) (History, error) {
	reply, err := c.Do("XINFO", "STREAM", stream).Result()
	f := redisconn.FieldsOf(reply)
	id, _ := streams.ParseID([]byte(f.Text("max-deleted-entry-id")), 0) // Redis 6 lacks the field
	return History{Removed: f.Int("entries-added") - f.Int("length"), MaxDeleted: id}, err
}

// Compaction returns whether a stream has COMPACTBY, and its COMPACTAFTER in ms.
func (c Client) Compaction(stream string) (compacted bool, after int64, err error) {
	info, err := c.Info(stream)
	_, compacted = queueopts.Get(info.Settings, "COMPACTBY")
	return compacted, queueopts.Number(info.Settings, "COMPACTAFTER", keyed.DefaultCompactAfter), err
}

// TombstoneWatch detects that a reader without a group may have missed the deletion of a key, because
// compaction has removed a tombstone beyond its position.
type TombstoneWatch struct {
	AtStart History // as of WatchNew

	stream  string
	began   time.Time  // of WatchNew; zero for a reader that resumes
	known   streams.ID // the last MaxDeleted
	settled streams.ID // deletions up to this ID are reported, or do not concern the reader
}

// WatchResumed returns the watch for a reader that may have received entries at any earlier time.
func WatchResumed(stream string) *TombstoneWatch { return &TombstoneWatch{stream: stream} }

// WatchNew returns the watch for a reader that is about to receive its first entries.
func (c Client) WatchNew(stream string) *TombstoneWatch {
	began := time.Now().Round(0) // the monotonic clock stops during a suspend
	h, _ := c.History(stream)    // without a history, any removal counts as new
	return &TombstoneWatch{stream: stream, began: began, AtStart: h, known: h.MaxDeleted}
}

// CaughtUp records that the reader has reached the end of the stream, whose last entry may be older
// than a removed tombstone.
func (w *TombstoneWatch) CaughtUp() { w.settled = w.known }

// Missed is called after a read, with the ID after which that read began. It reports each loss once.
func (w *TombstoneWatch) Missed(c Client, position streams.ID) (bool, error) {
	if position.IsZero() {
		return false, nil
	}
	h, err := c.History(w.stream)
	if err != nil {
		return false, err
	}
	w.known = h.MaxDeleted
	isNew := !w.began.IsZero()
	isBehind := position.Less(h.MaxDeleted) && w.settled.Less(h.MaxDeleted)
	if !isBehind || (isNew && h == w.AtStart) {
		return false, nil
	}
	compacted, after, err := c.Compaction(w.stream)
	if err != nil {
		return false, err
	}
	// A tombstone outlasts by COMPACTAFTER every entry of its key that a new reader can have received.
	if compacted && isNew && time.Since(w.began).Milliseconds() < after {
		return false, nil
	}
	w.settled = h.MaxDeleted
	return compacted, nil
}

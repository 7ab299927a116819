package keyspace

import (
	"github.com/millrace-io/millrace/internal/state/keyed"
	"github.com/millrace-io/millrace/streams"
)

// The methods in this file hide those of the embedded stream that delete entries, so that no caller
// can leave the index by key out of date.

// Index returns the index by key, or nil if the stream has neither UNIQUEBY nor COMPACTBY. It may be
// modified if the stream came from StreamForWrite or PutStream.
func (s *StreamValue) Index() *keyed.Index { return s.index }

// Delete is streams.Stream.Delete.
func (s *StreamValue) Delete(id streams.ID) bool { return s.unindexIf(s.Stream.Delete(id), id) }

// Drop is streams.Stream.Drop.
func (s *StreamValue) Drop(id streams.ID) bool { return s.unindexIf(s.Stream.Drop(id), id) }

// DropCompacted is streams.DropAll, for entries that have left the index already.
func (s *StreamValue) DropCompacted(ids []streams.ID) {
	streams.DropAll(s.Stream, ids)
	for _, id := range ids {
		s.noteDeleted(id, id)
	}
}

func (s *StreamValue) unindexIf(deleted bool, id streams.ID) bool {
	if deleted && s.index != nil {
		s.index.Remove(id)
	}
	if deleted {
		s.noteDeleted(id, id)
	}
	return deleted
}

// DropPack is streams.Stream.DropPack.
func (s *StreamValue) DropPack(first streams.ID) {
	s.unindexRange(first, s.PacksBetween(first, first)[0].Last)
	s.Stream.DropPack(first)
}

func (s *StreamValue) unindexRange(first, last streams.ID) {
	if s.index != nil {
		s.index.RemoveRange(first, last)
	}
	s.noteDeleted(first, last)
}

// Trim is streams.TrimHead. It also covers a preceding streams.TrimPacks.
func (s *StreamValue) Trim(t streams.Trim, lim streams.Limits) (removed uint64, last streams.ID) {
	removed, last = streams.TrimHead(s.Stream, t, lim)
	if s.index != nil {
		beforeKept := streams.MaxID
		if s.Len() > 0 {
			beforeKept, _ = s.FirstID().Prev()
		}
		s.index.RemoveRange(streams.MinID, beforeKept)
	}
	return removed, last
}

// TrimWholePacks is streams.TrimWholePacks.
func (s *StreamValue) TrimWholePacks(t streams.Trim, p streams.TrimRange, whole streams.WholePacks) streams.WholeTrim {
	result := streams.TrimWholePacks(s.Stream, t, p, whole)
	for _, span := range result.Removed {
		s.unindexRange(span.First, span.Last)
	}
	return result
}

// TrimPart is streams.TrimPart.
func (s *StreamValue) TrimPart(t streams.Trim, lim streams.Limits, p streams.TrimRange, shouldRemove func(streams.ID) bool) (removed uint64, rest streams.ID) {
	return streams.TrimPart(s.Stream, t, lim, p, func(id streams.ID) bool { return s.unindexIf(shouldRemove(id), id) })
}

// CloseJobs closes the open jobs up to an ID, if the stream has UNIQUEBY.
func (s *StreamValue) CloseJobs(upTo streams.ID) {
	if s.index != nil && s.index.Unique {
		s.index.RemoveRange(streams.MinID, upTo)
	}
}

// resetIndex gives the stream a new index, after its entries were replaced.
func (s *StreamValue) resetIndex() {
	if s.index != nil {
		s.index = keyed.New(s.index.Settings, s.Stream)
	}
}

// HasReplaced reports whether the index has replaced entries. A new index could differ from such a one:
// it would take a replaced entry for the latest if the later ones were deleted.
func (s *StreamValue) HasReplaced() bool {
	return s.index != nil && s.index.Stats(s.Stream).Replaced > 0
}

func (s *StreamValue) checkIndex() error {
	if s.index == nil {
		return nil
	}
	return s.index.Check(s.Stream)
}

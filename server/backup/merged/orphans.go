package merged

import (
	"iter"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// WithoutOrphans filters the entries of a stream or of its shards, for a copy that lacks the index by
// key. It omits and counts the replaced values of keys whose latest entry was deleted: in the copy,
// they would be the latest again. Tombstones stay, because a group may still need them.
func WithoutOrphans(entries iter.Seq2[streams.ID, [][]byte], shards ...*keyspace.StreamValue) (kept iter.Seq2[streams.ID, [][]byte], omitted uint64) {
	shards = slices.DeleteFunc(slices.Clone(shards), func(s *keyspace.StreamValue) bool { return !s.HasReplaced() })
	if len(shards) == 0 {
		return entries, 0
	}
	isOrphan := func(id streams.ID, fields [][]byte) bool {
		return slices.ContainsFunc(shards, func(s *keyspace.StreamValue) bool {
			return s.Index().Orphaned(id, fields) && !s.Index().IsTombstone(fields, feature.Newest)
		})
	}
	for id, fields := range entries {
		if isOrphan(id, fields) {
			omitted++
		}
	}
	return func(yield func(streams.ID, [][]byte) bool) {
		entries(func(id streams.ID, fields [][]byte) bool { return isOrphan(id, fields) || yield(id, fields) })
	}, omitted
}

package commands

import (
	"cmp"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// The tail of a large stream stays in memory, because most readers are there. The tail is 1/tailDivisor of the stream, up to
	// maxTailBytes.
	tailDivisor  = 8
	maxTailBytes = 1 << 20
	// sampledStreams is how many streams are compared to find the largest ones, or at most to find the idlest.
	sampledStreams = 2 * MaxPackRanges
	// maxPackedAtOnce is approximately how many bytes one command moves to disk.
	maxPackedAtOnce = packsAtOnce * maxPackBytes
)

// NextPacks returns the internal commands that move about the given number of bytes to disk, up to the limit for one log entry. While
// large streams have most of the entries in memory, it selects the oldest entries of the largest. Otherwise it selects all entries of
// the streams that have been idle the longest. It has the same concurrency rules as Read.
func (m *Machine) NextPacks(bytes int64) [][][]byte {
	bytes = min(max(bytes, maxPackBytes), maxPackedAtOnce)
	var ranges []PackRange
	sums, shared := m.state.StreamSums(), m.level >= feature.SharedPacks
	if !shared || sums.Large > sums.Recent/2 {
		all := m.state.SampleLarge(sampledStreams)
		slices.SortFunc(all, func(a, b keyspace.Candidate) int { return cmp.Compare(b.Stream.SealedBytes(), a.Stream.SealedBytes()) })
		ranges = selectRanges(all, bytes, oldestEntries)
	}
	if shared && len(ranges) == 0 {
		all := m.state.SampleRecent(sampleSize(bytes, sums))
		slices.SortFunc(all, func(a, b keyspace.Candidate) int { return cmp.Compare(b.Idle, a.Idle) })
		ranges = selectRanges(all[:(len(all)+1)/2], bytes, allEntries)
	}
	return packCommands(m, ranges)
}

// sampleSize returns twice the number of average streams that hold so many bytes, within limits. Each costs a lookup under the lock.
func sampleSize(bytes int64, sums keyspace.StreamSums) int {
	return int(min(64+2*bytes*sums.Warm/max(sums.Recent, 1), sampledStreams))
}

// PackAll is like NextPacks, but selects any entries. The last chunk of each stream stays in memory, unless tails is set.
func (m *Machine) PackAll(tails bool) [][][]byte {
	if tails && m.level >= feature.SharedPacks {
		return packCommands(m, selectRanges(m.state.SampleRecent(MaxPackRanges), maxPackedAtOnce, allEntries))
	}
	all := m.state.SampleRecent(math.MaxInt32)
	slices.SortFunc(all, func(a, b keyspace.Candidate) int { return cmp.Or(cmp.Compare(a.DB, b.DB), cmp.Compare(a.Name, b.Name)) })
	return packCommands(m, selectRanges(all, maxPackedAtOnce, sealedEntries))
}

// A selector returns up to which ID a stream is packed in order to free at most about the given number of bytes.
type selector func(s *keyspace.StreamValue, bytes int64) (upTo streams.ID, ok bool)

func oldestEntries(s *keyspace.StreamValue, bytes int64) (streams.ID, bool) {
	return s.PackUpTo(bytes, min(s.SealedBytes()/tailDivisor, maxTailBytes))
}

func sealedEntries(s *keyspace.StreamValue, bytes int64) (streams.ID, bool) {
	return s.PackUpTo(bytes, 0)
}

// allEntries returns the current last ID, so the last chunk stays in memory if it grows before the command is applied.
func allEntries(s *keyspace.StreamValue, bytes int64) (streams.ID, bool) {
	if s.SealedBytes() > bytes {
		return sealedEntries(s, bytes)
	}
	return s.LastID(), true
}

func selectRanges(from []keyspace.Candidate, bytes int64, selects selector) (ranges []PackRange) {
	for _, c := range from {
		if bytes <= 0 || len(ranges) == MaxPackRanges {
			break
		}
		if upTo, ok := selects(c.Stream, max(bytes, maxPackBytes)); ok {
			ranges = append(ranges, PackRange{StreamName: c.StreamName, To: upTo})
			bytes -= c.Stream.RecentBytes() + int64(len(c.Name))
		}
	}
	return ranges
}

func packCommands(m *Machine, ranges []PackRange) (all [][][]byte) {
	if m.level >= feature.SharedPacks && len(ranges) > 0 {
		return append(all, Offload(BlockBytes, ranges...))
	}
	for _, r := range ranges {
		all = append(all, Pack(r.StreamName, r.To, maxPackBytes))
	}
	return all
}

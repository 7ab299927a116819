package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// A stream can be larger than memory, so a reply with cold entries needs a limit unless it is streamed.
const (
	// maxColdReply equals the default limit of a connection for any reply.
	maxColdReply = 1 << 30
	// maxColdPage ends a read that the next call continues. Below feature.ColdLimits, it limits all replies.
	maxColdPage = 64 << 20
	// maxPackedDump limits DUMP below feature.ColdLimits.
	maxPackedDump = 512 << 20
	// entryFraming is approximately how much larger an entry is in a reply than in its stream.
	entryFraming = 36
	// freePackSteps is how many steps for packs a script is not charged: more than it can use on
	// reads, which cost 100 steps each. It bounds commands that load many blocks for a short reply.
	freePackSteps int64 = 2 * maxSteps / 100 * stepsPerBlock
)

var (
	errColdReply = errors.New("ERR the reply would exceed 1 GiB: request fewer entries with COUNT")
	errColdDump  = errors.New("ERR DUMP cannot serialize a stream larger than 1 GiB: use millrace backup or millrace export")

	// The errors below feature.ColdLimits.
	errFromPacks = reworded(
		errors.New("ERR the reply would read more than 64 MiB of cold entries from disk: request fewer with COUNT"),
		"ERR this reply can take 64 MiB of old entries from disk at most: ask for fewer with COUNT")
	errPackedDump = reworded(
		errors.New("ERR DUMP cannot serialize a stream larger than 512 MiB that has cold entries: use millrace backup or millrace export"),
		"ERR DUMP can't return a stream of more than 512 MiB with entries on disk: use millrace backup or export")
)

// coldLimit returns how many bytes of cold entries a reply may have if it should be complete.
func coldLimit(c *Call) int {
	if c.BelowLevel(feature.ColdLimits) {
		return maxColdPage
	}
	return maxColdReply
}

// checkColdReply returns an error if a reply with cold entries must not grow any more.
func checkColdReply(c *Call) error {
	switch {
	case c.packs.replyBytes == 0:
	case c.BelowLevel(feature.ColdLimits):
		if c.packs.replyBytes >= maxColdPage {
			return errFromPacks
		}
	case max(c.packs.replyBytes, len(c.Out)-c.replyStart) > maxColdReply:
		return errColdReply
	}
	return nil
}

// coldSize estimates the reply for a range from the index, with framing more bytes for each entry.
// It is 0 unless it meets cold entries, and stops counting above maxColdReply. s may be nil.
func (r rangeOptions) coldSize(s *keyspace.StreamValue, framing int64) (bytes int64) {
	if s == nil || !s.HasPacks() || s.LastPacked().Less(r.start) {
		return 0
	}
	cold, left := false, uint64(r.limit) // unlimited becomes the largest number
	for part, packed := range streams.EstimateRange(s.Stream, r.start, r.end, r.reverse) {
		n := min(part.Entries, left)
		bytes += part.Bytes*int64(n)/int64(part.Entries) + int64(n)*framing
		left -= n
		cold = cold || packed
		if left == 0 || cold && bytes > maxColdReply {
			break
		}
	}
	if !cold {
		return 0
	}
	return bytes
}

// reserveColdRange is reserveColdReply for one range.
func reserveColdRange(c *Call, s *keyspace.StreamValue, r rangeOptions) error {
	if c.HoldsPartition() {
		return nil // a long reply is built on a view, which may stream it
	}
	return reserveColdReply(c, r.coldSize(s, entryFraming))
}

// reserveColdReply rejects ranges of too large a coldSize before any is read. Otherwise it allocates
// a long reply at once, as growing it would need several times its memory.
func reserveColdReply(c *Call, bytes int64) error {
	switch {
	case bytes <= maxReply || c.BelowLevel(feature.ColdLimits):
	case bytes > maxColdReply:
		return errColdReply
	case !c.DiscardReply && int64(cap(c.Out)-len(c.Out)) < bytes:
		c.Out = append(make([]byte, 0, len(c.Out)+int(bytes+bytes/16)+minPartBytes), c.Out...)
	}
	return nil
}

// TooLargeToDump reports whether k is a stream with cold entries that is too large for one RESTORE.
func TooLargeToDump(k *keyspace.Key) bool { return coldDumpSize(k) > maxPackedDump }

func coldDumpSize(k *keyspace.Key) int64 {
	if s := streamOf(k); s != nil && s.HasPacks() {
		return s.EntryBytes()
	}
	return 0
}

// packCost returns what a script pays for the packs that one of its commands has read.
func (r *scriptRun) packCost(steps int) int {
	r.packSteps += int64(steps)
	// A script that holds the partition pays, so that it soon moves to a view.
	if r.call.BelowLevel(feature.ColdLimits) || r.call.HoldsPartition() || r.packSteps > freePackSteps {
		return steps
	}
	return 0
}

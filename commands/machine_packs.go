package commands

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// The internal commands that move stream entries between memory (chunks) and disk (packs). Neither changes a key's version or wakes a
// client.
//
//	pack db key upto bytes   packs the sealed chunks up to an ID, into packs of about the given size
//	unpack db key first      converts the pack that starts at the given ID back into chunks
const (
	internalPack   = "pack"
	internalUnpack = "unpack"
)

const (
	// packsAtOnce is the maximum number of packs (blocks of stream entries on disk) that one command creates. Pack numbers are derived
	// from it.
	packsAtOnce = 32
	// maxPackBytes is the size at which a pack (a block of stream entries on disk) is complete, and the next one begins.
	maxPackBytes = 256 << 10
)

// SetGroup sets the Raft group whose log the machine applies. The group is part of the number of every pack (block of stream entries
// on disk) that the machine creates.
func (m *Machine) SetGroup(group uint32) { m.group = group }

// OnWait sets a hook that wraps every disk read that a command makes while it holds the partition lock. The hook must call load.
func (m *Machine) OnWait(fn func(load func())) { m.waits = fn }

// Pack returns the internal command that moves a stream's entries up to an ID to disk, in packs of about the given size.
func Pack(of keyspace.StreamName, upTo streams.ID, bytes int64) [][]byte {
	return append(packCommand(internalPack, of, upTo), strconv.AppendInt(nil, bytes, 10))
}

// Unpack returns the internal command that moves the entries of the pack that starts at first from disk back into memory.
func Unpack(of keyspace.StreamName, first streams.ID) [][]byte {
	return packCommand(internalUnpack, of, first)
}

func packCommand(name string, of keyspace.StreamName, id streams.ID) [][]byte {
	return [][]byte{[]byte(name), strconv.AppendInt(nil, int64(of.DB), 10), []byte(of.Name), id.AppendText(nil)}
}

// packNumber returns the number of the first pack that the current command creates.
func (m *Machine) packNumber() streams.PackNumber {
	at := m.state.Version()
	return streams.PackNumber{Group: m.group, Index: at.Index, Count: at.Ordinal * packsAtOnce}
}

func applyPack(m *Machine, args [][]byte) error {
	if len(args) != 4 {
		return ErrSyntax
	}
	bytes, ok := ParseInt(args[3])
	if !ok {
		return ErrSyntax
	}
	s, upTo, err := m.streamAndID(args)
	if s != nil {
		s.NotePacks(s.Pack(streams.Packing{UpTo: upTo, MaxBytes: bytes, MaxPacks: packsAtOnce, Number: m.packNumber()}))
	}
	return err
}

func applyUnpack(m *Machine, args [][]byte) error {
	if len(args) != 3 {
		return ErrSyntax
	}
	s, first, err := m.streamAndID(args)
	switch {
	case s == nil:
	case m.level >= feature.RepackKeepsSize:
		s.UnpackWithinSize(first)
	default:
		s.Unpack(first)
	}
	return err
}

// streamAndID returns the writable stream and the ID that the first three arguments name. The stream is nil if it no longer exists.
func (m *Machine) streamAndID(args [][]byte) (*keyspace.StreamValue, streams.ID, error) {
	db, err := strconv.Atoi(string(args[0]))
	if err != nil || m.state.DB(db) == nil {
		return nil, streams.ID{}, ErrDBIndex
	}
	id, err := parseID(args[2])
	if err != nil {
		return nil, id, err
	}
	_, s, _ := m.applying(&Request{DBIndex: db}, nil).StreamForWrite(args[1])
	return s, id, nil
}

// The internal commands that create shared packs. Each has any number of ranges, and bytes is the size of a block.
//
//	offload bytes [db key from to ...]   packs the chunks in memory that lie within the ranges, including a stream's last one
//	repack bytes [db key from to ...]    also moves the packs and blocks within the ranges to the new packs
const (
	internalOffload = "offload"
	internalRepack  = "repack"

	// BlockBytes is the size at which a block is closed. With the default chunks, it then has about 16 KiB.
	BlockBytes    = 14 << 10
	blocksPerPack = maxPackBytes / BlockBytes
	// MaxPackRanges is the number of ranges that one command can process in a few milliseconds.
	MaxPackRanges = 2048
)

// PackRange is a range of IDs in a stream.
type PackRange struct {
	keyspace.StreamName
	From, To streams.ID
}

// Offload returns the internal command that moves entries from memory to shared packs.
func Offload(blockBytes int64, ranges ...PackRange) [][]byte {
	return rangesCommand(internalOffload, blockBytes, ranges)
}

// Repack returns the internal command that moves entries from their packs to new, shared ones.
func Repack(blockBytes int64, ranges ...PackRange) [][]byte {
	return rangesCommand(internalRepack, blockBytes, ranges)
}

func rangesCommand(name string, blockBytes int64, ranges []PackRange) [][]byte {
	return appendRanges([][]byte{[]byte(name), strconv.AppendInt(nil, blockBytes, 10)}, ranges)
}

func appendRanges(args [][]byte, ranges []PackRange) [][]byte {
	args = slices.Grow(args, 4*len(ranges))
	for _, r := range ranges {
		args = append(args, strconv.AppendInt(nil, int64(r.DB), 10), []byte(r.Name), r.From.AppendText(nil), r.To.AppendText(nil))
	}
	return args
}

// parseRanges parses the arguments of offload or repack.
func parseRanges(args [][]byte) (blockBytes int64, ranges []PackRange, err error) {
	if len(args) == 0 {
		return 0, nil, ErrSyntax
	}
	blockBytes, err = ParseInteger(args[0])
	ranges, listErr := parseRangeList(args[1:])
	return blockBytes, ranges, cmp.Or(err, listErr)
}

// parseRangeList is the inverse of appendRanges.
func parseRangeList(args [][]byte) (ranges []PackRange, err error) {
	if len(args)%4 != 0 {
		return nil, ErrSyntax
	}
	ranges = make([]PackRange, 0, len(args)/4)
	for one := range slices.Chunk(args, 4) {
		db, dbErr := ParseInteger(one[0])
		from, fromErr := parseID(one[2])
		to, toErr := parseID(one[3])
		err = cmp.Or(err, dbErr, fromErr, toErr)
		ranges = append(ranges, PackRange{keyspace.StreamName{DB: int(db), Name: string(one[1])}, from, to})
	}
	return ranges, err
}

// applyRanges returns the implementation of offload or repack.
func applyRanges(add func(b *streams.PackBuilder, s *streams.Stream, from, to streams.ID)) func(*Machine, [][]byte) error {
	return func(m *Machine, args [][]byte) error {
		blockBytes, ranges, err := parseRanges(args)
		if err != nil {
			return err
		}
		b := streams.PackBuilder{BlockBytes: blockBytes, PackBytes: blocksPerPack * blockBytes, Number: m.packNumber(), MaxPacks: packsAtOnce}
		b.WithinSize = m.level >= feature.RepackKeepsSize
		for _, r := range ranges {
			_, s, _ := m.applying(&Request{DBIndex: r.DB}, nil).StreamForWrite([]byte(r.Name))
			if s == nil {
				continue
			}
			before := len(b.Packs())
			add(&b, s.Stream, r.From, r.To)
			s.NotePacks(b.Packs()[before:])
		}
		return nil
	}
}

func prefetchRepack(pr *Prefetcher, args [][]byte) {
	_, ranges, _ := parseRanges(args[1:])
	for _, r := range ranges {
		if s := pr.streams(r.DB, []byte(r.Name)); s != nil {
			pr.watched(s).LoadPacks(r.From, r.To)
		}
	}
}

package commands

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// The internal commands that create shared packs. Each has any number of ranges, and bytes is the size of a block.
//
//	offload bytes [db key from to ...]   packs the chunks in memory that lie within the ranges, including a stream's last one
//	repack bytes [db key from to ...]    also moves the packs and blocks within the ranges to the new packs
const (
	internalOffload = "offload"
	internalRepack  = "repack"

	// LevelSharedPacks is the feature level of these commands.
	LevelSharedPacks = 4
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
	args := append(make([][]byte, 0, 2+4*len(ranges)), []byte(name), strconv.AppendInt(nil, blockBytes, 10))
	for _, r := range ranges {
		args = append(args, strconv.AppendInt(nil, int64(r.DB), 10), []byte(r.Name), r.From.AppendText(nil), r.To.AppendText(nil))
	}
	return args
}

// parseRanges parses the arguments of offload or repack.
func parseRanges(args [][]byte) (blockBytes int64, ranges []PackRange, err error) {
	if len(args)%4 != 1 {
		return 0, nil, ErrSyntax
	}
	blockBytes, err = ParseInteger(args[0])
	ranges = make([]PackRange, 0, len(args)/4)
	for one := range slices.Chunk(args[1:], 4) {
		db, dbErr := ParseInteger(one[0])
		from, fromErr := parseID(one[2])
		to, toErr := parseID(one[3])
		err = cmp.Or(err, dbErr, fromErr, toErr)
		ranges = append(ranges, PackRange{keyspace.StreamName{DB: int(db), Name: string(one[1])}, from, to})
	}
	return blockBytes, ranges, err
}

// applyRanges returns the implementation of offload or repack.
func applyRanges(add func(b *streams.PackBuilder, s *streams.Stream, from, to streams.ID)) func(*Machine, [][]byte) error {
	return func(m *Machine, args [][]byte) error {
		blockBytes, ranges, err := parseRanges(args)
		if err != nil {
			return err
		}
		b := streams.PackBuilder{BlockBytes: blockBytes, PackBytes: blocksPerPack * blockBytes, Number: m.packNumber(), MaxPacks: packsAtOnce}
		for _, r := range ranges {
			_, s, _ := m.applying(Request{DBIndex: r.DB}, nil).StreamForWrite([]byte(r.Name))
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

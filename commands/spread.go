package commands

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/resp/wire"
)

// Spread defines the scatter-gather execution of a command whose keys span partitions. Each partition runs the command on its own
// keys, and the replies are merged. The command is atomic within each partition, but not across partitions.
type Spread struct {
	// split returns the arguments for a partition that owns the keys at the indexes in some. It is nil for commands without keys,
	// where all partitions get the same arguments.
	split func(args [][]byte, all []Key, some []int) [][]byte
	// merge merges the replies of the partitions into one. None of them is an error.
	merge func(m *merging, out []byte) []byte
	// mergesUnresolved makes an exception for the replies that IsUnresolved recognizes.
	mergesUnresolved bool
	// partly, if non-nil, replaces the error if other partitions have succeeded.
	partly error
	// rounds, if non-nil, makes the command run in two phases (see Rounds): all partitions are probed before any of them is modified.
	// Otherwise all partitions run the command concurrently.
	rounds func(cmd *Command, args [][]byte, proto wire.Proto) (Rounds, error)
}

// SpreadPart is one partition's share of a command that spans partitions.
type SpreadPart struct {
	Keys  []int  // indexes of its keys among the arguments, ascending
	Reply []byte // the partition's raw reply
}

// merging is the input of a merge.
type merging struct {
	args  [][]byte
	proto wire.Proto
	parts []SpreadPart
}

// InRounds reports whether the command must probe all partitions before it consumes from any; see Rounds.
func (s *Spread) InRounds() bool { return s.rounds != nil }

// Rounds returns the builder of the command's probe and consume requests. The caller has validated the arguments.
func (s *Spread) Rounds(cmd *Command, args [][]byte, proto wire.Proto) (Rounds, error) {
	return s.rounds(cmd, args, proto)
}

// Split returns the arguments for the partition that has some of the keys.
func (s *Spread) Split(args [][]byte, all []Key, some []int) [][]byte {
	if s.split == nil {
		return args
	}
	return s.split(args, all, some)
}

// Merge merges the replies of the partitions into one. If any of them is an error, the
// first error is the reply.
func (s *Spread) Merge(args [][]byte, proto wire.Proto, parts []SpreadPart) []byte {
	for _, p := range parts {
		if IsError(p.Reply) && !(s.mergesUnresolved && IsUnresolved(p.Reply)) {
			if s.partly != nil && slices.ContainsFunc(parts, func(p SpreadPart) bool { return !IsError(p.Reply) }) {
				return AppendError(nil, fmt.Errorf("%w (%s)", s.partly, bytes.TrimSpace(p.Reply[1:])))
			}
			return p.Reply
		}
	}
	return s.merge(&merging{args: args, proto: proto, parts: parts}, nil)
}

// The merge strategies. spreadSum and spreadCount add up numbers, spreadOK returns a single OK, spreadNames concatenates arrays, and
// spreadAny picks one reply. SpreadList, spreadRead and spreadGroup put the reply for each key or stream in argument order.
var (
	spreadSum    = &Spread{split: splitKeys, merge: mergeSum}
	spreadDelete = &Spread{split: splitKeys, merge: mergeDeleted, mergesUnresolved: true}
	spreadCount  = &Spread{merge: mergeSum}
	spreadOK     = &Spread{merge: func(m *merging, out []byte) []byte { return append(out, m.parts[0].Reply...) }}
	spreadNames  = &Spread{merge: mergeLists}
	spreadAny    = &Spread{merge: mergeAny}
	SpreadList   = &Spread{split: splitKeys, merge: mergeByKey}
	spreadRead   = &Spread{split: splitStreams, merge: mergeReads}
	spreadAll    = &Spread{merge: mergeAll}
	spreadSame   = &Spread{merge: mergeSame}
	spreadGroup  = &Spread{merge: mergeStreams, rounds: newGroupRead}
	SpreadPop    = &Spread{merge: mergeAny, rounds: newPopRounds}
)

// splitKeys implements Spread.split for commands whose last arguments are the keys.
func splitKeys(args [][]byte, all []Key, some []int) [][]byte {
	first := all[0].Index
	part := append(make([][]byte, 0, first+len(some)), args[:first]...)
	for _, i := range some {
		part = append(part, args[i])
	}
	return part
}

func mergeSum(m *merging, out []byte) []byte {
	total := int64(0)
	for _, p := range m.parts {
		n, _ := strconv.ParseInt(string(bytes.TrimSpace(p.Reply[1:])), 10, 64) // the server generated the reply, so it is a number
		total += n
	}
	return wire.AppendInt(out, total)
}

// mergeDeleted is mergeSum for DEL, whose parts may have left topics to the router.
func mergeDeleted(m *merging, out []byte) []byte {
	total, appendTotal := int64(0), wire.AppendInt
	for _, p := range m.parts {
		n, _ := DeletedBesideTopics(p.Reply)
		if IsUnresolved(p.Reply) {
			appendTotal = appendTopicsRemain
		} else {
			n, _ = ParseInt(bytes.TrimSpace(p.Reply[1:]))
		}
		total += n
	}
	return appendTotal(out, total)
}

func mergeLists(m *merging, out []byte) []byte {
	total := 0
	for _, p := range m.parts {
		n, _ := wire.Head(p.Reply)
		total += n
	}
	out = wire.AppendArray(out, total)
	for _, p := range m.parts {
		_, rest := wire.Head(p.Reply)
		out = append(out, rest...)
	}
	return out
}

// mergeAny returns the first non-null reply.
func mergeAny(m *merging, out []byte) []byte {
	for _, p := range m.parts {
		if !IsNull(p.Reply) {
			return append(out, p.Reply...)
		}
	}
	return append(out, m.parts[0].Reply...)
}

// mergeAll computes the element-wise AND of arrays of ones and zeros.
func mergeAll(m *merging, out []byte) []byte {
	all := bytes.Clone(m.parts[0].Reply)
	for _, p := range m.parts[1:] {
		for i := range all {
			all[i] = min(all[i], p.Reply[i]) // the replies differ only in these digits
		}
	}
	return append(out, all...)
}

// mergeSame returns the elements that are in all of the arrays.
func mergeSame(m *merging, out []byte) []byte {
	var same [][]byte
	for n, rest := wire.Head(m.parts[0].Reply); n > 0; n-- {
		element := rest[:wire.Len(rest)]
		rest = rest[len(element):]
		if !slices.ContainsFunc(m.parts, func(p SpreadPart) bool { return !bytes.Contains(p.Reply, element) }) {
			same = append(same, element)
		}
	}
	return append(wire.AppendArray(out, len(same)), bytes.Join(same, nil)...)
}

// replyOf is the part of a reply that belongs to a key.
type replyOf struct {
	key  int // index among the arguments
	text []byte
}

// mergeByKey orders the per-key replies by the position of the keys in the arguments.
func mergeByKey(m *merging, out []byte) []byte {
	var all []replyOf
	for _, p := range m.parts {
		_, rest := wire.Head(p.Reply)
		for _, i := range p.Keys {
			n := wire.Len(rest)
			all = append(all, replyOf{i, rest[:n]})
			rest = rest[n:]
		}
	}
	slices.SortFunc(all, func(a, b replyOf) int { return a.key - b.key })
	out = wire.AppendArray(out, len(all))
	for _, r := range all {
		out = append(out, r.text...)
	}
	return out
}

// IsError reports whether a reply is an error.
func IsError(reply []byte) bool { return len(reply) > 0 && reply[0] == '-' }

// IsNull reports whether a reply is null, in either protocol.
func IsNull(reply []byte) bool {
	return len(reply) == 0 || reply[0] == '_' || len(reply) > 1 && reply[1] == '-' && (reply[0] == '*' || reply[0] == '$')
}

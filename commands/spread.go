package commands

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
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
	// partly, if non-nil, replaces the error if other partitions may have changed.
	partly error
	// fences is set for a command without keys that would undo later writes if a partition ran it late.
	fences bool
	// check, if non-nil, returns the error with which such a command would fail in only some partitions.
	check func(c *Call, args [][]byte) error
	// alreadyDone, if non-nil, is the error of a partition that an earlier attempt has changed. It is the reply only if all return it.
	alreadyDone error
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

// Destructive reports whether the command deletes or replaces data, so that it should run in all of its partitions or in none.
func (s *Spread) Destructive() bool { return s.partly != nil }

// Fences reports whether a partition must reject writes between preparing the command and running it.
func (s *Spread) Fences() bool { return s.fences }

// Merge merges the replies of the partitions into one. If any of them is an error, the first error is
// the reply, or UNCERTAIN if a destructive command may have had an effect.
func (s *Spread) Merge(args [][]byte, proto wire.Proto, parts []SpreadPart) []byte {
	parts = s.withoutAlreadyDone(parts)
	for _, p := range parts {
		switch {
		case len(p.Reply) == 0 && s.Destructive(): // the partition has stopped
			return AppendError(nil, s.partly)
		case !IsError(p.Reply), s.mergesUnresolved && IsUnresolved(p.Reply):
		case s.Destructive() && slices.ContainsFunc(parts, mayHaveChanged):
			return AppendError(nil, fmt.Errorf("%w (%s)", s.partly, bytes.TrimSpace(p.Reply[1:])))
		default:
			return p.Reply
		}
	}
	return s.merge(&merging{args: args, proto: proto, parts: parts}, nil)
}

func (s *Spread) withoutAlreadyDone(parts []SpreadPart) []SpreadPart {
	if s.alreadyDone == nil {
		return parts
	}
	done := AppendError(nil, s.alreadyDone)
	others := slices.DeleteFunc(slices.Clone(parts), func(p SpreadPart) bool { return bytes.Equal(p.Reply, done) })
	if len(others) == 0 {
		return parts
	}
	return others
}

// mayHaveChanged reports whether a destructive command may have had an effect in a partition.
func mayHaveChanged(p SpreadPart) bool {
	if !IsError(p.Reply) {
		return string(p.Reply) != ":0\r\n"
	}
	deleted, _ := DeletedBesideTopics(p.Reply)
	return deleted > 0 || bytes.HasPrefix(p.Reply, []byte("-UNCERTAIN"))
}

var (
	errDeletedPartly = errors.New("UNCERTAIN not all partitions have confirmed the deletion: repeat the command")
	errLoadedPartly  = errors.New("UNCERTAIN not all partitions have confirmed the change: repeat the command, with REPLACE if the library exists")
)

// The merge strategies. spreadSum and spreadCount add up numbers, spreadOK returns a single OK, spreadNames concatenates arrays, and
// spreadAny picks one reply. SpreadList, spreadRead and spreadGroup put the reply for each key or stream in argument order.
var (
	spreadSum    = &Spread{split: splitKeys, merge: mergeSum}
	spreadDelete = &Spread{split: splitKeys, merge: mergeDeleted, mergesUnresolved: true, partly: errDeletedPartly}
	spreadCount  = &Spread{merge: mergeSum}
	spreadOK     = &Spread{merge: func(m *merging, out []byte) []byte { return append(out, m.parts[0].Reply...) }}
	spreadFlush  = &Spread{merge: spreadOK.merge, partly: errDeletedPartly, fences: true}
	spreadLoad   = &Spread{merge: spreadOK.merge, partly: errLoadedPartly}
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

// Rounds builds the requests of a command that consumes from keys in several partitions, such as XREADGROUP or BLPOP. The first round
// (Probe) only checks what is available, so that an error in one partition is detected before another partition delivers anything. In
// the second round (Consume), the partitions with data deliver it, concurrently, or sequentially if order matters. Rounds is not safe
// for concurrent use.
type Rounds interface {
	// Blocks reports whether the command blocks if no data is available, and for how long. 0 means no timeout.
	Blocks() (time.Duration, bool)
	// InTurn reports whether the keys must be consumed sequentially, in argument order.
	InTurn() bool
	// OneByOne reports whether sequential consumption needs a separate request for each key.
	OneByOne() bool
	// Probe returns the request that checks the keys at the given indexes for data. If there is none, the request blocks for the
	// remaining time.
	Probe(keys []int, left time.Duration) [][]byte
	// Consume returns the request that consumes from the given keys, or nil if the command needs nothing more. The request runs as if in
	// a transaction, so it never blocks.
	Consume(keys []int) [][]byte
	// Consumed must be called with the reply to each Consume request.
	Consumed(reply []byte)
}

// popRounds is a blocking pop whose keys span partitions. The first non-empty key wins, so the keys are tried in order until one
// yields an element.
type popRounds struct {
	args        [][]byte
	first, last int // argument indexes of the first and the last key
	at          int // the index of the timeout
	count       int // the index of the number of keys, 0 if there is none
	wait        time.Duration
	popped      bool
}

func newPopRounds(cmd *Command, args [][]byte, _ wire.Proto) (Rounds, error) {
	var keys Keys
	all := keys.Of(cmd, args)
	p := &popRounds{args: args, first: all[0].Index, last: all[len(all)-1].Index, at: len(args) - 1}
	if cmd.Keys[0].Counted {
		p.at, p.count = 1, cmd.Keys[0].Begin
	}
	var err error
	p.wait, err = ParseSeconds(args[p.at])
	return p, err
}

// Blocks implements Rounds.
func (p *popRounds) Blocks() (time.Duration, bool) { return p.wait, true }

// InTurn implements Rounds.
func (p *popRounds) InTurn() bool { return true }

// OneByOne implements Rounds.
func (p *popRounds) OneByOne() bool { return false }

// Probe implements Rounds.
func (p *popRounds) Probe(keys []int, left time.Duration) [][]byte {
	return p.part(keys, strconv.AppendFloat(nil, left.Seconds(), 'f', -1, 64))
}

// Consume implements Rounds.
func (p *popRounds) Consume(keys []int) [][]byte {
	if p.popped {
		return nil
	}
	return p.part(keys, p.args[p.at])
}

// Consumed implements Rounds.
func (p *popRounds) Consumed(reply []byte) { p.popped = p.popped || !IsNull(reply) }

// part returns the command's arguments for a subset of its keys.
func (p *popRounds) part(some []int, timeout []byte) [][]byte {
	part := append(make([][]byte, 0, len(p.args)), p.args[:p.first]...)
	for _, i := range some {
		part = append(part, p.args[i])
	}
	part = append(part, p.args[p.last+1:]...)
	if p.count > 0 {
		part[p.count] = strconv.AppendInt(nil, int64(len(some)), 10)
		part[p.at] = timeout
	} else {
		part[len(part)-1] = timeout
	}
	return part
}

// ScansSlots reports whether the command iterates over keys in slot order, with a cursor.
func (c *Command) ScansSlots() bool { return c.Name == scan.Name && c.container == nil }

// ScanPage accumulates the reply of a SCAN that may span partitions.
type ScanPage struct {
	Cursors keyspace.Cursors
	Cursor  uint64 // 0 when the scan is complete
	Count   int
	names   []byte
}

// From returns the slot at which a SCAN resumes, and its COUNT. The caller has validated the arguments.
func (p *ScanPage) From(args [][]byte) (slot uint16, count int) {
	o, _ := parseScan(args)
	return p.Cursors.Slot(o.cursor), o.count
}

// ArgsAt returns the arguments of a SCAN that resumes at the start of a slot.
func (p *ScanPage) ArgsAt(args [][]byte, slot uint16) [][]byte {
	on := append([][]byte(nil), args...)
	on[1] = strconv.AppendUint(nil, p.Cursors.At(slot), 10)
	return on
}

// Add adds the content of a reply. It returns false when the reply is an error.
func (p *ScanPage) Add(reply []byte) bool {
	rest, ok := bytes.CutPrefix(reply, []byte("*2\r\n"))
	if !ok {
		return false
	}
	n, rest := wire.Head(rest)
	p.Cursor, _ = strconv.ParseUint(string(rest[:n]), 10, 64) // the server generated the reply, so it is a number
	n, names := wire.Head(rest[n+2:])
	p.Count += n
	p.names = append(p.names, names...)
	return true
}

// ResumeAt sets the cursor so that the next call resumes at the start of a slot.
func (p *ScanPage) ResumeAt(slot uint16) { p.Cursor = p.Cursors.At(slot) }

// Reply encodes the page for the client.
func (p *ScanPage) Reply() []byte { return appendScanPage(nil, p.Cursor, p.Count, p.names) }

func appendScanPage(out []byte, cursor uint64, n int, names []byte) []byte {
	out = wire.AppendArray(out, 2)
	out = wire.AppendBulkString(out, strconv.FormatUint(cursor, 10))
	out = wire.AppendArray(out, n)
	return append(out, names...)
}

// splitStreams implements Spread.split for XREAD, where each key has an ID.
func splitStreams(args [][]byte, all []Key, some []int) [][]byte {
	options := all[0].Index
	part := append(make([][]byte, 0, options+2*len(some)), args[:options]...)
	if o, err := parseXRead(args); err == nil && o.maxSize != unlimited {
		o.widen(part)
	}
	return appendStreamArgs(part, args, some, len(all))
}

// widen raises the MAXSIZE of a partition's request by the size of the longest stream header, so that the merged reply reaches its
// limit before any partition does. Otherwise a partition could omit a stream whose header does not fit, and the merge could not detect
// this.
func (o *readOptions) widen(options [][]byte) {
	longest := 0
	for _, key := range o.keys {
		longest = max(longest, streamHeader(key, o.limit, wire.RESP2))
	}
	size := min(o.maxSize, math.MaxInt64-int64(longest)) + int64(longest)
	for i := range options[:len(options)-1] {
		if EqualFold(options[i], "maxsize") {
			options[i+1] = strconv.AppendInt(nil, size, 10)
		}
	}
}

// appendStreamArgs appends some of the n keys of an XREAD, and then their IDs.
func appendStreamArgs(part, args [][]byte, keys []int, n int) [][]byte {
	for _, i := range keys {
		part = append(part, args[i])
	}
	for _, i := range keys {
		part = append(part, args[i+n])
	}
	return part
}

// streamReply is the part of an XREAD's reply for one stream.
type streamReply struct {
	key     int    // index among the arguments
	name    []byte // as a bulk string, with its header
	entries []byte // as an array, with its header
}

// mergeStreams puts the streams in the order of the arguments. A reply leaves out streams
// without entries.
func mergeStreams(m *merging, out []byte) []byte {
	return m.appendStreams(out, &readOptions{limit: unlimited, maxCount: unlimited, maxSize: unlimited})
}

// mergeReads is like mergeStreams, but enforces MAXCOUNT and MAXSIZE. Each partition has read up to these limits independently, and
// mergeReads drops the excess. Over-reading is safe for XREAD, which changes nothing, but not for XREADGROUP, which delivers what it
// reads.
func mergeReads(m *merging, out []byte) []byte {
	o, err := parseXRead(m.args)
	if err != nil { // the caller has checked the arguments
		return AppendError(out, err)
	}
	return m.appendStreams(out, &o)
}

// appendStreams appends the streams, as far as their common limits allow.
func (m *merging) appendStreams(out []byte, o *readOptions) []byte {
	c := &Call{Out: out, Request: Request{Proto: m.proto}}
	r := openReadReply(c, o)
	for _, s := range m.streams() {
		_, name := wire.Head(s.name)
		name = name[:len(name)-len("\r\n")]
		if !r.budget.stream(c, name, o.limit) {
			break
		}
		r.stream(c, name)
		if o.bounded() {
			r.entries(c, o, s.entries)
		} else {
			c.Out = append(c.Out, s.entries...)
		}
	}
	if !r.close(c) {
		return wire.AppendNullArray(c.Out, c.Proto)
	}
	return c.Out
}

// entries appends as many entries of a stream as fit in the reply.
func (r *readReply) entries(c *Call, o *readOptions, all []byte) {
	left, rest := wire.Head(all)
	h := openHeader(&c.Out, o.limit)
	n := 0
	for ; n < left && r.budget.entry(c); n++ {
		size := wire.Len(rest)
		c.Out = append(c.Out, rest[:size]...)
		rest = rest[size:]
	}
	h.close(&c.Out, '*', int64(n))
}

// streams returns the streams of all parts, in the order of the arguments.
func (m *merging) streams() (all []streamReply) {
	for _, p := range m.parts {
		if IsNull(p.Reply) {
			continue
		}
		next := 0 // index in the part's keys
		eachStream(p.Reply, m.proto, func(name, entries []byte) {
			length, text := wire.Head(name)
			for next < len(p.Keys)-1 && !bytes.Equal(m.args[p.Keys[next]], text[:length]) {
				next++
			}
			all = append(all, streamReply{p.Keys[min(next, len(p.Keys)-1)], name, entries})
			next++
		})
	}
	slices.SortStableFunc(all, func(a, b streamReply) int { return a.key - b.key })
	return all
}

// eachStream calls fn with the parts of an XREAD's reply: an array of [name, entries], or
// in RESP3 a map.
func eachStream(reply []byte, proto wire.Proto, fn func(name, entries []byte)) {
	n, rest := wire.Head(reply)
	for range n {
		if proto == wire.RESP2 {
			_, rest = wire.Head(rest)
		}
		at := wire.Len(rest)
		end := at + wire.Len(rest[at:])
		fn(rest[:at], rest[at:end])
		rest = rest[end:]
	}
}

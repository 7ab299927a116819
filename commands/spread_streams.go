package commands

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/resp/wire"
)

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

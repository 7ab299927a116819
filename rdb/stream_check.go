package rdb

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// scanResult is the result of decoding all entries of a stream.
type scanResult struct {
	live     Measure
	last     streams.ID // last ID, including deleted entries
	lastLive streams.ID
	flaws
}

func (s *Stream) scan() (v scanResult) {
	for i, n := range s.nodes {
		var live Measure
		f := n.each(func(e Entry) { v.add(e, &live) })
		s.nodes[i].live = live
		v.live.merge(live)
		v.flaws = flaws{v.malformed || f.malformed, v.irregular || f.irregular, v.short || f.short}
	}
	return v
}

// add checks the order of an entry, and counts it in live unless it is deleted.
func (r *scanResult) add(e Entry, live *Measure) {
	r.irregular = r.irregular || !r.last.Less(e.ID)
	r.last = e.ID
	if e.Deleted {
		return
	}
	r.malformed = r.malformed || !r.lastLive.Less(e.ID)
	r.lastLive = e.ID
	size := 0
	for _, field := range e.Fields {
		size += len(field)
	}
	live.add(size)
}

// isConsistent reports whether the counters and IDs of the stream are consistent with its entries.
func (s *Stream) isConsistent(v scanResult) bool {
	return !v.malformed && !v.irregular && s.Length == uint64(v.live.Elements) && s.Length <= s.EntriesAdded &&
		s.EntriesAdded <= math.MaxInt64 && !s.LastID.Less(s.MaxDeletedID) && s.lastIDValid()
}

// lastIDValid reports whether no entry of the last node has an ID above LastID.
func (s *Stream) lastIDValid() bool {
	ok := true
	if n := len(s.nodes); n > 0 {
		s.nodes[n-1].each(func(e Entry) { ok = ok && !s.LastID.Less(e.ID) })
	}
	return ok
}

// correct makes the counters and IDs of the stream consistent with its live entries. It returns false if the entries are malformed.
func (s *Stream) correct() bool {
	v := s.scan()
	s.measure = v.live
	s.corrected = !s.isConsistent(v) || s.LastID.Less(v.last) || v.short
	s.Length = uint64(v.live.Elements)
	if s.EntriesAdded < s.Length || s.EntriesAdded > math.MaxInt64 {
		s.EntriesAdded = s.Length
	}
	if s.LastID.Less(v.lastLive) {
		s.LastID = v.lastLive
	}
	if s.LastID.Less(s.MaxDeletedID) {
		s.MaxDeletedID = s.LastID
	}
	return !v.malformed
}

package commands

import (
	"github.com/millrace-io/millrace/streams"
)

// internalDropLost deletes unreadable cold entries, like XDEL of their IDs:
//
//	droplost [db key from to ...]
//
// It drops only the packs and blocks that its log entry declares lost, and reads none of them.
const internalDropLost = "droplost"

// DropLost returns the internal command that deletes the lost entries within some ranges.
func DropLost(ranges ...PackRange) [][]byte {
	return appendRanges([][]byte{[]byte(internalDropLost)}, ranges)
}

func applyDropLost(m *Machine, args [][]byte) error {
	ranges, err := parseRangeList(args)
	if err != nil {
		return err
	}
	for _, r := range ranges {
		if m.state.DB(r.DB) != nil && m.lost.declared() {
			dropLost(m.applying(&Request{DBIndex: r.DB}, nil), []byte(r.Name), r.From, r.To)
		}
	}
	return nil
}

func dropLost(c *Call, key []byte, from, to streams.ID) {
	k, s, _ := c.StreamForWrite(key)
	if s == nil {
		return
	}
	before := s.Len()
	for _, h := range s.PacksBetween(from, to) {
		if !h.FirstLive.Less(from) && !to.Less(h.LastLive) && c.packs.lost.covers(h.Target(), streams.PackEntries) {
			s.DropPack(h.First)
			forgetDeleted(c, s, h.First, h.Last)
		}
	}
	if s.Len() == before {
		return
	}
	s.JobsChanged(from, to)
	retainLater(c, s)
	c.DB.Touch(k)
	c.Notify(EventStream, "xdel", key)
	c.Signal(key)
}

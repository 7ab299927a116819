package topic

import (
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// Merger reads the entries of several shards in order of ID.
type Merger struct {
	Reverse bool

	heads   []*streams.Cursor // the last one has the next entry
	current *streams.Cursor
}

// Add adds a cursor that is before its next entry.
func (m *Merger) Add(c *streams.Cursor) {
	if !c.Next() {
		return
	}
	i, _ := slices.BinarySearchFunc(m.heads, c.ID(), func(head *streams.Cursor, id streams.ID) int {
		if m.Reverse {
			return head.ID().Compare(id)
		}
		return id.Compare(head.ID())
	})
	m.heads = slices.Insert(m.heads, i, c)
}

// Next returns a cursor at the next entry, or nil at the end.
func (m *Merger) Next() *streams.Cursor {
	if m.current != nil {
		m.Add(m.current)
	}
	m.current = nil
	if last := len(m.heads) - 1; last >= 0 {
		m.current, m.heads = m.heads[last], m.heads[:last]
	}
	return m.current
}

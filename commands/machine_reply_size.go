package commands

import (
	"slices"

	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// smallValue is the size up to which a value's own size stands for that of any reply about it.
const smallValue = 1 << 10

// ReturnsData reports whether the size of a command's reply may depend on the data.
func (c *Command) ReturnsData() bool { return c.returnsData }

func returnsData(c *Command) bool {
	readsKeys := slices.ContainsFunc(c.Keys, func(k KeySpec) bool { return k.access&acl.Read != 0 || k.Returns != nil })
	listsKeys := c.Class == Read && c.CoversDatabase && c.Flags&Fast == 0
	return listsKeys || (readsKeys && c.Categories&(CatBitmap|CatHyperLogLog) == 0)
}

// ReplySize estimates the bytes of the reply that a command with ReturnsData would have now. It is
// exact for a read, which can return the same data any number of times. A write mostly consumes what
// it returns, and is estimated from the average element. It has the same concurrency rules as Read.
func (m *Machine) ReplySize(r Request, now int64) int64 {
	var whole, elements int64
	var few [4]Key
	keys := r.Command.appendKeys(few[:0], r.Args, false)
	for _, k := range keys {
		if key, _ := m.state.DB(r.DBIndex).Get(r.Args[k.Index], now); key != nil {
			bytes, count := contentOf(key, now)
			whole += bytes
			elements += bytes / count * min(requestedElements(r), count)
		}
	}
	switch {
	case r.Command.Class != Read || r.Command.Scripts:
		return elements
	case len(keys) > 0 && whole <= smallValue:
		return whole
	}
	size, ok := m.measureRead(r, now)
	switch {
	case ok:
		return size
	case r.InExec:
		return whole
	}
	return 0 // a long read is sent in parts
}

// measureRead runs a read without effects. It returns false if the read is long, or needs the disk.
func (m *Machine) measureRead(r Request, now int64) (size int64, ok bool) {
	c := m.readers.Get().(*Call)
	defer m.readers.Put(c)
	r.InExec = false
	m.prepare(c, &r, now, nil)
	c.skipsExpired = true
	reply, _, err := m.runRead(c)
	c.Out = nil
	return int64(len(reply)), err == nil
}

// contentOf returns the size of a value, and its number of elements, which is at least 1.
func contentOf(key *keyspace.Key, now int64) (bytes, count int64) {
	if s := streamOf(key); s != nil {
		return s.EntryBytes(), max(int64(s.Len()), 1)
	}
	n := 1
	if list, err := key.List(); err == nil {
		n = list.Len()
	} else if hash, err := key.Hash(); err == nil {
		n = hash.Len(now)
	} else if set, err := key.Set(); err == nil {
		n = set.Len()
	} else if sorted, err := key.SortedSet(); err == nil {
		n = sorted.Len()
	}
	return key.Memory(), int64(max(n, 1))
}

// requestedElements returns the COUNT of a write, or the count of a pop such as LPOP, or else 1.
func requestedElements(r Request) int64 {
	at := FindWord(r.Args, 2, "count") + 1
	if at == 0 && len(r.Args) == 3 && slices.Contains(r.Command.Keys[0].Flags, "delete") && r.Command.MayBlock == nil {
		at = 2
	}
	if at == 0 || at == len(r.Args) {
		return 1
	}
	n, _ := ParseInt(r.Args[at])
	return max(n, 1)
}

package moving

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/rdb"
)

// A value above maxWhole comes in pieces of about pieceBytes: the node answers nobody else while it takes one command.
const (
	maxWhole   = 4 << 20
	pieceBytes = 64 << 10
)

// inPieces reports whether a value can be put piece by piece. An empty stream has none.
func inPieces(v rdb.Value) bool { return v.Stream == nil || v.Stream.Length > 0 }

// putPieces puts a large value, piece by piece.
func (l *Loader) putPieces(database int, name string, deadline int64, value rdb.Value) error {
	if skip, err := l.keeps(database, name); skip || err != nil {
		return err
	}
	err := l.do(name, "DEL", name)
	switch {
	case err != nil:
	case value.Stream != nil:
		err = l.putStream(name, value.Stream)
	case value.Collection != nil:
		err = l.putElements(name, value.Collection)
	default:
		err = l.putText(name, value.Text)
	}
	if err != nil {
		return err
	}
	return l.finishPieces(name, deadline)
}

// keeps selects the database, and reports whether the node has the key and must keep it.
func (l *Loader) keeps(database int, name string) (keeps bool, err error) {
	if err := l.use(database); err != nil || l.replace {
		return false, err
	}
	err = l.ask(func(reply any) error {
		keeps = reply != int64(0)
		return nil
	}, "EXISTS", name)
	if keeps {
		l.found(name)
	}
	return keeps, err
}

// finishPieces sets the deadline of a key that was put in pieces, and counts the key.
func (l *Loader) finishPieces(name string, deadline int64) error {
	if deadline != 0 {
		if err := l.do(name, "PEXPIREAT", name, deadline); err != nil {
			return err
		}
	}
	return l.send(command{then: l.putOne(name)}, "EXISTS", name)
}

func (l *Loader) putText(name string, text []byte) error {
	for piece := range slices.Chunk(text, 8*pieceBytes) {
		if err := l.do(name, "APPEND", name, piece); err != nil {
			return err
		}
	}
	return nil
}

// do sends a command whose refusal ends the import.
func (l *Loader) do(key, name string, args ...any) error {
	size := 0
	for _, arg := range args {
		if b, is := arg.([]byte); is {
			size += len(b)
		}
	}
	return l.send(command{size, func(_ any, err error) error {
		if err != nil {
			return fmt.Errorf("key %q: %s: %w", key, name, err)
		}
		return nil
	}}, name, args...)
}

// putElements puts the elements of a collection.
func (l *Loader) putElements(name string, c *rdb.Collection) error {
	add := map[rdb.Type]string{rdb.List: "RPUSH", rdb.Set: "SADD", rdb.Hash: "HSET", rdb.SortedSet: "ZADD"}[c.Type]
	step := 1
	if c.Type == rdb.Hash {
		step = 2
	}
	args, size := []any{name}, 0
	for i := 0; i < len(c.Elements); i += step {
		if c.Type == rdb.SortedSet {
			args = append(args, c.Scores[i])
		}
		for _, element := range c.Elements[i : i+step] {
			args = append(args, element)
			size += len(element)
		}
		if size >= pieceBytes || len(args) > 1000 || i+step == len(c.Elements) {
			if err := l.do(name, add, args...); err != nil {
				return err
			}
			args, size = []any{name}, 0
		}
	}
	for i, deadline := range c.Deadlines {
		if deadline == 0 {
			continue
		}
		if err := l.do(name, "HPEXPIREAT", name, deadline, "FIELDS", 1, c.Elements[2*i]); err != nil {
			return err
		}
	}
	return nil
}

// putStream puts the groups of a stream, then its entries. No command but RESTORE could make an entry pending that was deleted.
func (l *Loader) putStream(name string, s *rdb.Stream) error {
	err := l.do(name, "RESTORE", name, 0, s.GroupsPayload())
	var args []any
	s.EachEntry(func(e rdb.Entry) {
		if err != nil || e.Deleted {
			return
		}
		args = append(args[:0], name, e.ID.String())
		for _, field := range e.Fields {
			args = append(args, field)
		}
		err = l.do(name, "XADD", args...)
	})
	if err != nil {
		return err
	}
	return l.do(name, "XSETID", name, s.LastID.String(), "ENTRIESADDED", s.EntriesAdded, "MAXDELETEDID", s.MaxDeletedID.String())
}

package redisimport

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
)

const (
	// A value larger than maxWhole uncompressed is written in pieces, because a partition serves no other client during a command.
	maxWhole       = 4 << 20
	pieceBytes     = 64 << 10
	pieceArguments = 1000
	// abandonedAfter is the TTL of the temporary key in which a large value is built, so that the node cleans up after a killed
	// import.
	abandonedAfter = 24 * time.Hour
	stagingSuffix  = ".importing-"
)

// addCommands holds the command that adds a piece to each type of value.
var addCommands = map[rdb.Type]string{rdb.String: "APPEND", rdb.List: "RPUSH", rdb.Set: "SADD", rdb.Hash: "HSET", rdb.SortedSet: "ZADD"}

// needsPieces reports whether a value is too large for one RESTORE. A stream without entries can't be split.
func (l *Loader) needsPieces(k *rdb.FileKey, m measured) bool {
	size := max(int64(k.Size()), m.Bytes+argumentOverhead*m.Elements)
	return m.Elements > 0 && size > min(maxWhole, l.limits.Command-commandOverhead-int64(len(k.Name)))
}

// putPieces builds a large value in a temporary (staging) key and then renames that key, so that no client sees a partial value.
// Only a stream needs m.
func (l *Loader) putPieces(k *rdb.FileKey, m measured, deadline int64) error {
	name := string(k.Name)
	if skip, err := l.keepsExisting(k.Database, name); skip || err != nil {
		return err
	}
	s, err := l.stage(k.Database, name)
	if err != nil {
		return err
	}
	switch k.Type() {
	case rdb.StreamType:
		err = s.putStream(m.stream)
	case rdb.String:
		err = k.EachElement(s.appendText)
	default:
		err = s.putElements(k)
	}
	if err != nil {
		return err
	}
	return s.commit(deadline)
}

// keepsExisting selects the database, and reports whether the key already exists on the node and must not be replaced.
func (l *Loader) keepsExisting(database int, name string) (bool, error) {
	if err := l.use(database); err != nil || l.replace {
		return false, err
	}
	exists, err := l.do("EXISTS", name).Bool()
	if exists {
		l.countExisting(name)
	}
	return exists, err
}

// stagedKey is a large value that is being built in a temporary (staging) key.
type stagedKey struct {
	node          *Loader
	name, staging string
	expires       bool // the staging key's TTL has been set
}

func (l *Loader) stage(database int, name string) (*stagedKey, error) {
	return l.stageInSlot(database, name, keyspace.Slot([]byte(name)))
}

func (l *Loader) stageInSlot(database int, name string, slot uint16) (*stagedKey, error) {
	s := &stagedKey{node: l, name: name, staging: nameInSlot(name+stagingSuffix, slot)}
	l.staging[dbKey{database, s.staging}] = true
	return s, s.send(call{"DEL", s.staging})
}

// release records that the staging key, which is in the selected database, no longer exists.
func (s *stagedKey) release() { delete(s.node.staging, dbKey{s.node.database, s.staging}) }

// nameInSlot appends the lowest number to prefix that makes the name hash to slot. A hash tag in the prefix must hash to that slot.
func nameInSlot(prefix string, slot uint16) string {
	for i := int64(0); ; i++ {
		if name := strconv.AppendInt([]byte(prefix), i, 10); keyspace.Slot(name) == slot {
			return string(name)
		}
	}
}

// send sends a command whose rejection aborts the import.
func (s *stagedKey) send(c call) error { return s.node.send(c, s.mustSucceed(c[0])) }

// mustSucceed returns the reply handler of send.
func (s *stagedKey) mustSucceed(command any) handler {
	return func(_ any, err error) error {
		if err != nil {
			return fmt.Errorf("key %.200q: %s: %w", s.name, command, err)
		}
		return nil
	}
}

// add sends a command that may create the temporary key, and sets the key's TTL after the first such command.
func (s *stagedKey) add(c call) error {
	if err := s.send(c); err != nil || s.expires {
		return err
	}
	s.expires = true
	return s.send(call{"PEXPIRE", s.staging, abandonedAfter.Milliseconds()})
}

// commit sets the value's deadline and renames it to its final name.
func (s *stagedKey) commit(deadline int64) error {
	if err := s.send(expiry(s.staging, deadline)); err != nil {
		return err
	}
	if err := s.node.wait(); err != nil { // the rename must not run after a rejected piece
		return err
	}
	reply, err := s.node.do(s.node.renameCommand(), s.staging, s.name).Result()
	switch {
	case hasCode(err, errcode.NoSuchKey): // it has expired meanwhile
	case err != nil:
		return keyError(s.name, err)
	case reply == int64(0): // another client has created the key meanwhile
		s.node.countExisting(s.name)
		return s.send(call{"DEL", s.staging})
	}
	s.release()
	return s.node.counting(s.name)(nil, nil)
}

func (l *Loader) renameCommand() string {
	if l.replace {
		return "RENAME"
	}
	return "RENAMENX"
}

// expiry returns the call that sets the deadline of a key. A deadline of 0 makes the key persistent.
func expiry(name string, deadline int64) call {
	if deadline == 0 {
		return call{"PERSIST", name}
	}
	return call{"PEXPIREAT", name, deadline}
}

func (s *stagedKey) appendText(e rdb.Element) error {
	for piece := range slices.Chunk(e.Value, 4*pieceBytes) {
		if err := s.add(call{"APPEND", s.staging, piece}); err != nil {
			return err
		}
	}
	return nil
}

// putElements writes the elements of a list, a set, a hash or a sorted set.
func (s *stagedKey) putElements(k *rdb.FileKey) error {
	piece, size := call{addCommands[k.Type()], s.staging}, 0
	var expiries []call
	flush := func() error {
		err := s.add(piece)
		for i := 0; i < len(expiries) && err == nil; i++ {
			err = s.send(expiries[i])
		}
		piece, size, expiries = piece[:2], 0, nil
		return err
	}
	err := k.EachElement(func(e rdb.Element) error {
		n := len(e.Name) + len(e.Value)
		if len(piece) > 2 && (size+n > pieceBytes || len(piece) > pieceArguments) {
			if err := flush(); err != nil {
				return err
			}
		}
		size += n
		piece = appendElement(piece, k.Type(), e)
		if e.Deadline != 0 {
			expiries = append(expiries, call{"HPEXPIREAT", s.staging, s.node.postponed.field(e.Deadline), "FIELDS", 1, string(e.Name)})
		}
		return nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// appendElement copies an element to the arguments of the command that adds it.
func appendElement(c call, kind rdb.Type, e rdb.Element) call {
	switch kind {
	case rdb.Hash:
		return append(c, string(e.Name), string(e.Value))
	case rdb.SortedSet:
		return append(c, e.Score, string(e.Name))
	}
	return append(c, string(e.Name))
}

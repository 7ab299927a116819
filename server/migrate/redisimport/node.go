package redisimport

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// Node is the target of an import. It records the node's prior contents, so that a failed import can be rolled back.
type Node struct {
	Limits
	dial      func() (*redisconn.Conn, error)
	keys      int       // key count before the import
	libraries libraries // libraries before the import; nil if unknown
	sessions  []*session
	// shared means that another client may have written to the node, so the import must not empty it.
	shared    bool
	written   bool // a write by another client was observed
	postponed bool // a session has shifted expiry times, which must be restored
	databases map[int]bool
	loaded    []string // names of the libraries that the sessions have loaded
}

// session is one connection of the import to the node: its Loader, and a watcher that detects writes by other clients.
type session struct {
	*Loader
	others *writeWatch
}

// Connect reads a node's limits, key count and libraries. The caller must call Close.
func Connect(ctx context.Context, dial func() (*redisconn.Conn, error)) (*Node, error) {
	conn, err := dial()
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	n := &Node{Limits: LimitsOf(ctx, conn), dial: dial, databases: map[int]bool{}}
	n.Partitioned = isPartitioned(ctx, conn)
	n.libraries, _ = librariesOf(conn.Client.FunctionList(ctx, redis.FunctionListQuery{WithCode: true})) // the user may lack permission
	l := NewLoader(conn, false)
	defer l.Close()
	n.keys, err = l.keyCount()
	n.shared = n.keys > 0
	return n, err
}

// errNotEmpty is returned when Redis commands would be replayed onto existing keys.
var errNotEmpty = errors.New("the node is not empty: live migration and AOF import require an empty node")

// CheckEmpty returns an error unless the node was empty before the import.
func (n *Node) CheckEmpty() error {
	if n.keys > 0 {
		return errNotEmpty
	}
	return nil
}

// open starts a session for the keys that pass a filter.
func (n *Node) open(replace bool, owns func(string) bool) (*session, error) {
	conn, err := n.dial()
	if err != nil {
		return nil, err
	}
	s := &session{Loader: NewLoader(conn, replace), others: new(writeWatch)}
	s.limits = n.Limits
	n.sessions = append(n.sessions, s)
	if n.keys > 0 {
		return s, nil
	}
	s.others.start(n.dial, s.pipeline, owns)
	n.keys, err = s.keyCount() // another client may have written since Connect
	n.shared = n.shared || n.keys > 0 || err != nil
	return s, err
}

// openForReplay starts a session for replaying Redis commands. It shifts expiry times into the far future, so that no key expires
// during the replay.
func (n *Node) openForReplay(owns func(string) bool) (*session, error) {
	s, err := n.open(true, owns)
	if err == nil {
		err = n.CheckEmpty()
	}
	if err != nil {
		return nil, err
	}
	s.postponed = &postponed{owns: owns}
	n.postponed = true
	return s, nil
}

// Close ends all sessions, after the node has run their commands.
func (n *Node) Close() {
	for _, s := range n.sessions {
		s.Close()
		seen, complete := s.others.stop()
		n.written = n.written || seen
		n.shared = n.shared || seen || !complete
		maps.Copy(n.databases, s.databases)
		n.loaded = append(n.loaded, s.loaded...)
		_ = s.conn.Close() // no writes are pending
	}
	n.sessions = nil
}

// withLoader ends all sessions, and calls f with a loader on a new connection.
func (n *Node) withLoader(f func(*Loader) error) error {
	n.Close()
	conn, err := n.dial()
	if err != nil {
		return err
	}
	defer conn.Close()
	l := NewLoader(conn, false)
	defer l.Close()
	maps.Copy(l.databases, n.databases)
	return f(l)
}

// reset deletes all keys, and restores the libraries that the import has loaded or replaced.
func (n *Node) reset() error {
	n.Close()
	if n.written {
		return errForeignWrite
	}
	return n.withLoader(func(l *Loader) error {
		if err := l.do("FLUSHALL").Err(); err != nil || n.libraries == nil {
			return err
		}
		return l.setLibraries(n.libraries, n.loaded)
	})
}

// rollBack undoes a failed import. It returns cause, annotated with what remains on the node.
func (n *Node) rollBack(cause error) error {
	n.Close()
	if n.shared {
		return n.keep(cause)
	}
	if err := n.reset(); err != nil {
		return n.keep(fmt.Errorf("%w; the node could not be emptied (%v)", cause, err))
	}
	return fmt.Errorf("%w; the node is empty again", cause)
}

// keep ends an unfinished import without deleting anything. It returns cause, annotated with what remains on the node.
func (n *Node) keep(cause error) error {
	n.Close()
	if !n.postponed {
		return cause
	}
	err := n.withLoader(func(l *Loader) error {
		l.postponed = &postponed{owns: ownsAll, keys: true, fields: true}
		return l.restoreAllDeadlines()
	})
	const advice = "before the next import, delete all its keys with FLUSHALL"
	if err != nil {
		return fmt.Errorf("%w; the node may hold partial data whose keys never expire (%v): %s", cause, err, advice)
	}
	return fmt.Errorf("%w; the node keeps what was copied: %s", cause, advice)
}

package moving

import (
	"fmt"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// Loader puts keys into a node.
type Loader struct {
	*pipeline
	replace   bool
	payload   []byte // of the last key
	postponed postponed

	done  int // keys that were put
	there int // keys that the node had
	first string
}

// NewLoader returns a loader for the node that conn is connected to. Without replace, keys that the node has stay as they are.
// The caller must call Close.
func NewLoader(conn redis.Conn, replace bool) *Loader {
	return &Loader{pipeline: newPipeline(conn), replace: replace}
}

// Put puts a key with a value as DUMP gives it. Errors may come at a later call, or from Finish.
func (l *Loader) Put(database int, name string, deadline int64, value []byte) error {
	if err := l.use(database); err != nil {
		return err
	}
	args := []any{name, deadline, value, "ABSTTL"}
	if l.replace {
		args = append(args, "REPLACE")
	}
	return l.send(command{len(name) + len(value), l.putOne(name)}, "RESTORE", args...)
}

// putOne returns what counts a key that was put.
func (l *Loader) putOne(name string) func(any, error) error {
	return func(_ any, err error) error {
		switch {
		case err == nil:
			l.mu.Lock()
			defer l.mu.Unlock()
			l.done++
		case strings.HasPrefix(err.Error(), "BUSYKEY"):
			l.found(name)
		default:
			return fmt.Errorf("key %q: %w", name, err)
		}
		return nil
	}
}

// found counts a key that the node had.
func (l *Loader) found(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.there++; l.there == 1 {
		l.first = name
	}
}

// Finish waits until the node has all keys, and returns how many were put.
func (l *Loader) Finish() (done int, err error) {
	err = l.wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil && l.there > 0 {
		err = fmt.Errorf("the node has %d of the keys already, like %q, and they stay as they are: rename or delete them first, or give --replace", l.there, l.first)
	}
	return l.done, err
}

// Close ends the loader. The connection stays open.
func (l *Loader) Close() { l.close() }

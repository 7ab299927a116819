package redisimport

import (
	"context"
	"fmt"
	"sync"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/rdb"
)

// Loader writes keys to a node.
type Loader struct {
	*pipeline
	Notify func(lines ...string) // receives the settings that the import has changed; may be nil

	limits    Limits
	replace   bool
	payload   []byte         // buffer for the last key's payload
	postponed *postponed     // nil if deadlines are written unchanged
	staging   map[dbKey]bool // temporary keys that Close must delete
	loaded    []string       // names of the loaded libraries

	counts   sync.Mutex // guards the fields below
	written  int
	existing int    // keys that the node already had
	example  string // the first such key
}

// NewLoader returns a loader for the node that conn is connected to. Unless replace is set, existing keys are left unchanged. The
// caller must call Close.
func NewLoader(conn *redisconn.Conn, replace bool) *Loader {
	return &Loader{pipeline: newPipeline(conn), replace: replace, staging: map[dbKey]bool{}}
}

// Put writes a key whose value is in DUMP format. The write is asynchronous: its error may be returned by a later call or by Finish.
func (l *Loader) Put(database int, name string, deadline int64, value []byte) error {
	if err := l.use(database); err != nil {
		return err
	}
	return l.send(l.restoreCommand(name, deadline, value), l.counting(name))
}

func (l *Loader) restoreCommand(name string, deadline int64, value []byte) call {
	restore := call{"RESTORE", name, deadline, value, "ABSTTL"}
	if l.replace {
		restore = append(restore, "REPLACE")
	}
	return restore
}

func (l *Loader) notify(notice string) {
	if notice != "" && l.Notify != nil {
		l.Notify(notice)
	}
}

// putKey writes a key that was read from Redis.
func (l *Loader) putKey(k *rdb.FileKey, m measured) (err error) {
	deadline := k.Deadline
	if l.postponed != nil {
		deadline, err = l.postponed.key(k)
		if err != nil {
			return err
		}
	}
	switch {
	case l.needsPieces(k, m):
		return l.putPieces(k, m, deadline)
	case k.FieldsExpire():
		l.payload, err = appendHash(l.payload[:0], k, m.Elements, l.postponed.field)
		if err != nil {
			return fmt.Errorf("key %.200q: %w", k.Name, err)
		}
	default:
		l.payload = k.AppendPayload(l.payload[:0])
	}
	return l.Put(k.Database, string(k.Name), deadline, l.payload)
}

// counting returns the reply handler for the last command that writes a key. The handler counts the key as written or as existing.
func (l *Loader) counting(name string) handler {
	return func(_ any, err error) error {
		switch {
		case err == nil:
			l.counts.Lock()
			defer l.counts.Unlock()
			l.written++
		case hasCode(err, errcode.BusyKey), errcode.Is(err, errcode.NotOnTopic) && !l.replace:
			l.countExisting(name)
		default:
			return keyError(name, err)
		}
		return nil
	}
}

func (l *Loader) countExisting(name string) {
	l.counts.Lock()
	defer l.counts.Unlock()
	l.existing++
	if l.existing == 1 {
		l.example = name
	}
}

// Finish waits until the node has all keys, and returns how many were written.
func (l *Loader) Finish() (written int, err error) {
	err = l.wait()
	l.counts.Lock()
	defer l.counts.Unlock()
	if err == nil && l.existing > 0 {
		err = fmt.Errorf("%d of the keys, such as %q, already exist on the node and were left unchanged: rename or delete them first, or use --replace to overwrite them",
			l.existing, l.example)
	}
	return l.written, err
}

// Close waits for the commands in flight, and deletes partly written values. The connection stays open.
func (l *Loader) Close() {
	l.close()
	ctx := context.Background() // the cleanup must also run after an interrupt
	for k := range l.staging {
		if l.conn.Do(ctx, "SELECT", k.database).Err() == nil {
			l.conn.Client.Del(ctx, k.name) // if this fails, the key's TTL removes it later
		}
	}
}

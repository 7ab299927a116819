package moving

import (
	"fmt"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/rdb"
)

// hooks notes what must be copied again when the Redis changes nothing any more, as the node may have another value:
//
//   - keys of commands that the node has refused, as it lacks them;
//   - hashes some of whose fields have deadlines, as later does nothing for them;
//   - how many entries the groups of streams have read, which a Redis does not tell its replicas.
func (f *Follower) hooks() hooks {
	return hooks{
		key: func(k *rdb.FileKey) error {
			if k.FieldsExpire() {
				f.note(f.again, k.Database, string(k.Name))
			}
			return nil
		},
		behind: func(k *rdb.FileKey) error {
			if !f.leaveOut {
				return fmt.Errorf("%s can't come along, like the key %q: --dry-run shows all such keys, --leave-out leaves them behind", k.Foreign(), k.Name)
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			f.behind.add(k.Foreign(), k.Name)
			return nil
		},
		command: func(c played) {
			switch c.name() {
			case "XCLAIM", "XREADGROUP", "XAUTOCLAIM":
				f.noteKeys(f.groups, c)
			case "HPEXPIREAT", "HEXPIREAT", "HPEXPIRE", "HEXPIRE", "HSETEX", "HGETEX":
				f.noteKeys(f.again, c)
			case "RENAME", "RENAMENX", "COPY":
				f.passNotes(c)
			}
		},
		refused: f.refused,
	}
}

func (f *Follower) note(in map[dbKey]bool, database int, key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	in[dbKey{database, key}] = true
}

// passNotes notes the second key of a command where its first one is noted.
func (f *Follower) passNotes(c played) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, in := range []map[dbKey]bool{f.again, f.groups} {
		if len(c.args) > 2 && in[dbKey{c.database, string(c.args[1])}] {
			in[dbKey{c.database, string(c.args[2])}] = true
		}
	}
}

// noteKeys notes the keys of a command that Millrace has.
func (f *Follower) noteKeys(in map[dbKey]bool, c played) bool {
	keys := c.keys()
	for _, k := range keys {
		f.note(in, k.database, k.key)
	}
	return len(keys) > 0
}

// refused notes the keys of a command that the node has refused. The Redis knows the keys of commands that Millrace lacks.
func (f *Follower) refused(c played, err error) error {
	if f.noteKeys(f.again, c) {
		return nil
	}
	keys, failed := redis.Strings(f.asked.ask("COMMAND", append([]any{"GETKEYS"}, toAny(c.args)...)...))
	if failed != nil || len(keys) == 0 {
		return fmt.Errorf("the node has refused %s: %w", c.name(), err)
	}
	for _, key := range keys {
		f.note(f.again, c.database, key)
	}
	return nil
}

// copyAgain copies the keys that were noted.
func (f *Follower) copyAgain() error {
	for k := range f.again {
		if _, err := f.asked.ask("SELECT", k.database); err != nil {
			return err
		}
		payload, err := redis.Bytes(f.asked.ask("DUMP", k.key))
		if err == redis.ErrNil {
			err = f.node.del(k)
		} else if err == nil {
			err = f.copyKey(k, rdb.OfRedis(payload))
		}
		if err != nil {
			return fmt.Errorf("copy the key %q again: %w", k.key, err)
		}
	}
	return f.node.wait()
}

func (f *Follower) copyKey(k dbKey, payload []byte) error {
	deadline, err := redis.Int64(f.asked.ask("PEXPIRETIME", k.key))
	if err != nil { // a Redis before 7.0
		if deadline, err = redis.Int64(f.asked.ask("PTTL", k.key)); deadline > 0 {
			deadline += time.Now().UnixMilli()
		}
	}
	if err != nil {
		return err
	}
	if err := f.node.use(k.database); err != nil {
		return err
	}
	return f.node.send(command{size: len(payload)}, "RESTORE", k.key, max(deadline, 0), payload, "ABSTTL", "REPLACE")
}

func (l *Loader) del(k dbKey) error {
	if err := l.use(k.database); err != nil {
		return err
	}
	return l.send(command{}, "DEL", k.key)
}

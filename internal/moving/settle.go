package moving

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

// To settle a key is to give it its own deadline again. For a million keys that takes seconds, in which no program should wait. So keys
// that live well beyond the change are settled before it. The others, and those that commands touch meanwhile, are settled after the
// last command.

// The change must be over so long after the first keys were settled.
const (
	settledFor     = 2 * time.Minute
	settledForEach = 100 * time.Microsecond // more for each key
)

var errTooSlow = errors.New("the change has taken so long that keys may have expired here which live on in the Redis")

// postponed knows the keys that may not be settled.
type postponed struct {
	keys map[dbKey]bool // nil: each may be one
	// until is the time by the node's clock, in Unix ms, up to which no settled key expires; 0: none is settled.
	until int64
}

// note notes the keys of a command that is run.
func (p *postponed) note(c played) {
	if p.keys == nil {
		return
	}
	if name := c.name(); name == "MOVE" || name == "SWAPDB" || name == "COPY" && len(c.args) > 4 { // to another database
		p.keys = nil
		return
	}
	for _, k := range c.keys() {
		p.keys[k] = true
	}
}

// settleEarly settles the keys that live beyond the change. Each further call has less to do.
func (l *Loader) settleEarly() error {
	if l.postponed.until == 0 {
		keys, err := l.Keys()
		now, failed := l.now()
		if err := errors.Join(err, failed); err != nil {
			return err
		}
		l.postponed.until = now + (settledFor + time.Duration(keys)*settledForEach).Milliseconds()
	}
	return l.settle(l.postponed.until)
}

// settleLast settles all keys. No command may follow.
func (l *Loader) settleLast() error {
	if l.postponed.until != 0 {
		if now, err := l.now(); err != nil {
			return err
		} else if now >= l.postponed.until {
			return errTooSlow
		}
	}
	return l.settle(0)
}

// now returns the time of the node in Unix ms, when it has run all that was sent.
func (l *Loader) now() (ms int64, err error) {
	if err := l.wait(); err != nil { // TIME does not wait for the commands before it
		return 0, err
	}
	err = l.ask(func(reply any) error {
		parts, err := redis.Int64s(reply, nil)
		if len(parts) == 2 {
			ms = parts[0]*1000 + parts[1]/1000
		}
		return err
	}, "TIME")
	return ms, err
}

// settleAtOnce is how many keys are asked for their deadlines together.
const settleAtOnce = 10_000

// settle settles the keys whose deadline is after a time.
func (l *Loader) settle(after int64) error {
	known := l.postponed.keys
	l.postponed.keys = map[dbKey]bool{}
	if known == nil {
		return l.settleAll(after)
	}
	for keys := range slices.Chunk(slices.Collect(maps.Keys(known)), settleAtOnce) {
		if err := l.settleKeys(keys, after); err != nil {
			return err
		}
	}
	return nil
}

func (l *Loader) settleAll(after int64) error {
	databases, err := l.databases()
	for database, size := range databases {
		for cursor, more := "0", size.expiring > 0; more && err == nil; more = cursor != "0" {
			var keys []dbKey
			if keys, cursor, err = l.scan(database, cursor); err == nil {
				err = l.settleKeys(keys, after)
			}
		}
	}
	return err
}

// scan returns the next keys of a database.
func (l *Loader) scan(database int, cursor string) (keys []dbKey, next string, err error) {
	if err := l.use(database); err != nil {
		return nil, "", err
	}
	var names []string
	err = l.ask(func(reply any) error {
		parts, err := redis.Values(reply, nil)
		if err == nil {
			_, err = redis.Scan(parts, &next, &names)
		}
		return err
	}, "SCAN", cursor, "COUNT", settleAtOnce)
	for _, name := range names {
		keys = append(keys, dbKey{database, name})
	}
	return keys, next, err
}

func (l *Loader) settleKeys(keys []dbKey, after int64) error {
	deadlines := make([]int64, len(keys))
	for i, k := range keys {
		then := func(reply any, err error) error {
			deadlines[i], err = redis.Int64(reply, err)
			return err
		}
		if err := errors.Join(l.use(k.database), l.send(command{then: then}, "PEXPIRETIME", k.key)); err != nil {
			return err
		}
	}
	if err := l.wait(); err != nil {
		return err
	}
	for i, k := range keys {
		switch own := deadlines[i] - far; {
		case own > after:
			if err := errors.Join(l.use(k.database), l.send(command{}, "PEXPIREAT", k.key, own)); err != nil {
				return err
			}
		case own > 0:
			l.postponed.keys[k] = true
		}
	}
	return nil
}

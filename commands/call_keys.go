package commands

import (
	"math"
	"math/big"
	"time"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// KeyToChange looks up a key for a write command. A write that is known to be a no-op runs as a read (see Command.Quiet), so the key
// may be modified only if c.Applying is set.
func (c *Call) KeyToChange(db *keyspace.DB, name []byte) (*keyspace.Key, error) {
	if c.Applying {
		return db.GetForWrite(name, c.Now), nil
	}
	k, expired := db.Get(name, c.Now)
	if expired && !c.skipsExpired {
		return nil, ErrExpired
	}
	return k, nil
}

// PrefetchKeys speeds up a multi-key command by looking up keys in batches. It must be called for each key: i is the key's index in args,
// and step is the distance between keys.
func (c *Call) PrefetchKeys(args [][]byte, i, step int) {
	if i%(keyspace.MaxPrefetch*step) != 0 || len(args)-i <= step || !c.DB.Large() {
		return
	}
	names := make([][]byte, 0, keyspace.MaxPrefetch)
	for ; i < len(args) && len(names) < cap(names); i += step {
		names = append(names, args[i])
	}
	c.DB.Prefetch(names)
}

// ReadString returns the string of a key that the command is about to modify, and counts a hit. For a missing key it returns nil and counts
// a miss.
func (c *Call) ReadString(k *keyspace.Key, name []byte) ([]byte, error) {
	c.count(k)
	if k == nil {
		c.miss(name)
		return nil, nil
	}
	return k.String()
}

// QuietKey looks up a key for a no-op check (Command.Quiet). known is false if the key has expired, because the deletion must be
// logged first.
func (c *Call) QuietKey(db *keyspace.DB, name []byte) (k *keyspace.Key, known bool) {
	k, expired := db.Get(name, c.Now)
	return k, !expired
}

// Remove deletes a key and signals the commands that are blocked on it.
func (c *Call) Remove(name []byte) {
	if c.DB.Delete(name) {
		c.Signal(name)
		c.Notify(EventGeneric, "del", name)
	}
}

// signalIn is Signal for a key of another database.
func (c *Call) signalIn(db int, name []byte) {
	if c.effects != nil {
		c.effects.Ready = append(c.effects.Ready, blocking.Signal{Key: blocking.Key{DB: db, Name: string(name)}})
	}
}

// otherDB parses a database index.
func otherDB(arg []byte) (int, error) {
	n, err := ParseInteger(arg)
	switch {
	case err != nil:
		return 0, err
	case n != int64(int32(n)):
		return 0, ErrInt32
	}
	return int(n), nil
}

// hasDB reports whether database i exists.
func (c *Call) hasDB(i int) bool { return i >= 0 && i < c.State.Databases() }

// MaxWalk limits how many elements of a collection a read scans while it holds the partition lock. A read that needs more is retried
// without the lock, on a snapshot view.
const MaxWalk = 100_000

// StepsPerRow is how much each key or element that a command looks up or stores counts against a script's step limit.
const StepsPerRow = 16

// ChargeRows counts a scan of n elements against a script's step limit, since the reply may be short. It returns ErrLong if the scan
// is too long for a read that holds the partition lock.
func (c *Call) ChargeRows(n int) error {
	c.Cost += StepsPerRow * n
	if c.HoldsPartition() && n > MaxWalk {
		return ErrLong
	}
	return nil
}

// EditAs returns the collection at k for modification. If k is nil, it creates an empty collection under name.
func EditAs[T any](c *Call, k *keyspace.Key, name []byte, kind keyspace.Kind, as func(*keyspace.Key) (*T, error)) *T {
	if k == nil {
		k = c.DB.PutCollection(name, kind)
	} else {
		c.DB.Edit(k)
	}
	value, _ := as(k) // toChange has checked the type
	return value
}

// PrepareStore prepares a key of any type to be overwritten with a collection of n elements. If n is 0, it deletes the key.
func (c *Call) PrepareStore(name []byte, n int) {
	c.Cost += StepsPerRow * n
	k, _ := c.KeyToChange(c.DB, name)
	switch {
	case n > 0:
		c.Signal(name)
	case k != nil:
		c.Remove(name)
	}
}

// WaitToPop blocks the command until one of the keys has an element. The command is then retried, and may pop up to limit elements.
// WaitToPop returns false in a transaction or a script, where commands never block.
func (c *Call) WaitToPop(kind keyspace.Kind, names [][]byte, timeout time.Duration, limit int) bool {
	if c.InExec {
		return false
	}
	c.Wait = &wait{Kind: kindToWait(kind), MaxElements: min(limit, math.MaxInt32), Timeout: timeout, Keys: make([]blocking.Key, len(names))}
	for i, name := range names {
		c.Wait.Keys[i] = blocking.Key{DB: c.DBIndex, Name: string(name)}
	}
	return true
}

// ParseSeconds parses a timeout in seconds, which may be fractional. 0 means no timeout.
func ParseSeconds(b []byte) (time.Duration, error) {
	seconds, err := ParseLongDouble(b)
	if err != nil {
		return 0, errTimeoutNotFloat
	}
	ms, rounded := seconds.Mul(seconds, big.NewFloat(1000)).Int64()
	if rounded == big.Below && ms < maxTimeout {
		ms++
	}
	return checkTimeout(ms, maxTimeout)
}

// streamToChange looks up a stream for a write command. A write that is known to be a no-op runs as a read (see Command.Quiet), so the
// stream may be modified only if c.Applying is set.
func (c *Call) streamToChange(name []byte) (*keyspace.Key, *keyspace.StreamValue, error) {
	if c.Applying {
		return c.StreamForWrite(name)
	}
	k, err := c.KeyToChange(c.DB, name)
	if err != nil || k == nil {
		return nil, nil, err
	}
	s, err := c.watched(k).Stream()
	return k, s, err
}

// streamOrMiss is like streamToChange for a command that modifies groups but counts as a read in Redis. The lookup counts as a hit or
// a miss.
func (c *Call) streamOrMiss(name []byte) (*keyspace.Key, *keyspace.StreamValue, error) {
	k, s, err := c.streamToChange(name)
	if err == nil || k != nil {
		c.count(k)
	}
	if s == nil && err == nil {
		c.miss(name)
	}
	return k, s, err
}

// groupToChange looks up a group of s. The group may be modified only if c.Applying is set. It returns nil if the stream or the group
// is missing.
func (c *Call) groupToChange(s *keyspace.StreamValue, name []byte) *groups.Group {
	switch {
	case s == nil:
		return nil
	case c.Applying:
		return s.GroupForWrite(name)
	}
	return s.Group(name)
}

// quietStream looks up a stream for a no-op check (Command.Quiet). known is false if the key has expired, because the deletion must be
// logged first. A key of another type is treated as missing: the command then fails, which is also a no-op.
func (c *Call) quietStream(name []byte) (s *keyspace.StreamValue, known bool) {
	k, expired := c.DB.Get(name, c.Now)
	if expired {
		return nil, false
	}
	if k == nil {
		return nil, true
	}
	s, err := c.watched(k).Stream()
	if err != nil {
		return nil, true
	}
	return s, true
}

// quietGroup looks up a stream and one of its consumer groups for a no-op check; see quietStream.
func (c *Call) quietGroup(key, group []byte) (s *keyspace.StreamValue, g *groups.Group, known bool) {
	s, known = c.quietStream(key)
	if s == nil {
		return nil, nil, known
	}
	return s, s.Group(group), known
}

// SignalKey is like Signal for a key that was already looked up. It reuses the name stored in the key, which saves a copy.
func (c *Call) SignalKey(k *keyspace.Key, name []byte) {
	switch {
	case c.effects == nil:
	case k == nil: // the command has just created the key
		c.Signal(name)
	default:
		c.effects.Ready = append(c.effects.Ready, blocking.Signal{Key: blocking.Key{DB: c.DBIndex, Name: k.Name()}})
	}
}

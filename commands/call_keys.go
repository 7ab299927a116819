package commands

import (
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

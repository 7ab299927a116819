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

// textToChange is like KeyToChange for a string. It returns ErrWrongType if the key holds another type. text is nil if the key is
// missing.
func textToChange(c *Call, name []byte) (k *keyspace.Key, text []byte, err error) {
	k, err = c.KeyToChange(c.DB, name)
	if err != nil || k == nil {
		return nil, nil, err
	}
	text, err = k.String()
	return k, text, err
}

// editText returns the key's string for in-place modification, grown to at least length bytes. It creates the key if it is missing. k
// must not be used afterwards.
func editText(c *Call, k *keyspace.Key, name []byte, length int) []byte {
	if k == nil {
		k = c.DB.PutString(name, nil)
	}
	text, _ := k.String()
	c.Cost += max(length-len(text), 0) / 16 // a copy-on-write of the string is not charged, because it may not happen on other replicas
	return c.DB.EditString(k, length)
}

// textOrMiss is like textToChange for a command that also returns the string. The lookup counts as a hit or a miss.
func textOrMiss(c *Call, name []byte) (k *keyspace.Key, text []byte, err error) {
	if k, err = c.KeyToChange(c.DB, name); err != nil {
		return nil, nil, err
	}
	text, err = c.ReadString(k, name)
	return k, text, err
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

// readText looks up a string for reading. It returns nil if the key is missing, and ErrWrongType if the key holds another type.
func readText(c *Call, name []byte) ([]byte, error) {
	k, err := c.Reader(name)
	if err != nil || k == nil {
		return nil, err
	}
	return k.String()
}

// QuietKey looks up a key for a no-op check (Command.Quiet). known is false if the key has expired, because the deletion must be
// logged first.
func (c *Call) QuietKey(db *keyspace.DB, name []byte) (k *keyspace.Key, known bool) {
	k, expired := db.Get(name, c.Now)
	return k, !expired
}

// isMissing implements Command.Quiet for commands that are no-ops if the key is missing.
func isMissing(c *Call) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	return k == nil && known
}

// setString sets a key to a copy of value, and clears its TTL unless keepDeadline is set. If the key held a stream, it signals the
// commands that are blocked on the key.
func setString(c *Call, name, value []byte, keepDeadline bool) *keyspace.Key {
	k := c.DB.GetForWrite(name, c.Now)
	if k != nil && k.Kind() == keyspace.StringKind {
		k = c.DB.SetString(k, value, keyspace.Plain)
		if !keepDeadline && k.Deadline() != 0 {
			c.DB.SetDeadline(k, 0)
		}
		return k
	}
	var deadline int64
	if k != nil {
		deadline = k.Deadline()
		c.Signal(name)
	}
	put := c.DB.PutString(name, value)
	if keepDeadline && deadline != 0 {
		c.DB.SetDeadline(put, deadline)
	}
	return put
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

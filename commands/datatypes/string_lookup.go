package datatypes

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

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

// readText looks up a string for reading. It returns nil if the key is missing, and ErrWrongType if the key holds another type.
func readText(c *Call, name []byte) ([]byte, error) {
	k, err := c.Reader(name)
	if err != nil || k == nil {
		return nil, err
	}
	return k.String()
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

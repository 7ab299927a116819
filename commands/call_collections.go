package commands

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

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

package commands

import (
	"math"
	"math/big"
	"time"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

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

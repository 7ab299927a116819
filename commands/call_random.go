package commands

import (
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// Draw returns a random number. For a command that is applied from the log, the number is derived from the log position, so it is the
// same on every replica. Reads use a node-local sequence.
func (c *Call) Draw() uint64 {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(c.Now))
	if c.Applying {
		v := c.State.Version()
		binary.LittleEndian.PutUint64(seed[8:], v.Index)
		binary.LittleEndian.PutUint64(seed[16:], uint64(v.Ordinal)+1+c.drawn<<32)
		binary.LittleEndian.PutUint64(seed[24:], c.rolls)
		c.rolls++
	} else {
		binary.LittleEndian.PutUint64(seed[8:], c.draws.Add(1))
	}
	return xxh3.Hash(seed[:])
}

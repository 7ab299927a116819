package commands

import (
	"strconv"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// Rounds builds the requests of a command that consumes from keys in several partitions, such as XREADGROUP or BLPOP. The first round
// (Probe) only checks what is available, so that an error in one partition is detected before another partition delivers anything. In
// the second round (Consume), the partitions with data deliver it, concurrently, or sequentially if order matters. Rounds is not safe
// for concurrent use.
type Rounds interface {
	// Blocks reports whether the command blocks if no data is available, and for how long. 0 means no timeout.
	Blocks() (time.Duration, bool)
	// InTurn reports whether the keys must be consumed sequentially, in argument order.
	InTurn() bool
	// OneByOne reports whether sequential consumption needs a separate request for each key.
	OneByOne() bool
	// Probe returns the request that checks the keys at the given indexes for data. If there is none, the request blocks for the
	// remaining time.
	Probe(keys []int, left time.Duration) [][]byte
	// Consume returns the request that consumes from the given keys, or nil if the command needs nothing more. The request runs as if in
	// a transaction, so it never blocks.
	Consume(keys []int) [][]byte
	// Consumed must be called with the reply to each Consume request.
	Consumed(reply []byte)
}

// popRounds is a blocking pop whose keys span partitions. The first non-empty key wins, so the keys are tried in order until one
// yields an element.
type popRounds struct {
	args        [][]byte
	first, last int // argument indexes of the first and the last key
	at          int // the index of the timeout
	count       int // the index of the number of keys, 0 if there is none
	wait        time.Duration
	popped      bool
}

func newPopRounds(cmd *Command, args [][]byte, _ wire.Proto) (Rounds, error) {
	var keys Keys
	all := keys.Of(cmd, args)
	p := &popRounds{args: args, first: all[0].Index, last: all[len(all)-1].Index, at: len(args) - 1}
	if cmd.Keys[0].Counted {
		p.at, p.count = 1, cmd.Keys[0].Begin
	}
	var err error
	p.wait, err = ParseSeconds(args[p.at])
	return p, err
}

// Blocks implements Rounds.
func (p *popRounds) Blocks() (time.Duration, bool) { return p.wait, true }

// InTurn implements Rounds.
func (p *popRounds) InTurn() bool { return true }

// OneByOne implements Rounds.
func (p *popRounds) OneByOne() bool { return false }

// Probe implements Rounds.
func (p *popRounds) Probe(keys []int, left time.Duration) [][]byte {
	return p.part(keys, strconv.AppendFloat(nil, left.Seconds(), 'f', -1, 64))
}

// Consume implements Rounds.
func (p *popRounds) Consume(keys []int) [][]byte {
	if p.popped {
		return nil
	}
	return p.part(keys, p.args[p.at])
}

// Consumed implements Rounds.
func (p *popRounds) Consumed(reply []byte) { p.popped = p.popped || !IsNull(reply) }

// part returns the command's arguments for a subset of its keys.
func (p *popRounds) part(some []int, timeout []byte) [][]byte {
	part := append(make([][]byte, 0, len(p.args)), p.args[:p.first]...)
	for _, i := range some {
		part = append(part, p.args[i])
	}
	part = append(part, p.args[p.last+1:]...)
	if p.count > 0 {
		part[p.count] = strconv.AppendInt(nil, int64(len(some)), 10)
		part[p.at] = timeout
	} else {
		part[len(part)-1] = timeout
	}
	return part
}

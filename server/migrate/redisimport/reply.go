package redisimport

import (
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/resp/wire"
)

// roundTrip runs commands and returns their replies. Error replies appear in the result as redis.Error values. A transaction must span
// all the calls.
func roundTrip(d *redisconn.Duplex, calls []call) ([]any, error) {
	for _, one := range calls {
		if err := d.WriteCommand(one); err != nil {
			return nil, err
		}
	}
	if err := d.Flush(); err != nil {
		return nil, err
	}
	replies := make([]any, len(calls))
	for i, one := range calls {
		reply, err := d.ReadOwned()
		switch {
		case err != nil:
			return nil, err
		case one[0] == "EXEC":
			replies[i] = decodeTransaction(calls[1:i], reply)
		default:
			replies[i] = decodeReply(one[0], reply)
		}
	}
	return replies, nil
}

// encodedEntries is a reply of XRANGE. It is compared without decoding, because RESP2 has only one encoding for it.
type encodedEntries []byte

// last returns the last entry, or nil, and the number of entries.
func (e encodedEntries) last() (entry any, count int) {
	count, rest := wire.Head(e)
	if count <= 0 {
		return nil, 0
	}
	for range count - 1 {
		rest = rest[wire.Len(rest):]
	}
	return redisconn.DecodeOwned(rest), count
}

// decodeReply decodes the well-formed reply to a command. The result aliases b, which must not be
// reused. It has the types of go-redis, except that XRANGE yields encodedEntries, and DUMP a []byte.
func decodeReply(command any, b []byte) any {
	switch {
	case command == "XRANGE" && b[0] == '*':
		return encodedEntries(b)
	case command == "DUMP" && b[0] == '$':
		if n, payload := wire.Head(b); n >= 0 {
			return payload[:n:n]
		}
	}
	return redisconn.DecodeOwned(b)
}

// decodeTransaction is like decodeReply for the EXEC of the queued commands.
func decodeTransaction(queued []call, b []byte) any {
	var elements [][]byte
	if b[0] == '*' {
		elements = wire.Elements(b)
	}
	if len(elements) != len(queued) {
		return decodeReply("EXEC", b)
	}
	replies := make([]any, len(queued))
	for i, c := range queued {
		replies[i] = decodeReply(c[0], elements[i])
	}
	return replies
}

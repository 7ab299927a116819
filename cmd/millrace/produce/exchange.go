package produce

import (
	"cmp"
	"errors"
	"strconv"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/xq/records"
)

const (
	multi = "*1\r\n$5\r\nMULTI\r\n"
	exec  = "*1\r\n$4\r\nEXEC\r\n"
	// flushAt lets the server parse a batch while the rest is encoded.
	flushAt = 16 << 10
)

// exchange sends a transaction for each shard. For each, it returns how many of the first records are
// stored, and the error of the next.
func (s *sender) exchange(d *redisconn.Duplex, shards [][]*records.Record) (stored []int, failures []error) {
	stored, failures = make([]int, len(shards)), make([]error, len(shards))
	_ = s.send(d, shards) // the reads fail too
	for i, shard := range shards {
		stored[i], failures[i] = s.receive(d, len(shard))
	}
	return stored, failures
}

func (s *sender) send(d *redisconn.Duplex, shards [][]*records.Record) error {
	b := s.buffer[:0]
	for _, shard := range shards {
		if len(shard) > 1 {
			b = append(b, multi...)
		}
		for _, r := range shard {
			b = s.appendXAdd(b, r)
			if len(b) < flushAt {
				continue
			}
			if err := d.Write(b); err != nil {
				return err
			}
			b = b[:0]
		}
		if len(shard) > 1 {
			b = append(b, exec...)
		}
	}
	s.buffer = b
	return cmp.Or(d.Write(b), d.Flush())
}

func (s *sender) appendXAdd(b []byte, r *records.Record) []byte {
	words := []string{"XADD", s.Stream, "IDMP", s.Producer, strconv.Itoa(r.Number), "*"}
	if !s.idempotent {
		words = append(words[:2], "*")
	}
	b = wire.AppendArray(b, len(words)+len(r.Fields))
	for _, word := range words {
		b = wire.AppendBulkString(b, word)
	}
	for _, text := range r.Fields {
		b = wire.AppendBulkString(b, text)
	}
	return b
}

func (s *sender) receive(d *redisconn.Duplex, n int) (stored int, err error) {
	var replies, last []byte
	var rejected error
	if n == 1 {
		replies, err = d.Read()
	} else {
		replies, rejected, err = readTransaction(d, n)
	}
	err = cmp.Or(err, rejected)
	for err == nil && stored < n {
		err = client.ErrorOf(replies)
		if err == nil {
			last, replies = wire.Text(replies), replies[wire.Len(replies):]
			stored++
		}
	}
	if last != nil {
		s.result.LastID = string(last)
	}
	return stored, err
}

// readTransaction returns the concatenated replies of n queued commands, or why they were rejected.
func readTransaction(d *redisconn.Duplex, n int) (replies []byte, rejected, err error) {
	ranAlone := false
	for range n + 2 {
		replies, err = d.Read()
		if err != nil {
			return nil, nil, err
		}
		rejected = cmp.Or(rejected, client.ErrorOf(replies))
		ranAlone = ranAlone || replies[0] == '$'
	}
	switch {
	case ranAlone: // the permission for MULTI was revoked; this is no error reply, so the outcome counts as unknown
		return nil, errors.New("the transaction was rejected: " + rejected.Error()), nil
	case rejected != nil:
		return nil, rejected, nil
	}
	_, replies = wire.Head(replies)
	return replies, nil, nil
}

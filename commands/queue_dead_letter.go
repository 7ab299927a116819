package commands

import (
	"errors"
	"math"
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// reportOf returns the failure report for an entry that moves to the dead-letter stream: the fields appended to the original entry
// that record where, how often and why it failed.
func (q *queueGroup) reportOf(p groups.Pending, consumer string, r release) [][]byte {
	reason := "deliveries"
	if r.expired {
		reason = "expired"
	} else if r.count == math.MaxInt64 {
		reason = "fatal"
	}
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	return [][]byte{
		[]byte("dead-stream"), topic.NameOf(q.key), []byte("dead-group"), q.name, []byte("dead-id"), p.ID.AppendText(nil),
		[]byte("dead-consumer"), []byte(consumer), []byte("dead-deliveries"), number(p.Count), []byte("dead-delivered"), number(p.Time),
		[]byte("dead-reason"), []byte(reason), []byte("dead-error"), []byte(r.text[:min(len(r.text), maxDeadError)]),
	}
}

// reportLen is the number of field names and values in a failure report.
const reportLen = 16

// deadLetter is a parsed entry of a dead-letter stream, with the fields of the original entry.
type deadLetter struct {
	at            streams.ID
	stream, group []byte // where the entry failed
	id            streams.ID
	fields        [][]byte
}

// parseDeadLetter parses the last failure report in an entry. ok is false if the entry has none.
func parseDeadLetter(fields [][]byte) (l deadLetter, ok bool) {
	own := len(fields) - reportLen
	if own < 0 {
		return l, false
	}
	end := fields[own:]
	if string(end[0]) != "dead-stream" || string(end[2]) != "dead-group" || string(end[4]) != "dead-id" {
		return l, false
	}
	l.stream, l.group, l.fields = end[1], end[3], fields[:own]
	l.id, ok = streams.ParseID(end[5], 0)
	return l, ok
}

var errFailedThere = errors.New("dead-letter loop: the entries have already failed in the dead-letter stream")

// deadLetterFields returns the fields that an entry keeps when it moves to the group's dead-letter stream. An entry that was
// dead-lettered before keeps its earlier failure reports, except one from this same stream, so that XQ.REDRIVE can move it back one
// stream at a time. It is an error to send the entry to a stream in which it has failed before, because two groups would bounce it
// back and forth.
func (q *queueGroup) deadLetterFields(fields [][]byte) (own [][]byte, err error) {
	own = fields
	for l, ok := parseDeadLetter(fields); ok; l, ok = parseDeadLetter(l.fields) {
		switch string(l.stream) {
		case string(topic.NameOf(q.key)):
			own, err = l.fields, nil
		case q.Policy().DeadLetters:
			err = errFailedThere
		}
	}
	return own, err
}

// DeadLetterKey returns the key that receives the dead letters of a stream's group. For a shard, it is the shard with the same number.
func DeadLetterKey(s *keyspace.StreamValue, p *groups.Policy) []byte {
	if shard := s.Shard(); shard != nil {
		return shard.ShardKey(p.DeadLetters, shard.Number)
	}
	return []byte(p.DeadLetters)
}

var (
	errNoDeadLetterTopic = errors.New("no topic of that name has the same SHARDS and KEY; it is created if the name is free")
	// ErrDeadLettersToTopic is the error for a queue and a dead-letter stream that do not fit together.
	ErrDeadLettersToTopic = errors.New("ERR a queue and its dead-letter stream must be two plain streams, or two topics with the same SHARDS and KEY")
)

// matchDeadLetters returns an error unless dead, which may be nil, can receive the dead letters of s. If s is a shard, it records
// whether the topic is missing.
func matchDeadLetters(s, dead *keyspace.StreamValue, p *groups.Policy) (err error) {
	from, to := s.Shard(), dead.Shard()
	if from == nil {
		if to != nil || dead.Definition() != nil {
			return ErrDeadLettersToTopic
		}
		return nil
	}
	shard := *from
	shard.MissingDeadLetters = ""
	if to == nil || to.Token != 0 || !to.SameLayout(from.Spec) {
		shard.MissingDeadLetters, err = p.DeadLetters, errNoDeadLetterTopic
	}
	if shard.MissingDeadLetters != from.MissingDeadLetters {
		s.SetShard(&shard)
	}
	return err
}

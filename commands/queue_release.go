package commands

import (
	"cmp"
	"errors"
	"math"
	"strconv"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// queueGroup wraps a group with the context that a command needs to release or dead-letter its entries.
type queueGroup struct {
	*groups.Group
	s          *keyspace.StreamValue
	key, name  []byte
	find       entryFinder
	isReleased bool // an entry was released, so blocked readers must be woken
	skipped    int  // entries that were dead-lettered, dropped or skipped; each KiB of a dead letter counts as one more
}

func newQueueGroup(s *keyspace.StreamValue, g *groups.Group, key, name []byte) *queueGroup {
	return &queueGroup{Group: g, s: s, key: key, name: name, find: entryFinder{s: s.Stream}}
}

func (q *queueGroup) owns(consumer groups.ConsumerID, id streams.ID) bool {
	p, _ := q.Get(id)
	return p.Owner == consumer
}

// Reply codes of XQ.NACK for each entry.
const (
	entryWaits = 1 // the entry awaits redelivery, or is parked
	entryDead  = 2
	notOwned   = -1
)

// release specifies how a consumer gives a pending entry back to its group for redelivery.
type release struct {
	mode     nackMode
	count    int64 // the entry's new delivery count
	delay    int64 // in ms; if negative, derived from the mode and the group's BACKOFF
	text     string
	reported bool // a client has released the entry
	expired  bool // the entry is older than EXPIRE
}

// releaseEntry returns a pending entry to its group, or dead-letters it if it has reached the delivery limit. Without a
// dead-letter stream, a permanent failure parks it.
func releaseEntry(c *Call, q *queueGroup, p groups.Pending, r release) int64 {
	policy := q.Policy()
	r.reported = true
	recordFailure(c, q.Group, p, r)
	switch {
	case q.Aborted(p.ID):
		holdDelivery(c, q, p, p.Count, 0) // this removes it
		return notOwned
	case c.Level >= feature.ParkedJobs && q.ShouldPark(p.Released(r.count)):
		park(c, q, p)
		q.isReleased = true // the entry may have held back others
		return entryWaits
	case p.Waits() && r.mode != nackFatal:
		return entryWaits
	case policy.UsedUp(r.count):
		return deadLetterEntry(c, q, p, r)
	case p.Waits():
		return entryWaits
	case r.delay < 0 && r.mode != nackSilent && policy.Queue():
		r.delay = policy.Backoff(p.ID, r.count)
	}
	holdDelivery(c, q, p, r.count, r.delay)
	if r.mode == nackSilent && r.text != "" && r.delay > 0 {
		groups.NoteReturn(q.Group, p.ID, c.Now)
	}
	return entryWaits
}

// park parks a job, or ends it if its entry was deleted; see dropParked.
func park(c *Call, q *queueGroup, p groups.Pending) {
	if c.Level >= feature.DeletedParked && !q.s.Lost(p.ID, streams.PackEntries) && q.find.find(p.ID) == nil {
		q.Ack(p.ID)
		retainLater(c, q.s)
		return
	}
	q.Put(p.Park())
}

// holdDelivery takes a pending entry away from its consumer, and delays its redelivery by ms milliseconds.
func holdDelivery(c *Call, q *queueGroup, p groups.Pending, count, ms int64) {
	q.isReleased = true // blocked readers need to learn when the entry is due
	if ms <= 0 {
		q.Put(p.Released(count)) // an entry that was already released moves to the end of the redelivery order
		return
	}
	q.Put(p.Held(count, c.Now+ms))
}

const (
	// maxDeadError is the number of bytes kept from the ERROR text of XQ.NACK.
	maxDeadError = 4096
	// deadLetterLater is how long to wait before trying again to dead-letter an entry, in ms, for example if the dead-letter key holds
	// another type.
	deadLetterLater = 60_000
	// deadLetterTopicLater replaces deadLetterLater while a deleted dead-letter topic is created again.
	deadLetterTopicLater = 2000
)

// deadLetterFailure records why entries of a stream could not be dead-lettered.
type deadLetterFailure struct {
	stream, deadKey string
	why             error
}

// warnDeadLetterFailure logs that entries could not be dead-lettered, at most once per deadLetterLater.
func (m *Machine) warnDeadLetterFailure(k *deadLetterFailure) {
	if m.time-m.warned >= deadLetterLater {
		m.warned = m.time
		m.logger.Warn("cannot write to dead-letter stream; entries stay pending", "code", "queue-dead-letter-failed",
			"stream", topic.NameOf(k.stream), "deadletter", k.deadKey, "err", k.why)
	}
}

// deadLetterEntry copies a pending entry to the dead-letter stream and removes it from the group's pending entries list (PEL). An
// entry that is no longer in the stream is only removed from the PEL, and an unreadable one waits.
func deadLetterEntry(c *Call, q *queueGroup, p groups.Pending, r release) int64 {
	q.skipped++
	q.Rules().AbandonBatch(p)
	q.isReleased = true // the entry may have held back others
	if q.s.Lost(p.ID, streams.PackEntries) {
		if !p.Waits() {
			holdDelivery(c, q, p, r.count, groups.LostDelay)
		}
		return entryWaits
	}
	cur := q.find.find(p.ID)
	if cur == nil {
		c.gaps().skipsDeadLetter(c, q)
		q.Ack(p.ID)
		return entryDead
	}
	if r.expired && c.Level >= feature.JobRecords {
		q.RecordError(p.ID, errorExpired)
	} else if !r.reported {
		recordUnanswered(c, q.Group, p)
	}
	name, fields := DeadLetterKey(q.s, q.Policy()), cur.AppendFields(nil)
	k, deadStream, err := c.StreamForWrite(name)
	if err == nil {
		err = matchDeadLetters(q.s, deadStream, q.Policy())
	}
	if err == nil && c.Level >= feature.NoDeadLetterLoop {
		fields, err = q.deadLetterFields(fields, c.Level)
	}
	var id streams.ID
	if err == nil {
		id, err = addID{}.next(deadStream, c.Now)
	}
	if err != nil {
		if c.deadLetterFailure == nil {
			c.deadLetterFailure = &deadLetterFailure{stream: string(q.key), deadKey: q.Policy().DeadLetters, why: err}
		}
		delay := int64(deadLetterLater)
		if err == errNoDeadLetterTopic {
			delay = deadLetterTopicLater
		}
		if !p.Waits() {
			holdDelivery(c, q, p, r.count, delay)
		}
		return entryWaits
	}
	q.skipped += int(bytesOf(fields) >> 10)
	fields = append(fields, attemptsReport(groups.FailedAttempts(q.Group, p.ID))...)
	addEntry(c, name, k, deadStream, id, append(fields, q.reportOf(c, p, q.Name(p.Owner), r)...), &trimOptions{}, newJob{})
	if r.expired {
		q.Tally().Expired++
	}
	outcome := finishDead(c, q, p, id)
	if recordsStarts(c, q.Group) {
		groups.RecordType(q.Group, p.ID, fields)
	}
	return outcome
}

// finishDead removes an entry from the PEL after its dead letter was added.
func finishDead(c *Call, q *queueGroup, p groups.Pending, deadID streams.ID) int64 {
	q.FinishDead(p, c.Now, deadID)
	noteDead(q, p.ID, deadID)
	q.Tally().Dead++
	pruneNamesLater(c, q.s)
	if q.s.Retention() != nil {
		dropAcked(c, q.key, q.s, []streams.ID{p.ID})
		q.find = entryFinder{s: q.s.Stream} // the old finder may point at the removed entry
	}
	return entryDead
}

// reportOf returns the failure report for an entry that moves to the dead-letter stream: the fields appended to the original entry
// that record where, how often and why it failed.
func (q *queueGroup) reportOf(c *Call, p groups.Pending, consumer string, r release) [][]byte {
	reason := "deliveries"
	if r.expired {
		reason = "expired"
	} else if r.count == math.MaxInt64 {
		reason = "fatal"
	}
	if c.Level >= feature.LateDeadLetters && p.Owner == groups.NoOwner && !r.expired {
		attempts, recorded := groups.LastFailure(q.Group, p)
		r.text = cmp.Or(r.text, recorded)
		if attempts >= 0 {
			p.Count = attempts
		}
	}
	text := r.text[:min(len(r.text), maxDeadError)]
	if c.Level >= feature.WholeCharacters {
		text = clip.Text(r.text, maxDeadError)
	}
	number := func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
	return [][]byte{
		[]byte("dead-stream"), topic.NameOf(q.key), []byte("dead-group"), q.name, []byte("dead-id"), p.ID.AppendText(nil),
		[]byte("dead-consumer"), []byte(consumer), []byte("dead-deliveries"), number(p.Count), []byte("dead-delivered"), number(p.Time),
		[]byte("dead-reason"), []byte(reason), []byte("dead-error"), []byte(text),
	}
}

var errFailedThere = errors.New("dead-letter loop: the entries have already failed in the dead-letter stream")

// deadLetterFields returns the fields that an entry keeps when it moves to the group's dead-letter stream. An entry that was
// dead-lettered before keeps its earlier failure reports, except one from this same stream, so that XQ.REDRIVE can move it back one
// stream at a time. It is an error to send the entry to a stream in which it has failed before, because two groups would bounce it
// back and forth.
func (q *queueGroup) deadLetterFields(fields [][]byte, level uint32) (own [][]byte, err error) {
	own = fields
	for l, ok := parseDeadLetter(fields, level); ok; l, ok = parseDeadLetter(l.fields, level) {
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

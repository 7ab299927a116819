package commands

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// Request is one command to run on a partition's state machine.
type Request struct {
	Command *Command // nil for an internal command, which the server itself appends to the log
	// Args is the command as received: Args[0] is its name, and Args[1] the name of the subcommand, if any. Args is read-only, and the
	// command must copy any bytes that it retains.
	Args         [][]byte
	DBIndex      int // the client's selected database
	Proto        wire.Proto
	InExec       bool // part of a transaction: the command never blocks, and a long read is not retried on a snapshot view
	Woken        bool // the command was blocked and is being retried
	Stops        bool // logged to decide whether later commands run, so a read only reports whether it would block
	Detaches     bool // despite InExec, a group's read may continue in later log entries
	DiscardReply bool // no client receives the reply, so it may be omitted
	// Note is metadata that is written to the log with the command. For a script it holds the restrictions that ScriptNote encodes, or
	// nil if there are none. For HIMPORT SET it holds the field names; see Fieldsets. For other commands it is a topic.Note.
	Note []byte
	// Inner is notified of each command that a script runs. It is nil if the script's client is not connected to this node.
	Inner ScriptListener
	// Monitored reports whether the script's commands are sent to MONITOR clients.
	Monitored bool
	// Reads is called with key names just before a script reads the keys, and must copy any names that it retains. It is nil unless
	// the client uses client-side caching.
	Reads func(names [][]byte)
	// EffectsOut, if non-nil, receives the command's side effects, such as keyspace events, as an []Effect. It is left unchanged if
	// there are none.
	EffectsOut *any
}

// ScriptListener collects statistics on the commands that scripts run.
type ScriptListener interface {
	RanInScript(c *Command, failed bool, took time.Duration)
}

// Call is one execution of a Log or Read command on the state of a partition. It is valid only during Run, because the machine reuses
// it for the next command.
type Call struct {
	Request
	// Now is the timestamp of the log entry, or the partition's clock for a read, in Unix milliseconds. It is constant during a
	// command.
	Now int64
	// LeaderSince is when the partition's current leader was elected, in Unix ms; see Machine.SetTenure.
	LeaderSince int64
	tenureEnded bool
	// Level is the feature level of the log. A command must behave exactly as it did in the release that introduced this level.
	// Otherwise replicas that run different versions would diverge.
	Level  uint32
	DB     *keyspace.DB    // selected by the client
	State  *keyspace.State // nil if the command runs on a snapshot view
	Limits streams.Limits
	// Out is the buffer to which the command appends its reply.
	Out []byte
	// Applying is true for a command that is applied from the log, and false for a read.
	Applying bool

	// Wait is set by a command that needs to block. Out is then left unchanged.
	Wait *wait

	deadLetterFailure *deadLetterFailure // nil unless an entry could not be moved to its dead-letter stream
	effects           *Effects           // effects of an applied command; nil for a read
	readEffects       []Effect           // effects of a read
	interest          Interest
	seen              *seenTimes // buffered times at which consumers were last seen; nil in a script that is applied from the log
	hits              uint64     // key lookups that found the key; misses counts the other lookups
	misses            uint64
	// redelivered counts the entries that the command delivered for the second time or later.
	redelivered uint64
	// added and acknowledged count the entries that the command added and acknowledged.
	added, acknowledged uint64

	draws   *atomic.Uint64 // counts the random numbers generated for reads
	drawn   uint64         // sequence number of this command within the calling script; seeds random numbers
	rolls   uint64         // random numbers generated so far by this command, if it is applied from the log
	scripts *scripts
	scratch [][]byte   // buffer for the fields of an entry
	script  *scriptRun // reused between scripts; nil until the first script runs
	// Cost is what the command counts against a script's step limit for the data that it scans, on top of its arguments and its reply.
	// Without this charge a short script could run for weeks, and again on every replay. The cost must depend only on the arguments
	// and the data, because all replicas must abort the script at the same step.
	Cost  int
	packs packUse

	standalone   bool           // see Machine.SetStandalone
	rules020     bool           // see Machine.UseRulesOf020
	inScript     bool           // the command is called from a script
	slots        hashslot.Range // the partition's slots
	sharding     *keyspace.Sharding
	fenced       bool           // see checkFence
	view         *keyspace.View // set if a script runs on a snapshot view
	skipsExpired bool           // treat expired keys as missing; for reads that cannot wait for the deletion to be logged (within a log entry, or on a view)
	unbounded    bool           // the reply may have any size, as for a read on a snapshot view
	replyStart   int            // where this command's reply begins in Out
	measureReply bool           // the reply size limits how many entries are delivered, even if the reply is discarded
	omittedBytes int            // bytes of a discarded reply that were counted but not written
	parts        parts
}

// BelowLevel reports whether the command is applied from a log whose feature level is below level, and so must keep its old behavior.
// It is false for reads.
func (c *Call) BelowLevel(level uint32) bool { return c.Applying && c.Level < level }

// Emulates020 reports whether the command must behave as in Millrace 0.2.0. It can be true only for a command that is applied from a
// log below feature level 3.
func (c *Call) Emulates020() bool { return c.rules020 && c.BelowLevel(feature.Commands030) }

// Signal wakes the commands that are blocked on the key, so that they check it again.
func (c *Call) Signal(key []byte) {
	if c.effects == nil {
		return
	}
	ready := c.effects.Ready
	if n := len(ready); n > 0 && ready[n-1].DB == c.DBIndex && ready[n-1].Name == string(key) && ready[n-1].Scope == (blocking.Scope{}) {
		return // a pipeline of XADD signals the same key again and again
	}
	c.effects.Ready = append(ready, blocking.Signal{Key: blocking.Key{DB: c.DBIndex, Name: string(key)}})
}

// SignalAll wakes all blocked commands, so that they check their keys again.
func (c *Call) SignalAll() {
	if c.effects != nil {
		c.effects.All = true
	}
}

// TooLong reports whether a read's reply is too large to build while holding the partition lock. The read must then return ErrLong,
// and is retried without the lock, on a snapshot view.
func (c *Call) TooLong() bool { return c.TooLongFor(len(c.Out) - c.replyStart) }

// TooLongWith is like TooLong, but assumes that text is appended to the reply.
func (c *Call) TooLongWith(text []byte) bool {
	return c.TooLongFor(len(c.Out) - c.replyStart + len(text))
}

// TooLongFor is like TooLong for a reply of n bytes that is not yet in Out.
func (c *Call) TooLongFor(n int) bool { return c.HoldsPartition() && n > maxReply }

// HoldsPartition reports whether the command is a read that holds the partition lock, and that could be retried on a snapshot view if
// it is too slow.
func (c *Call) HoldsPartition() bool { return !c.Applying && !c.unbounded }

// Reader looks up a key for a Read command, without modifying the state. It returns ErrExpired for an expired key. For a missing key
// it returns nil and emits the keymiss event.
func (c *Call) Reader(name []byte) (*keyspace.Key, error) {
	k, err := c.KeyToChange(c.DB, name)
	if err != nil {
		return nil, err
	}
	c.count(k)
	if k == nil {
		c.miss(name)
	}
	return k, nil
}

// Stream looks up a stream for reading. It returns nil if the key is missing, and ErrWrongType if the key holds another type.
func (c *Call) Stream(name []byte) (*keyspace.StreamValue, error) {
	k, err := c.Reader(name)
	if err != nil || k == nil {
		return nil, err
	}
	return c.watched(k).Stream()
}

// StreamForWrite looks up a stream that the command will change, and its key. Both are nil
// when the key is missing.
func (c *Call) StreamForWrite(name []byte) (*keyspace.Key, *keyspace.StreamValue, error) {
	k := c.DB.GetForWrite(name, c.Now)
	if k == nil {
		return nil, nil, nil
	}
	s, err := k.StreamForWrite()
	if err != nil {
		return k, s, err
	}
	c.watch(s)
	if s.HasRules() || s.Index() != nil { // any change may leave entries to skip, sort, expire or compact
		s.RequestMaintenance(nextRulesTick(c.Now))
	}
	return k, s, nil
}

// counters backs the machine's Counts. Reads may update it concurrently.
type counters struct {
	hits, misses, expired, expiredFields, redelivered, added, acknowledged atomic.Uint64
}

// Counts returns the statistics since startup or the last reset.
func (m *Machine) Counts() stats.Counts {
	n := &m.counts
	return stats.Counts{
		Hits: n.hits.Load(), Misses: n.misses.Load(), Expired: n.expired.Load(), ExpiredFields: n.expiredFields.Load(), Redelivered: n.redelivered.Load(),
		Added: n.added.Load(), Acknowledged: n.acknowledged.Load(),
	}
}

// ResetCounts sets all Counts to 0, for CONFIG RESETSTAT.
func (m *Machine) ResetCounts() {
	m.counts.hits.Store(0)
	m.counts.misses.Store(0)
	m.counts.expired.Store(0)
	m.counts.expiredFields.Store(0)
	m.counts.redelivered.Store(0)
	m.counts.added.Store(0)
	m.counts.acknowledged.Store(0)
}

// count records a key lookup as a hit or a miss. Retries of a blocked command are not counted.
func (c *Call) count(k *keyspace.Key) {
	switch {
	case c.Woken:
	case k != nil:
		c.hits++
	default:
		c.misses++
	}
}

// add adds the counts of one call. The caller must skip a call that ended with ErrLong or ErrExpired, because the retry looks up the
// same keys.
func (co *counters) add(c *Call) {
	if c.hits > 0 {
		co.hits.Add(c.hits)
	}
	if c.misses > 0 {
		co.misses.Add(c.misses)
	}
	if c.redelivered > 0 {
		co.redelivered.Add(c.redelivered)
	}
	if c.added > 0 {
		co.added.Add(c.added)
	}
	if c.acknowledged > 0 {
		co.acknowledged.Add(c.acknowledged)
	}
}

// minPartBytes is the size at which a part of a long reply is sent.
const minPartBytes = 64 << 10

// parts lets a read on a snapshot view stream its reply as it builds it, so a reply of any size needs little memory. Streaming also
// avoids one large copy, which would stall the garbage collector and all other goroutines.
type parts struct {
	send func(part []byte) bool // nil if the reply cannot be streamed
	sent bool                   // a part was sent
}

// SendsParts reports whether the reply can be streamed.
func (c *Call) SendsParts() bool { return c.parts.send != nil }

// SendPart flushes the buffered reply if it is large enough, and reports whether to continue. All headers in the buffer must be
// complete. The caller must append more data afterwards, because SendPart never sends the final part.
func (c *Call) SendPart() (more bool) {
	if c.parts.send == nil || len(c.Out) < minPartBytes {
		return true
	}
	if !c.parts.send(c.Out) {
		return false
	}
	c.parts.sent = true
	c.Out = c.Out[:0]
	return true
}

// ReleaseDB drops the call's reference to the database, so that data that the command does not need can be garbage collected.
// Otherwise a client that reads its reply slowly would pin data that is changed or deleted in the meantime.
func (c *Call) ReleaseDB() { c.DB = nil }

// sendEntries is like appendEntries, but ignores MAXCOUNT and MAXSIZE, and may stream the reply in parts. It counts the entries first,
// to write the header. It returns false if sending failed.
func (c *Call) sendEntries(cur *streams.Cursor, limit int64) (more bool) {
	c.ReleaseDB()
	n := cur.Count(limit)
	cur.Scan(n)
	c.Out = wire.AppendArray(c.Out, int(n))
	for ; n > 0 && cur.Next(); n-- {
		if !c.SendPart() {
			return false
		}
		c.appendEntry(cur)
	}
	return true
}

// SendText replies with a string, or with null if there is none. It returns ErrLong if the string is too long to copy while holding
// the partition lock.
func (c *Call) SendText(found bool, text []byte) error {
	switch {
	case c.TooLongFor(len(text)):
		return ErrLong
	case found:
		c.SendBulk(text)
	default:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	return nil
}

// SendBulk appends a bulk string and may send it in parts.
func (c *Call) SendBulk(text []byte) {
	if c.parts.send != nil {
		c.ReleaseDB()
	}
	c.Out = wire.AppendBulkHeader(c.Out, len(text))
	for c.parts.send != nil && len(text) > minPartBytes {
		if !c.SendPart() {
			return
		}
		c.Out = append(c.Out, text[:minPartBytes]...)
		text = text[minPartBytes:]
	}
	c.Out = append(c.Out, text...)
	c.Out = append(c.Out, "\r\n"...)
}

// AppendText appends a string, or null when the key was not found.
func AppendText(c *Call, found bool, text []byte) {
	if found {
		c.Out = wire.AppendBulk(c.Out, text)
	} else {
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
}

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

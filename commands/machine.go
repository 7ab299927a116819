package commands

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// maxReply is the maximum number of reply bytes that a read may build while it holds the partition lock and occupies its event loop. A
// longer reply is built without the lock, on a snapshot view.
const maxReply = 1 << 20

// Machine is the state machine of one partition: it runs commands on the partition's state. Begin, Apply, ApplyInternal, View, Restore
// and Clear must be called from a single goroutine, and not concurrently with any other method. Between those calls, Read, Quiet and
// Maintenance may run concurrently.
type Machine struct {
	table     *Table
	databases int // number of databases that clients may select
	state     *keyspace.State
	logger    *slog.Logger
	hasRules  atomic.Bool // State.HasRules after the latest log entry

	call            Call // the command being applied
	effects         Effects
	time            int64
	index           uint64
	leaderSince     int64 // see SetTenure
	tenureEnded     bool
	warned          int64                      // when the last warning about a failure to dead-letter entries was logged
	warnedCron      int64                      // likewise for a cron rule that could not be evaluated
	silent          bool                       // suppresses server logging while an internal command runs on another replica or in a replay
	level           uint32                     // feature level of the log entries
	group           uint32                     // see SetGroup
	waits           func(load func())          // see OnWait
	lost            *Losses                    // declared by the current log entry; usually nil
	gaps            *Losses                    // replaces a nil lost after ReplayWithout
	knownLosses     func() *Losses             // see OnPreload
	memory          func() (used, limit int64) // see WatchMemory; may be nil
	packingIsBehind func(recent int64) bool    // see WatchPacking; may be nil
	scriptRead      bool                       // see ScriptReadPack
	unfinished      unfinished
	timers          timers
	backlogPause    atomic.Int64 // see Pace; it affects only when maintenance is due
	leftover        Leftover
	initialSlots    hashslot.Range // see SetInitialSlots
	slots           hashslot.Range // the slots that the state currently owns
	batches         BatchStore
	seen            seenTimes
	counts          counters
	draws           atomic.Uint64 // counts the random numbers generated for reads
	// interest holds the Interest. Any goroutine may change it.
	interest atomic.Uint32

	standalone bool              // see SetStandalone
	rules020   bool              // see UseRulesOf020
	observer   keyspace.Observer // observes the state; may be nil
	jobs       keyspace.JobObserver
	lazy       atomic.Bool // expired keys are deleted only when a command looks them up

	readers sync.Pool // *Call
	scripts scripts
}

// NewMachine returns a machine on an empty state.
func NewMachine(table *Table, databases int, logger *slog.Logger) *Machine {
	m := &Machine{table: table, databases: databases, logger: logger, level: feature.First, initialSlots: hashslot.All, unfinished: unfinished{}}
	m.scripts.table, m.scripts.logger = table, logger
	m.timers = timers{expirySteps: NormalSteps, streamSteps: NormalSteps}
	m.readers.New = func() any { return &Call{} }
	m.jobs.Changed = m.jobsChanged
	m.Adopt(keyspace.New(databases))
	return m
}

// SetStandalone declares that no other node serves this machine's clients. Reads may then use reply formats that older versions do not
// understand.
func (m *Machine) SetStandalone() { m.standalone = true }

// UseRulesOf020 makes the machine apply log entries of feature level 2 as Millrace 0.2.0 did. The default is to apply them as 0.3.0
// did, in which scripts get different replies for the options that 0.3.0 added. Log entries do not record which version wrote them.
func (m *Machine) UseRulesOf020() { m.rules020 = true }

// Adopt replaces the state. The machine takes ownership of the new state.
func (m *Machine) Adopt(state *keyspace.State) {
	m.state = state
	m.hasRules.Store(state.HasRules())
	m.slots = m.Ownership().Range
	state.Observe(m.observer)
	state.ObserveJobs(&m.jobs)
	state.Grow(m.databases) // the snapshot may have been taken with fewer databases
	state.OnExpired(m.expired)
	state.OnCreated(func(db int, name string) { m.keyEvent(EventNew, "new", db, name) })
}

// expired records the expiry of a key or of hash fields.
func (m *Machine) expired(db int, name string, what keyspace.Expiry, fields int) {
	m.counts.expiredFields.Add(uint64(fields))
	switch what {
	case keyspace.ExpiredKey:
		m.counts.expired.Add(1)
		m.keyEvent(EventExpired, "expired", db, name)
	case keyspace.ExpiredFields:
		m.keyEvent(EventHash, "hexpired", db, name)
		return // the key still exists
	case keyspace.ExpiredLastFields:
		m.keyEvent(EventHash, "hexpired", db, name)
		m.keyEvent(EventGeneric, "del", db, name)
	}
	m.effects.Ready = append(m.effects.Ready, blocking.Signal{Key: blocking.Key{DB: db, Name: name}})
}

// Observe sets the observer of key changes. It must be called before anything is applied.
func (m *Machine) Observe(o keyspace.Observer) {
	m.observer = o
	m.state.Observe(o)
}

// State returns the machine's state. The caller may read it under the same rules as Read.
func (m *Machine) State() *keyspace.State { return m.state }

// Begin starts applying the log entry with the given index and timestamp in Unix milliseconds.
func (m *Machine) Begin(index uint64, timeMs int64) {
	m.index, m.time = index, timeMs
	m.lost, m.scriptRead = m.gaps, false
}

// ScriptReadPack reports whether a script of the current log entry has begun to read cold entries.
func (m *Machine) ScriptReadPack() bool { return m.scriptRead }

// SetTenure sets when the partition's current leader was elected, in Unix ms. The timeouts of work queues start no earlier than
// that, because consumers could not acknowledge entries during a preceding outage. ended means that the next write restarts them.
func (m *Machine) SetTenure(since int64, ended bool) {
	if (since != m.leaderSince || ended != m.tenureEnded) && m.jobs.Enabled() {
		m.effects.All = true // jobs that had timed out are running again
	}
	m.leaderSince, m.tenureEnded = since, ended
}

// AtLevel sets the feature level of subsequent log entries.
func (m *Machine) AtLevel(level uint32) { m.level = level }

// Level returns the level that AtLevel has set.
func (m *Machine) Level() uint32 { return m.level }

// Apply runs a command, and appends the reply to out. ordinal is the command's position within its log entry. If the command blocks,
// Apply returns its Wait instead of a reply.
func (m *Machine) Apply(r Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait) {
	m.beginCommand(ordinal)
	m.state.Grow(r.DBIndex + 1) // the entry may have been written when more databases were configured
	c := m.applying(&r, out)
	m.effects.Emitted = nil // a command that panicked may have left effects behind
	reply, wait := c.run()
	m.state.End(m.time + retainEvery)
	m.counts.add(c)
	r.returnEffects(m.effects.Emitted)
	if c.deadLetterFailure != nil && !r.DiscardReply {
		m.warnDeadLetterFailure(c.deadLetterFailure)
	}
	return reply, wait
}

func (m *Machine) beginCommand(ordinal uint32) {
	m.state.SetEntry(m.level, m.time)
	m.state.Begin(m.index, ordinal)
}

// applying prepares and returns the Call for a command that is applied from the log.
func (m *Machine) applying(r *Request, out []byte) *Call {
	c := &m.call
	m.prepare(c, r, m.time, out)
	c.rules020 = m.rules020
	c.Applying, c.effects = true, &m.effects
	c.packs.mayWait, c.packs.tolerant = true, true
	c.packs.lost, c.packs.scriptRead = m.lost, &m.scriptRead
	return c
}

// prepare sets up c for a command on the current state.
func (m *Machine) prepare(c *Call, r *Request, now int64, out []byte) {
	m.reset(c, r, now, out)
	c.State, c.DB = m.state, m.state.DB(r.DBIndex)
	c.slots, c.sharding, c.fenced = m.slots, m.state.Sharding(), m.fenced()
	c.LeaderSince, c.tenureEnded = m.leaderSince, m.tenureEnded
	c.Level, c.Limits = m.level, m.limits()
}

// reset sets the fields of c that do not depend on the log position. Reads on snapshot views call it concurrently with Apply, so it
// must not read any field that Apply writes.
func (m *Machine) reset(c *Call, r *Request, now int64, out []byte) {
	scratch, script := c.scratch, c.script
	clear(scratch[:cap(scratch)])
	// Set the fields one by one. A composite literal would be built in a temporary and copied, which costs 5% of a pipelined XADD.
	*c = Call{}
	c.Request = *r
	c.Now, c.interest, c.standalone = now, m.Interest(), m.standalone
	c.Out, c.replyStart, c.unbounded = out, len(out), r.InExec
	c.scratch, c.script, c.seen, c.draws, c.scripts = scratch[:0], script, &m.seen, &m.draws, &m.scripts
	c.packs.waits = m.waits
}

func (m *Machine) limits() streams.Limits {
	settings := m.state.Settings()
	return streams.Limits{MaxBytes: settings.StreamNodeMaxBytes, MaxEntries: settings.StreamNodeMaxEntries}
}

// run runs the command and turns an error into the reply.
func (c *Call) run() ([]byte, *blocking.Wait) {
	if err := runGuarded(c); err != nil {
		return AppendError(c.Out[:c.replyStart], err), nil
	}
	if c.packs.readErr != nil {
		return wire.AppendError(c.Out[:c.replyStart], "ERR "+c.packs.readErr.Error()), nil // not TRYAGAIN: the command has run
	}
	return c.Out, c.Wait
}

// AppendError appends the reply for an error.
func AppendError(out []byte, err error) []byte {
	if errors.Is(err, keyspace.ErrWrongType) {
		err = errWrongType
	}
	return wire.AppendError(out, err.Error())
}

// Version returns the log position of a key's last modification. It is zero if the key is missing or expired.
func (m *Machine) Version(db int, key []byte, now int64) keyspace.Version {
	if isElsewhere(m, db, key) {
		return keyspace.Version{Index: math.MaxUint64} // it may have changed, so no watched version must match
	}
	if k, _ := m.state.DB(db).Get(key, now); k != nil {
		return k.Version()
	}
	return keyspace.Version{}
}

// Changed reports whether the command that is being applied has begun to change the state.
func (m *Machine) Changed() bool { return m.state.Changed() }

// Ready returns the keys passed to Call.Signal since the last call, which blocked commands should check again. all is true if every
// blocked command should check its keys again. The slice is valid until the next Begin.
func (m *Machine) Ready() (keys []blocking.Signal, all bool) {
	m.hasRules.Store(m.state.HasRules())
	keys, all = m.effects.Ready, m.effects.All
	if m.state.TopicClock() > 0 {
		keys = appendTopicSignals(keys)
	}
	m.effects.Ready, m.effects.All = keys[:0], false
	return keys, all
}

// Signaled returns the signals of the current log entry so far.
func (m *Machine) Signaled() []blocking.Signal { return m.effects.Ready }

// Settings returns the settings that are part of the state.
func (m *Machine) Settings() Settings { return m.state.Settings() }

// Settings are the settings that are part of a partition's state.
type Settings = keyspace.Settings

// Read runs a command of class Read, or a write that Quiet has found to be a no-op. It returns ErrExpired if an expiry must be logged
// first or the command must go through the log, and ErrLong if the command must be retried on a snapshot view. skipsExpired makes
// expired keys count as missing. Set it for a read that is ordered within a log entry and runs at that entry's timestamp.
func (m *Machine) Read(r Request, now int64, skipsExpired bool, out []byte) ([]byte, *blocking.Wait, error) {
	c := m.readers.Get().(*Call)
	defer m.readers.Put(c)
	m.prepare(c, &r, now, out)
	// ErrExpired would put the read into the log, whose older replicas may not support it.
	c.skipsExpired = skipsExpired || r.Command.Level > c.Level && r.Command.Class == Read
	c.packs.mayWait = r.InExec || skipsExpired && retriesInLog(r.Command) // these reads cannot be retried on a snapshot view, so they wait for the disk
	reply, wait, err := m.runRead(c)
	if err == nil {
		m.counts.add(c)
		r.returnEffects(c.readEffects)
	}
	return reply, wait, err
}

// retriesInLog reports whether a command that cannot complete as a read must be retried through the log, because it cannot run on a
// snapshot view.
func retriesInLog(c *Command) bool { return c.Class == Log && !c.Scripts }

// runRead runs a read. It recovers from panics, so that a panic fails only this read.
func (m *Machine) runRead(c *Call) (reply []byte, wait *blocking.Wait, err error) {
	defer func() {
		cause := ErrInternal
		switch v := recover().(type) {
		case nil:
			return
		case wouldBlock:
			reply, wait, err = c.Out[:c.replyStart], nil, ErrLong
			if retriesInLog(c.Command) {
				err = ErrExpired
			}
			return
		case *streams.PackError:
			cause = WithCode(v)
		default:
			m.logger.Error("read command panicked", "code", "node-command-panic", "command", c.Command.FullName(), "panic", v, "stack", string(debug.Stack()))
		}
		reply, wait, err = AppendError(c.Out[:c.replyStart], cause), nil, nil
		if c.parts.sent {
			reply = nil // the client would mistake an error for part of the reply
		}
	}()
	if err := runGuarded(c); err != nil {
		if err == ErrExpired || err == ErrLong {
			return c.Out[:c.replyStart], nil, err
		}
		return AppendError(c.Out[:c.replyStart], err), nil, nil
	}
	return c.Out, c.Wait, nil
}

// Quiet reports whether a write command would be a no-op if it ran now. It returns false if the check would need disk I/O.
func (m *Machine) Quiet(r Request, now int64) bool {
	if r.Command == nil || r.Command.Quiet == nil {
		return false
	}
	c := m.readers.Get().(*Call)
	defer m.readers.Put(c)
	m.prepare(c, &r, now, nil)
	if m.state.StreamSums().Packs > 0 {
		defer recoverWouldBlock(new(bool))
	}
	return guard(c) != nil || r.Command.Quiet(c)
}

// View returns a point-in-time view of the state, which can be read while the state changes.
func (m *Machine) View() *View {
	return &View{m: m, state: m.state.View(), leaderSince: m.leaderSince, tenureEnded: m.tenureEnded, level: m.level, limits: m.limits()}
}

// Restore replaces the state with the contents of a snapshot.
func (m *Machine) Restore(r keyspace.SectionReader) error {
	state, err := keyspace.Restore(r)
	if err != nil {
		return fmt.Errorf("restore: %w", err)
	}
	m.Adopt(state)
	return nil
}

// Clear replaces the state by an empty one.
func (m *Machine) Clear() { m.Adopt(keyspace.New(m.databases)) }

// View is an immutable view of the state at one log position.
type View struct {
	m     *Machine
	state *keyspace.View
	now   int64 // time used for the expiry check when single keys are looked up

	// The machine's values at the time when the view was taken.
	leaderSince int64
	tenureEnded bool
	level       uint32
	limits      streams.Limits
}

// At sets the time at which the view looks up single keys, in Unix ms.
func (v *View) At(now int64) *View {
	v.now = now
	return v
}

// Now returns the time that At has set.
func (v *View) Now() int64 { return v.now }

// Level returns the feature level of the view.
func (v *View) Level() uint32 { return v.level }

// State returns the underlying keyspace view.
func (v *View) State() *keyspace.View { return v.state }

// Snapshot writes the whole state.
func (v *View) Snapshot(w keyspace.SectionWriter) error { return v.state.Snapshot(w) }

// Read runs a read whose reply may have any size. The view must not be used afterwards. If send is non-nil, Read streams all but the
// last part of the reply to it. send must not retain a part, and returns false to abort the reply. Read returns the last part. An
// empty last part means that the connection must be closed.
func (v *View) Read(r Request, now int64, send func(part []byte) bool) []byte {
	c := v.m.readers.Get().(*Call)
	defer v.m.readers.Put(c)
	v.m.reset(c, &r, now, nil)
	c.LeaderSince, c.tenureEnded = v.leaderSince, v.tenureEnded
	c.Level, c.Limits = v.level, v.limits
	c.slots, c.sharding = v.Assignment().Range, v.state.Sharding()
	c.DB, c.skipsExpired, c.unbounded = v.state.DB(r.DBIndex), true, true
	if r.Command.Scripts {
		c.view = v.state
	}
	defer runtime.KeepAlive(v.state.Generation())
	v.state = nil // lets the state be garbage collected while the reply is streamed; see Call.ReleaseDB
	c.parts.send = send
	reply, _, _ := v.m.runRead(c)
	v.m.counts.add(c)
	r.returnEffects(c.readEffects)
	return reply
}

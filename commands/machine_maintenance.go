package commands

import (
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/streams"
)

// Limits for the work of one log entry.
const (
	maxExpired    = 1000 // keys deleted
	maxMaintained = 64   // streams maintained
	maxForgotten  = 2000 // expired deduplication IDs (XADD IDMP) removed, across all maintained streams
)

// InternalExpire is the internal command that deletes expired keys.
const InternalExpire = "expire"

// Maintenance returns the internal maintenance command that is due, or nil.
func (m *Machine) Maintenance(now int64) [][]byte { return m.allowed(m.due(now)) }

// IsMaintenance reports whether an internal command expires keys or maintains streams.
func IsMaintenance(args [][]byte) bool {
	return slices.Contains([]string{InternalExpire, internalCron, "tend", "forget"}, string(args[0]))
}

func (m *Machine) due(now int64) [][]byte {
	if deadline, ok := m.nextDeadline(); ok && deadline <= now {
		return m.expireCommand()
	}
	at, ok := m.state.NextMaintenance()
	if ok && at <= now || m.upgradesGroups() {
		if change := m.scarcityChange(); change != nil {
			return change
		}
		return m.streamsDue(now)
	}
	return m.FlushSeen(now)
}

func (m *Machine) expireCommand() [][]byte {
	if m.stepLength == ShortSteps {
		return [][]byte{[]byte(InternalExpire), []byte(shortMark)}
	}
	return [][]byte{[]byte(InternalExpire)}
}

func applyExpire(m *Machine, args [][]byte) {
	length := NormalSteps
	if len(args) > 0 && string(args[0]) == shortMark {
		length = ShortSteps
	}
	m.state.ExpireDue(m.time, length.limit(maxExpired), m.expired)
}

// streamsDue returns the command that maintains the streams that are overdue.
func (m *Machine) streamsDue(now int64) [][]byte {
	var streams [][]byte
	// A second step in one log entry would read cold entries that the leader has not loaded.
	added := map[blocking.Key]bool{}
	add := func(db int, name string) {
		if key := (blocking.Key{DB: db, Name: name}); !added[key] {
			added[key] = true
			streams = append(streams, m.nextStep(db, name).encode(), []byte(name))
		}
	}
	crons := cronResolver{now: now}
	visit := func(db int, name string) bool {
		k, _ := m.state.DB(db).Get([]byte(name), now)
		return crons.visit(streamOf(k))
	}
	m.state.Overdue(now, maxMaintained, func(db int, name string) {
		visit(db, name)
		add(db, name)
	})
	if crons.encoded != nil {
		m.state.Overdue(now, maxCronStreams, func(db int, name string) {
			if !added[blocking.Key{DB: db, Name: name}] && visit(db, name) {
				add(db, name)
			}
		})
	}
	if m.upgradesGroups() {
		m.state.Outdated(maxMaintained, add)
	}
	switch {
	case crons.encoded != nil:
		return append([][]byte{[]byte(internalCron), crons.encoded}, streams...)
	case m.level < feature.Queues:
		return append([][]byte{[]byte("forget")}, streams...)
	}
	return append([][]byte{[]byte("tend")}, streams...)
}

func (m *Machine) nextStep(db int, name string) streamStep {
	if m.level < feature.KeyedStreams {
		return streamStep{db: db}
	}
	return streamStep{db: db, length: m.stepLength, resume: m.unfinished.of(db, name).resumption}
}

// FlushSeen returns the internal command that replicates the buffered times at which consumers were last seen, or nil if it is not due
// yet.
func (m *Machine) FlushSeen(now int64) [][]byte {
	if due := m.seen.due(); due != 0 && due <= now {
		return m.seen.drain([][]byte{[]byte("seen")})
	}
	return nil
}

// NextFlushSeen returns when FlushSeen will next return a command, in Unix ms, or 0 for never.
func (m *Machine) NextFlushSeen() int64 { return m.seen.due() }

// NextMaintenance returns when the next maintenance command is due, in Unix ms, or 0 for never.
func (m *Machine) NextMaintenance() int64 {
	if m.upgradesGroups() {
		return atOnce
	}
	next := m.seen.due()
	if deadline, ok := m.nextDeadline(); ok && (next == 0 || deadline < next) {
		next = deadline
	}
	if at, ok := m.state.NextMaintenance(); ok && (next == 0 || at < next) {
		next = at
	}
	return next
}

// applyForget applies the internal command that removes expired deduplication IDs (XADD IDMP) from streams. If a stream has more of
// them than one log entry may remove, its next maintenance is due immediately.
func applyForget(state *keyspace.State, args [][]byte, now int64) {
	left := maxForgotten
	for ; len(args) >= 2; args = args[2:] {
		i, err := strconv.Atoi(string(args[0]))
		if err != nil {
			continue
		}
		db := state.DB(i)
		if db == nil {
			continue
		}
		if k := db.GetForWrite(args[1], now); k != nil {
			left -= db.Forget(k, now, left)
		}
	}
}

// SetActiveExpire sets whether expired keys are deleted even if no command looks them up. It may be called at any time.
func (m *Machine) SetActiveExpire(on bool) { m.lazy.Store(!on) }

func (m *Machine) nextDeadline() (int64, bool) {
	if m.lazy.Load() {
		return 0, false
	}
	return m.state.NextDeadline()
}

// Limits on how many scheduled entries (XQ.SCHEDULE), and how many bytes of them, one log entry adds to streams.
const (
	maxScheduled      = 1000
	maxScheduledBytes = 1 << 20
)

// streamMaintenance holds the remaining budget and the results of one stream maintenance command.
type streamMaintenance struct {
	forget  int // number of expired deduplication IDs (XADD IDMP) that may still be removed
	records int // number of records of jobs that may still be dropped
	entries int // number of scheduled entries that may still be added; bytes is their size budget
	bytes   int64
	gone    []string // groups of the current stream that were destroyed

	crons      cronTimes
	unresolved *scheduled.Entry // an entry of the current stream whose rule the leader could not evaluate

	streams    int            // how many streams share the budgets for delivery rules and indexes
	streamStep                // of the current stream
	left       unfinishedPass // what remains of it
	pause      int64          // see Machine.Pace
	backlog    bool           // afterPause was called
}

// afterPause returns when to continue work that can wait.
func (t *streamMaintenance) afterPause(c *Call) int64 {
	t.backlog = true
	return c.Now + t.pause
}

// newStreamMaintenance returns the budgets for the arguments of "tend". All its streams have the same length.
func newStreamMaintenance(args [][]byte, crons cronTimes) *streamMaintenance {
	var first streamStep
	if len(args) > 0 {
		first, _ = parseStreamStep(args[0])
	}
	limit := first.length.limit
	return &streamMaintenance{
		forget: limit(maxForgotten), records: limit(limit(maxExpiredRecords)), entries: limit(maxScheduled), bytes: int64(limit(maxScheduledBytes)),
		streams: len(args) / 2, crons: crons,
	}
}

// maintainStreams applies the internal command "tend". For each stream it removes expired deduplication IDs (XADD IDMP), adds
// the scheduled entries that are due, applies delivery rules, compacts, and trims old entries. Work that exceeds the limits for one log
// entry is due again immediately.
func maintainStreams(m *Machine, args [][]byte, crons cronTimes) {
	t := newStreamMaintenance(args, crons)
	t.pause = m.backlogPause.Load()
	defer func() { m.leftBacklog = t.backlog }()
	for ; len(args) >= 2; args = args[2:] {
		var ok bool
		t.streamStep, ok = parseStreamStep(args[0])
		if !ok || m.state.DB(t.db) == nil {
			continue
		}
		c := m.applying(&Request{DBIndex: t.db}, nil)
		t.left = unfinishedPass{soonest: m.unfinished.of(t.db, string(args[1])).soonest}
		maintainStream(c, args[1], t)
		m.unfinished.set(t.db, args[1], t.left)
		m.counts.add(c)
		if c.deadLetterFailure != nil && !m.silent {
			m.warnDeadLetterFailure(c.deadLetterFailure)
		}
		if t.unresolved != nil {
			m.warnUnresolved(args[1], t.unresolved)
			t.unresolved = nil
		}
		for _, group := range t.gone {
			if !m.silent {
				m.logger.Info("deleted consumer group that was idle for GROUPIDLE", "stream", string(args[1]), "group", group)
			}
		}
		t.gone = t.gone[:0]
	}
}

func maintainStream(c *Call, name []byte, t *streamMaintenance) {
	k, s, err := c.StreamForWrite(name)
	if err != nil || s == nil {
		return
	}
	c.gaps().beforeMaintenance(c, name, s)
	t.forget -= c.DB.Forget(k, c.Now, t.forget)
	allowed := t.entries
	addScheduled(c, name, k, s, t)
	idle := dropIdle(c, name, s, t)
	s.ClearMaintenanceRequest()
	s.RequestMaintenance(maintainRules(c, name, s, t))
	s.RequestMaintenance(maintainIndex(c, name, s, t))
	maintainRetention(c, name, s, t)
	pruneNames(c, s, allowed-t.entries, t)
	expireRecords(c, s, t)
	s.RequestMaintenance(idle)
}

// addScheduled adds the scheduled entries that are due.
func addScheduled(c *Call, name []byte, k *keyspace.Key, s *keyspace.StreamValue, t *streamMaintenance) {
	for t.entries > 0 && t.bytes > 0 {
		e := s.Scheduled().First()
		if e == nil || e.At > c.Now {
			return
		}
		switch {
		case e.Cron != nil:
			next, occurs := t.crons.advance(e, c.Now)
			if next == nil {
				return // the stream stays overdue, so the next command has the rule
			}
			s.Schedule(next)
			if next.Cron.Since != 0 {
				t.unresolved = next
			}
			if !occurs {
				t.entries--
				continue
			}
		case e.Every > 0:
			s.Schedule(e.After(c.Now))
		default:
			s.Cancel(e.Name)
		}
		id, err := addID{}.next(s, c.Now)
		if err != nil {
			continue // the stream has exhausted its IDs
		}
		addOccurrence(c, name, k, s, e, id)
		t.entries--
		t.bytes -= bytesOf(e.Fields)
	}
}

// addOccurrence adds the entry of a schedule under an ID, and gives it the schedule's name. If an open
// job absorbs the entry of a recurring schedule, that job gets the name, unless it has one.
func addOccurrence(c *Call, name []byte, k *keyspace.Key, s *keyspace.StreamValue, e *scheduled.Entry, id streams.ID) {
	var open streams.ID
	var job newJob
	if e.Cron != nil || e.Every > 0 {
		open, job = checkUnique(c, name, s, e.Fields)
	}
	switch {
	case open.IsZero():
		addEntry(c, name, k, s, id, slices.Clone(e.Fields), &trimOptions{}, job)
		recordName(c, s, e.Name, id)
		if e.Dedup {
			recordProducer(c, s, pairOfName(e.Name), id)
		}
	case !s.Names().Has(open):
		recordName(c, s, e.Name, open)
	}
}

package commands

import (
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

// Limits for the work of a normal step.
const (
	maxExpired    = 1000 // keys deleted
	maxMaintained = 64   // streams maintained
	maxForgotten  = 2000 // expired deduplication IDs (XADD IDMP) removed, across all maintained streams
)

// InternalExpire is the internal command that deletes expired keys.
const InternalExpire = "expire"

// lengthOption precedes the StepLength of InternalExpire, from feature.SizedSteps on.
const lengthOption = "length="

func (m *Machine) expireCommand() [][]byte {
	switch length := m.timers.expirySteps.at(m.level); {
	case length.isSized():
		return [][]byte{[]byte(InternalExpire), strconv.AppendInt([]byte(lengthOption), int64(length), 10)}
	case length == markedShort:
		return [][]byte{[]byte(InternalExpire), []byte(shortMark)}
	}
	return [][]byte{[]byte(InternalExpire)}
}

func applyExpire(m *Machine, args [][]byte) {
	length := unmarked
	for _, arg := range args {
		if value, named := strings.CutPrefix(string(arg), lengthOption); named {
			n, _ := strconv.Atoi(value)
			length = StepLength(n).within(ShortestSteps, LongestSteps)
		} else if value == shortMark {
			length = markedShort
		}
	}
	limit := length.limit(maxExpired)
	m.leftover.Due = m.state.ExpireDue(m.time, limit, m.expired) >= limit
	m.timers.ran(expiryTimer)
}

// maxStreams returns how many streams a step maintains, besides those for a cron schedule or an upgrade.
func maxStreams(length StepLength) int { return max(length.limit(maxMaintained), maxMaintained) }

// streamsDue returns the command that maintains the streams that are overdue, or nil if all of them wait.
func (m *Machine) streamsDue(now int64) [][]byte {
	var streams [][]byte
	length := m.timers.streamSteps.at(m.level)
	// A second step in one log entry would read cold entries that the leader has not loaded.
	added := map[blocking.Key]bool{}
	add := func(db int, name string) {
		if key := (blocking.Key{DB: db, Name: name}); !added[key] {
			added[key] = true
			streams = append(streams, m.nextStep(db, name, length).encode(), []byte(name))
		}
	}
	crons := cronResolver{now: now, left: max(length.limit(maxScheduled), maxScheduled)}
	find := func(db int, name string) *keyspace.StreamValue {
		k, _ := m.state.DB(db).Get([]byte(name), now)
		return streamOf(k)
	}
	visit := func(db int, name string) bool { return crons.visit(find(db, name)) }
	limit, waits := maxStreams(length), false
	m.state.Overdue(now, limit, func(db int, name string) {
		if m.awaitsPacking(find(db, name), now) {
			waits = true
			return
		}
		if len(added) >= maxMaintained && m.needsLoad(db, name, length, limit, now) {
			return // the leader loads only so many packs for a step; the stream moves up for the next one
		}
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
	case waits && streams == nil:
		return nil
	case crons.encoded != nil:
		return append([][]byte{[]byte(internalCron), crons.encoded}, streams...)
	case m.level < feature.Queues:
		return append([][]byte{[]byte("forget")}, streams...)
	}
	return append([][]byte{[]byte("tend")}, streams...)
}

func (m *Machine) nextStep(db int, name string, length StepLength) streamStep {
	if m.level < feature.KeyedStreams {
		return streamStep{db: db}
	}
	return streamStep{db: db, length: length, resume: m.unfinished.of(db, name).resumption}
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

// Limits on how many scheduled entries (XQ.SCHEDULE), and how many bytes of them, one log entry adds to streams.
const (
	maxScheduled      = 1000
	maxScheduledBytes = 1 << 20
)

// stepBudget is the work that the streams of a step may do together.
type stepBudget struct {
	forget  int // number of expired deduplication IDs (XADD IDMP) that may still be removed
	records int // number of records of jobs that may still be dropped
	edges   int // number of dependencies of waiting jobs that may still be visited
	entries int // number of scheduled entries that may still be added; bytes is their size budget
	bytes   int64
}

func budgetOf(length StepLength) stepBudget {
	limit := length.limit
	b := stepBudget{forget: limit(maxForgotten), records: limit(maxExpiredRecords / 2), entries: limit(maxScheduled), bytes: int64(limit(maxScheduledBytes))}
	b.edges = edgesPerEntry * b.entries
	if !length.isSized() {
		b.records = limit(limit(maxExpiredRecords))
	}
	return b
}

// part returns one of n parts, which is never empty.
func (b stepBudget) part(n int) stepBudget {
	return stepBudget{max(b.forget/n, 1), max(b.records/n, 1), max(b.edges/n, 1), max(b.entries/n, 1), max(b.bytes/int64(n), 1)}
}

// plus returns b with a share added. What earlier streams have used in excess does not reduce the share.
func (b stepBudget) plus(share stepBudget) stepBudget {
	return stepBudget{
		max(b.forget, 0) + share.forget, max(b.records, 0) + share.records, max(b.edges, 0) + share.edges,
		max(b.entries, 0) + share.entries, max(b.bytes, 0) + share.bytes,
	}
}

// streamMaintenance holds the remaining budget and the results of one stream maintenance command.
type streamMaintenance struct {
	stepBudget            // what the current stream may use
	share      stepBudget // what each stream adds to that
	gone       []string   // groups of the current stream that were destroyed

	crons      cronTimes
	unresolved *scheduled.Entry // an entry of the current stream whose rule the leader could not evaluate

	streams    int            // how many streams share the budgets for delivery rules and indexes
	streamStep                // of the current stream
	left       unfinishedPass // what remains of it
	pause      int64          // see Machine.Pace
	leftover   Leftover       // of all streams so far
}

// afterPause returns when to continue work that can wait.
func (t *streamMaintenance) afterPause(c *Call) int64 {
	t.leftover.Backlog = true
	return c.Now + t.pause
}

// newStreamMaintenance returns the budgets for the arguments of "tend". All its streams have the same length.
func newStreamMaintenance(args [][]byte, crons cronTimes) *streamMaintenance {
	var first streamStep
	if len(args) > 0 {
		first, _ = parseStreamStep(args[0])
	}
	t := &streamMaintenance{stepBudget: budgetOf(first.length), streams: len(args) / 2, crons: crons}
	t.leftover.Due = t.streams >= maxStreams(first.length)
	if first.length.isSized() { // half of the budget is reserved in equal shares, so that no stream uses all of it
		t.stepBudget, t.share = t.part(2), t.part(2*max(t.streams, 1))
	}
	return t
}

// maintainStreams applies the internal command "tend". For each stream it removes expired deduplication IDs (XADD IDMP), adds
// the scheduled entries that are due, applies delivery rules, compacts, and trims old entries. Work that exceeds the limits for one log
// entry is due again immediately.
func maintainStreams(m *Machine, args [][]byte, crons cronTimes) {
	t := newStreamMaintenance(args, crons)
	t.pause = m.backlogPause.Load()
	m.timers.ran(streamsTimer)
	defer func() { m.leftover = t.leftover }()
	for ; len(args) >= 2; args = args[2:] {
		var ok bool
		t.streamStep, ok = parseStreamStep(args[0])
		if !ok || m.state.DB(t.db) == nil {
			continue
		}
		c := m.applying(&Request{DBIndex: t.db}, nil)
		t.left = m.unfinished.of(t.db, string(args[1]))
		t.left.resumption = resumption{}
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
	if t.length.isSized() {
		t.stepBudget = t.plus(t.share)
	}
	c.gaps().beforeMaintenance(c, name, s)
	t.forget -= c.DB.Forget(k, c.Now, t.forget)
	allowed := t.entries
	addScheduled(c, name, k, s, t)
	maintainWorkflows(c, name, k, s, t)
	idle := dropIdle(c, name, s, t)
	s.ClearMaintenanceRequest()
	s.RequestMaintenance(maintainRules(c, name, s, t))
	s.RequestMaintenance(maintainIndex(c, name, s, t))
	maintainRetention(c, name, s, t)
	pruneNames(c, s, allowed-t.entries, t)
	expireWorkflows(c, s, t)
	expireRecords(c, s, t)
	s.RequestMaintenance(idle)
	if s.Yield(c.Now) {
		t.leftover.Due = true
	}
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
		if err != nil { // the stream has exhausted its IDs
			if s.Workflows() != nil {
				s.WorkflowsForWrite().SetState(e.Name, workflow.Missing)
			}
			continue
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
		if s.Workflows() != nil { // first, because retention may delete the entry at once
			s.WorkflowsForWrite().Bind(e.Name, id)
			s.ReviewDependencies(id, id)
		}
		addEntry(c, name, k, s, id, slices.Clone(e.Fields), &trimOptions{}, job)
		recordName(c, s, e.Name, id)
		if e.Dedup {
			recordDedup(c, s, e, id)
		}
	case !s.Names().Has(open):
		recordName(c, s, e.Name, open)
	}
}

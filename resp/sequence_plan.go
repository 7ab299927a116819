package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// submitSequence submits the leading requests of the lookahead as a sequence. If they cannot form
// one, the first request is dispatched by itself.
func (s *Session) submitSequence() {
	s.ahead.collects = false
	first := s.ahead.slots.head
	p := sequencePlan{session: s, caching: s.track.caching}
	if !p.build(first) {
		first.alone = true
		return
	}
	q := &sequence{members: p.members}
	q.session, q.command, q.silent, q.final = s, first.command, true, true
	q.req = replication.Request{Sequence: true, Exec: p.members, Kind: p.kind(), Proto: s.info.proto, Pipeline: s.id, To: q}
	if s.server.router.Route(&q.req) != nil {
		first.alone = true
		s.ahead.spreads = s.ahead.spreads || first.command.SpansPartitions()
		s.ahead.endedEarly(0)
		return
	}
	s.fresh.addHidden(&q.slot)
	s.wait = &q.slot
	if p.barrier && !s.nothingBefore() {
		q.state = slotHeld
		return
	}
	s.submit(&q.slot, p.scripts)
}

// sequencePlan selects the requests of a sequence. It ends before any request that is rejected, or
// that changes how later ones run. Planning has no effect that a client could notice.
type sequencePlan struct {
	session *Session
	level   uint32 // the log's feature level
	members []*replication.Request
	units   int  // the units among the members
	slots   int  // the requests so far, including those that need no partition
	caching bool // clientTracking.caching after them
	// The partition cannot foresee replies that return the data of unfinished writes. written is the size
	// of the largest such write, and echoed the most that the members could return of it.
	written, echoed int

	writes    bool
	scripts   bool
	publishes bool
	barrier   bool // earlier requests of the connection, in any partition, must be answered first
	// readsStreams is set if a transaction without writes reads streams. The streams may be topics that
	// the router has yet to look up, which the partition reports in time only if it logs nothing.
	readsStreams bool
}

// build plans a sequence that begins with first, and reports whether that saves anything. Several units
// save syncs. A single transaction saves the write of its OK and QUEUED replies, and the copies of its commands.
func (p *sequencePlan) build(first *slot) bool {
	s := p.session
	end := endOfUnit(first)
	if end == nil || end == first && end.next == nil {
		return false
	}
	p.level = s.server.options.Level()
	p.written = s.base.bytes + s.fresh.bytes
	p.members = make([]*replication.Request, 0, min(s.ahead.count, 256))
	for sl := first; sl != nil && !p.isFull(); {
		last, before := endOfUnit(sl), *p
		if last == nil || !p.add(sl, last) {
			*p = before
			break
		}
		sl = last.next
	}

	onlyTransaction := end != first && end.next == nil
	return p.units > 1 || (onlyTransaction && p.writes)
}

// endOfUnit returns the EXEC that belongs to a MULTI, or nil if there is none. Any other request is
// a unit by itself.
func endOfUnit(sl *slot) *slot {
	if sl.command == nil || !sl.command.Has(commands.BeginsMulti) {
		return sl
	}
	for sl != nil && (sl.command == nil || sl.command.Class != commands.Transact) {
		sl = sl.next
	}
	return sl
}

func (p *sequencePlan) isFull() bool {
	s := p.session
	windowIsFull := s.ahead.window > 0 && p.slots >= s.ahead.window
	expected := max(len(p.members)*s.base.replySize, p.echoed)
	return p.units > 1 && (windowIsFull || expected >= maxAwaitedReplies)
}

func (p *sequencePlan) kind() replication.Kind {
	switch {
	case p.writes:
		return replication.Change
	case p.session.info.readOnly:
		return replication.ReadHere
	}
	return replication.Read
}

// add adds a unit. If it returns false, the plan must be restored.
func (p *sequencePlan) add(first, last *slot) bool {
	from := len(p.members)
	if !p.admits(first) {
		return false
	}
	if first == last && !p.addSingle(first) || first != last && !p.addTransaction(first, last) {
		return false
	}
	if len(p.members) > from {
		p.members[from].Step |= replication.Begins
		p.units++
	}
	p.caching = p.caching && first.command.In("client")
	if first.command.Has(commands.SetsCaching) {
		p.caching = p.caching || commands.CheckCaching(first.args, p.session.Tracking()) == nil
	}
	return !p.writes || !p.readsStreams
}

// admits reports whether dispatch would accept a request now.
func (p *sequencePlan) admits(sl *slot) bool {
	s, cmd := p.session, sl.command
	if cmd == nil || s.pausedFor(cmd) {
		return false
	}
	if level, _ := cmd.Needs(sl.args); level > p.level || s.check(cmd, sl) != nil {
		return false
	}
	sl.session, sl.stats, sl.tracker = s, s.commandStats(cmd), s.tracker
	sl.filter = s.library.Filter(cmd.Title(), s.server.limits.Load().LegacyReplies)
	p.slots++
	return true
}

// addSingle adds a command outside a transaction.
func (p *sequencePlan) addSingle(sl *slot) bool {
	s, cmd := p.session, sl.command
	if !cmd.NeedsPartition() {
		return cmd.Has(commands.SetsCaching) || p.addLocal(cmd)
	}
	if cmd.NeedsTopics != nil && cmd.NeedsTopics(sl.args) || cmd.Repeated != nil && s.followsRedirects() {
		return false
	}
	step, ok := p.stepOf(sl)
	if !ok || s.checkArguments(cmd, sl.args) != nil || !p.addMember(sl, sl) {
		return false
	}
	// Other replicas run a logged command as part of a transaction, unless it stops the sequence.
	sl.req.Step, sl.req.InExec = step, cmd.Class == commands.Log && !step.Has(replication.Stops)
	return true
}

// stepOf returns how a command outside a transaction runs in a sequence, if it can.
func (p *sequencePlan) stepOf(sl *slot) (step replication.Step, ok bool) {
	cmd := sl.command
	step = replication.Single
	if cmd.Class == commands.Read {
		step |= replication.Detaches
	}
	switch {
	case cmd.MayBlock == nil:
		return step, true
	case cmd.MayBlock(sl.args):
		return step | replication.Stops, !sl.mustDismiss() && (cmd.Class == commands.Log || cmd.Has(commands.Probes))
	case cmd.Class == commands.Log: // even without BLOCK, a group's read can take several log entries
		return step | replication.Stops, true
	}
	return step | replication.Detaches, !p.session.mayTakeSteps(sl)
}

// addTransaction adds the commands between MULTI and EXEC.
func (p *sequencePlan) addTransaction(multi, exec *slot) bool {
	s := p.session
	writes, readsStreams := false, false
	for sl := multi.next; sl != exec; sl = sl.next {
		if !p.admits(sl) || sl.command.Flags&commands.NoMulti != 0 {
			return false
		}
		cmd := sl.command
		if !cmd.NeedsPartition() {
			if !p.addLocal(cmd) {
				return false
			}
			continue
		}
		if s.refusedInCluster(cmd, sl.args) != nil || !p.addMember(sl, exec) {
			return false
		}
		sl.req.InExec = true
		writes = writes || cmd.Class == commands.Log
		readsStreams = readsStreams || cmd.MayReadTopics()
	}
	p.readsStreams = p.readsStreams || readsStreams && !writes
	return p.admits(exec) && (!s.followsRedirects() || inOneSlot(multi, exec))
}

// inOneSlot reports whether all keys of a transaction have the same hash slot.
func inOneSlot(multi, exec *slot) bool {
	var common slotOfKeys
	for sl := multi.next; sl != exec; sl = sl.next {
		if _, err := common.add(sl); err != nil {
			return false
		}
	}
	return true
}

// addLocal reports whether a command that needs no partition may run after the sequence.
func (p *sequencePlan) addLocal(cmd *commands.Command) bool {
	p.publishes = p.publishes || cmd.Class == commands.Deferred
	p.barrier = p.barrier || cmd.Class == commands.Barrier
	return cmd.Class == commands.Deferred || cmd.Has(commands.Stateless)
}

// addMember builds the request of a command for the partition. The command's result is part of the
// reply to replyOf.
func (p *sequencePlan) addMember(sl, replyOf *slot) bool {
	s, cmd := p.session, sl.command
	if cmd.Has(commands.Watches) || cmd.MayAddZeroLimit(sl.args) || cmd.Scripts && p.publishes { // see Session.submit
		return false
	}
	args, err := prepared(s.server.node, cmd, sl.args)
	if err != nil {
		return false
	}
	sl.req, sl.state = replication.Request{}, slotPlanned
	s.buildRequest(sl, args)
	sl.req.To = member{sl}
	if s.tracker != nil {
		sl.req.Client, sl.req.Tracks = replyOf, s.track.tracks(cmd, p.caching)
	}
	p.members = append(p.members, &sl.req)
	if cmd.ReturnsData() {
		p.echoed += p.written
	}
	p.written = max(p.written, sl.size)
	p.writes = p.writes || cmd.Class == commands.Log
	p.scripts = p.scripts || cmd.Scripts
	return true
}

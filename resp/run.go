package resp

import (
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// Adjacent writes for one partition are submitted as one replication.Run, which uses the slot of the
// first. Each command is checked and routed in a slot of its own, which is recycled as soon as the
// command has joined. If commands turn out to need their own treatment, they get slots again.

const (
	// maxRunCommand is the size of the largest command that joins a run: a larger one costs more to copy than a slot saves.
	maxRunCommand = 2 << 10
	// maxRunBytes limits the commands of a run, and the replies that it collects without counting them as output.
	maxRunBytes = 64 << 10
	// runPause is the number of passes without runs after one was split, because the cause usually lasts.
	runPause = 64
)

// run is the replication.RunReplier of a slot. The session's owner fills it, and then the partition owns it until the slot is filled.
type run struct {
	replication.Run
	slot     *slot
	commands []runCommand
	answered int     // the number of commands with a reply
	replies  []byte  // their replies, except those in slot.reply
	largest  int     // the size of the largest reply
	rest     []*slot // the slots of the commands that have left the run and have no reply yet
	wasSplit bool
}

type runCommand struct {
	stats  *CommandStats
	size   int32
	stored bool // its reply is neither an error nor null
}

// mayJoin reports whether a routed request can be part of a run.
func (sl *slot) mayJoin() bool {
	cmd, r := sl.command, &sl.req
	if cmd.Class != commands.Log || cmd.Scripts || cmd.MayHoldConnection() || cmd.Has(commands.Delivers) {
		return false
	}
	waitsForMore := r.Holds || r.Load != nil || r.FollowsLoads || r.Plan != nil
	return !waitsForMore && r.To == replication.Replier(sl) && sl.size+len(r.Note) <= maxRunCommand && !sl.silent && sl.tracker == nil && sl.filter == 0
}

// joinRun adds the newest request to the one before it, if both can be part of a run. It then recycles the slot.
func (s *Session) joinRun(sl *slot) bool {
	last := s.joinable
	s.joinable = nil
	if !sl.mayJoin() {
		return false
	}
	if last == nil || last.next != sl || !s.continues(last, sl) {
		s.joinable = sl
		return false
	}
	if last.run == nil {
		last.beginRun(s.pool.run())
	}
	last.run.add(sl)
	last.size, last.joined = last.size+sl.size, last.joined+1
	s.fresh.removeAfter(last)
	s.pool.recycle(sl)
	s.joinable = last
	return true
}

// continues reports whether a request may join the adjacent one before it. Messages to the connection
// itself must follow the reply of the command that has caused them, which a run cannot arrange.
func (s *Session) continues(last, sl *slot) bool {
	a, b := &last.req, &sl.req
	sameWay := a.RouteState == b.RouteState && a.CatalogVersion == b.CatalogVersion
	isFull := last.run != nil && last.run.Size() >= maxRunBytes
	return sameWay && !isFull && s.runsPaused == 0 && !s.Subscribed() && !s.server.Monitored()
}

// beginRun turns a slot's request into a run of one command.
func (sl *slot) beginRun(r *run) {
	r.slot, sl.run = sl, r
	r.add(sl)
	q := &sl.req
	q.Run, q.To, q.Op, q.Args, q.Note = &r.Run, r, nil, nil, nil
}

func (r *run) add(sl *slot) {
	r.Add(&sl.req)
	r.commands = append(r.commands, runCommand{stats: sl.stats, size: int32(sl.size)})
}

// Commands implements replication.RunReplier.
func (r *run) Commands() replication.Replier { return (*runCommands)(r) }

// runCommands is the Replier of each command of a run in turn.
type runCommands run

// Took is like slot.Took.
func (r *runCommands) Took(d time.Duration, again bool) { r.commands[r.answered].stats.ran(d, again) }

// Client implements Requester.
func (r *runCommands) Client() (addr, name string) { return r.slot.Client() }

// Fill implements replication.Replier.
func (r *runCommands) Fill(o replication.Outcome, reply []byte) { (*run)(r).answer(o, reply) }

// answer records the reply of the next command. A command that returns leaves the run, with all later ones.
func (r *run) answer(o replication.Outcome, reply []byte) {
	s, c := r.slot.session, &r.commands[r.answered]
	failed := commands.IsError(reply)
	if failed && r.rest == nil && r.slot.returns(reply) {
		s.mu.Lock()
		r.rest = r.divideLocked()
		s.mu.Unlock()
	}
	r.answered++
	if r.rest != nil {
		r.rest[0].Fill(o, reply)
		r.rest = r.rest[1:]
		return
	}
	if failed {
		c.stats.Failed.Add(1)
		s.server.errors.count(reply)
	}
	c.stored = !failed && !commands.IsNull(reply)
	r.largest = max(r.largest, len(reply))
	if len(r.replies)+len(reply) <= maxRunBytes {
		r.replies = append(r.replies, reply...)
		return
	}
	s.mu.Lock()
	s.replies.keep(r.slot, r.replies)
	s.replies.keep(r.slot, reply)
	s.mu.Unlock()
	r.replies = r.replies[:0]
}

// divideLocked moves the commands without a reply to slots of their own, which follow that of the run.
func (r *run) divideLocked() (slots []*slot) {
	whole, parts := r.slot, r.slot.req.Parts()
	r.noteOvertakingLocked(parts)
	for i := r.answered; i < len(parts); i++ {
		q, c := parts[i], r.commands[i]
		sl := &slot{req: *q, session: whole.session, command: q.Op.(*commands.Command), stats: c.stats, final: true}
		sl.args, sl.size, sl.req.Keys, sl.req.To = q.Args, int(c.size), &sl.keys, sl
		whole.size, whole.joined = whole.size-sl.size, whole.joined-1
		slots = append(slots, sl)
	}
	whole.session.replies.slots.insertAfter(whole, slots)
	return slots
}

// noteOvertakingLocked is returnedAdds.ran for the answered commands.
func (r *run) noteOvertakingLocked(parts []*replication.Request) {
	s := r.slot.session
	for i, c := range r.commands[:r.answered] {
		if q := parts[i]; c.stored && r.slot != s.replies.slots.head {
			s.returned.stored(q.Op.(*commands.Command), q.DB, q.Args)
		}
	}
}

// Split implements replication.RunReplier.
func (r *run) Split() (reqs []*replication.Request) {
	s := r.slot.session
	s.mu.Lock()
	for _, sl := range r.divideLocked() {
		reqs = append(reqs, &sl.req)
	}
	r.wasSplit = true
	s.replies.fillRun(r.slot, nil, 0)
	s.unlockAndNotify()
	return reqs
}

// Fill implements replication.Replier.
func (r *run) Fill(o replication.Outcome, reply []byte) {
	for len(reply) > 0 && r.answered < len(r.commands) {
		r.answer(o, reply)
	}
	s := r.slot.session
	s.mu.Lock()
	if r.answered < len(r.commands) { // as after Dropped
		s.replies.abort()
		for _, sl := range r.rest {
			s.replies.fill(sl, nil)
		}
	}
	if len(s.returned) > 0 && r.rest == nil {
		r.noteOvertakingLocked(r.slot.req.Parts())
	}
	s.replies.fillRun(r.slot, r.replies, r.largest)
	s.unlockAndNotify()
}

// memory returns the bytes that a run keeps for reuse.
func (r *run) memory() int { return r.Memory() + cap(r.replies) + 16*cap(r.commands) }

func (r *run) reset() {
	r.Reset()
	*r = run{Run: r.Run, commands: r.commands[:0], replies: r.replies[:0]}
}

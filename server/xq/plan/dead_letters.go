package plan

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// Letters selects dead letters.
type Letters struct {
	DLQ      string
	From, To streams.ID            // inclusive
	Wants    func(DeadLetter) bool // nil for all
}

// DeadLetter is an entry of a dead-letter stream.
type DeadLetter struct {
	Origin
	ID, JobID string
	Fields    [][]byte // including those that begin with dead-
}

// Origin is the group in which a job has failed.
type Origin struct{ Stream, Group string }

// eachLetter calls fn for each dead letter in a range that exists now, and tells it whether that one is selected.
func (c Planner) eachLetter(in Letters, fn func(l DeadLetter, selected bool)) error {
	newest, err := c.lastBefore(in.DLQ, streams.MaxID) // a job that fails again must not be redriven again
	if err != nil {
		return err
	}
	if newest.Less(in.To) {
		in.To = newest
	}
	return c.eachEntry(in.DLQ, in.From, in.To, func(id streams.ID, fields [][]byte) {
		_, report, _ := xqreply.SplitDeadLetter(fields)
		get := func(name string) string {
			value, _ := filter.Value(report, "dead-"+name)
			return string(value)
		}
		if l := (DeadLetter{Origin{get("stream"), get("group")}, id.String(), get("id"), fields}); l.JobID != "" {
			fn(l, in.Wants == nil || in.Wants(l))
		}
	})
}

// DeleteDeadLetters plans to delete dead letters.
func (c Planner) DeleteDeadLetters(in Letters) (Plan, error) {
	var ids []string
	err := c.eachLetter(in, func(l DeadLetter, selected bool) {
		if selected {
			ids = append(ids, l.ID)
		}
	})
	return c.letterDeletion(ids, inBatches(ids, "XDEL", in.DLQ)), err
}

// LetterRef names a dead letter in any database.
type LetterRef struct {
	Database int
	DLQ, ID  string
}

// DeleteNamedLetters plans to delete some dead letters. It changes the connection's database.
func (c Planner) DeleteNamedLetters(letters []LetterRef) Plan {
	var ids []string
	var commands [][]string
	for i, l := range letters {
		if i == 0 || l.Database != letters[i-1].Database {
			commands = append(commands, []string{"SELECT", strconv.Itoa(l.Database)})
		}
		ids, commands = append(ids, l.ID), append(commands, []string{"XDEL", l.DLQ, l.ID})
	}
	return c.letterDeletion(ids, commands)
}

func (c Planner) letterDeletion(ids []string, commands [][]string) Plan {
	p := c.sending(commands...)
	c.selects(&p, ids)
	if len(ids) > 0 {
		p.affect("deletes " + p.Entries.Of("dead letter", "dead letters") + ", which then cannot be redriven")
	}
	return p
}

// span is a range of a dead-letter stream in which all dead letters of one group are redriven.
type span struct {
	Origin
	dlq, first, last string
	jobs             []string // their original IDs
}

func (s *span) command() []string {
	return []string{"XQ.REDRIVE", s.dlq, s.Stream, s.Group, s.first, s.last, "COUNT", strconv.Itoa(batch)}
}

// Redrive plans to return dead letters to their groups. That loses nothing, so the plan has no effect
// to confirm. Its count is an upper bound, because the server keeps some: see Result.Kept.
func (c Planner) Redrive(selections ...Letters) (Plan, error) {
	var spans []*span
	for _, in := range selections {
		open := map[Origin]*span{}
		err := c.eachLetter(in, func(l DeadLetter, selected bool) {
			s := open[l.Origin]
			if !selected {
				delete(open, l.Origin)
				return
			}
			if s == nil || len(s.jobs) == batch {
				s = &span{Origin: l.Origin, dlq: in.DLQ, first: l.ID}
				open[l.Origin], spans = s, append(spans, s)
			}
			s.last, s.jobs = l.ID, append(s.jobs, l.JobID)
		})
		if err != nil {
			return Plan{}, err
		}
	}
	return c.redriving(spans), nil
}

// RedriveJobs is like Redrive for the dead jobs of one queue, in the given order.
func (c Planner) RedriveJobs(q xq.Queue, jobs []xq.FailedJob) Plan {
	var spans []*span
	for _, j := range jobs {
		spans = append(spans, &span{Origin{q.Stream, q.Group}, q.DeadLetters, j.DeadID, j.DeadID, []string{j.ID.String()}})
	}
	return c.redriving(spans)
}

func (c Planner) redriving(spans []*span) (p Plan) {
	n := 0
	for _, s := range spans {
		p.Commands, n = append(p.Commands, s.command()), n+len(s.jobs)
	}
	p.Entries = atMost(n)
	p.run = func() (Result, error) {
		r := redrive{Planner: c, failed: map[Origin]bool{}}
		for rest := spans; len(rest) > 0; {
			end, jobs := 0, 0
			for ; end < len(rest) && jobs < batch; end++ {
				jobs += len(rest[end].jobs)
			}
			if err := r.send(rest[:end]); err != nil {
				return r.Result, err
			}
			rest = rest[end:]
			if c.Progress != nil {
				c.Progress(r.Entries)
			}
		}
		return r.Result, nil
	}
	return p
}

// redrive runs the spans of one plan.
type redrive struct {
	Planner
	Result
	failed    map[Origin]bool // the later dead letters of these groups stay too, to keep their order
	uncounted bool            // the user may not run MILLRACE COUNT
}

// send redrives some spans, in one pipeline if the client allows that. It returns no error reply: see Result.Cause.
func (r *redrive) send(spans []*span) error {
	var commands [][]any
	var sent []*span
	for _, s := range spans {
		if r.failed[s.Origin] {
			r.keep(len(s.jobs), s.first)
			continue
		}
		sent, commands = append(sent, s), append(commands, redisconn.Args(s.command()))
	}
	for i, reply := range r.Client.ChangeAll(commands) {
		s := sent[i]
		first, next, err := xqreply.RedriveOf(reply)
		moved := int(first)
		for next != "" { // a call can stop early
			var n int64
			n, next, err = r.Client.Redrive(s.dlq, s.Stream, s.Group, next, s.last, batch)
			moved += int(n)
		}
		r.Entries += moved
		if redisconn.IsFailure(err) {
			return err
		}
		if err != nil {
			r.failed[s.Origin], r.Cause = true, cmp.Or(r.Cause, err)
		}
		if moved < len(s.jobs) {
			r.keepRest(s, len(s.jobs)-moved)
		}
		if moved > 0 {
			r.Readded += max(r.countGone(s)-(len(s.jobs)-moved), 0)
		}
	}
	return nil
}

func (r *redrive) keep(n int, first string) {
	r.Kept, r.FirstKept = r.Kept+n, cmp.Or(r.FirstKept, first)
}

// keepRest counts the dead letters that remain in a span. Another client may have removed some of the unmoved ones.
func (r *redrive) keepRest(s *span, unmoved int) {
	var ids []string
	err := r.eachLetter(Letters{DLQ: s.dlq, From: parseID(s.first), To: parseID(s.last)}, func(l DeadLetter, _ bool) {
		if l.Origin == s.Origin {
			ids = append(ids, l.ID)
		}
	})
	if err != nil {
		r.keep(unmoved, s.first)
	} else if ids != nil {
		r.keep(len(ids), ids[0])
	}
}

// countGone counts the jobs of a span whose original IDs do not exist after their redrive.
func (r *redrive) countGone(s *span) (gone int) {
	for ids := range slices.Chunk(s.jobs, page) {
		if r.uncounted {
			break
		}
		var commands [][]any
		for _, id := range ids {
			commands = append(commands, []any{"MILLRACE", "COUNT", s.Stream, id, id})
		}
		for _, reply := range r.Client.ReadAll(commands) {
			n, err := reply.Int()
			r.uncounted = r.uncounted || err != nil
			if err == nil && n == 0 {
				gone++
			}
		}
	}
	return gone
}

package replication

import (
	"bytes"
	"iter"
	"slices"

	"github.com/millrace-io/millrace/replication/entry"
)

// A run is a request that stands for adjacent writes of one connection, so that queues, batches and
// replies handle a pipeline as one item. It holds the commands as the records that each would have in
// the log. The log therefore has no runs, and other replicas see single requests.
//
// A run is no transaction. Where its commands could be treated differently before they are logged, it is
// split into ordinary requests: if the first is a no-op, the disk is nearly full, one may wake a waiter,
// or it must be routed again. Once logged, it runs or is returned whole.

// Run holds the commands of a request that has no Op and no Args. They share the request's other
// fields. None may block, or need a Load. The zero value is empty.
type Run struct {
	records []byte
	ops     []any
}

// RunReplier is the Replier of a run. Its own Fill comes last. With Ran, that has no reply. Any
// other outcome and reply are those of all commands.
type RunReplier interface {
	Replier
	// Commands returns the Replier that receives the reply of each command, in order, on one goroutine.
	Commands() Replier
	// Split replaces a run that is not logged with a request for each command. It takes the place of Fill.
	Split() []*Request
}

// Add appends a copy of the command of a routed request.
func (n *Run) Add(r *Request) {
	e := r.record()
	n.records, n.ops = e.AppendTo(n.records), append(n.ops, r.Op)
}

// Len returns the number of commands.
func (n *Run) Len() int { return len(n.ops) }

// Size returns the size of the commands in the log.
func (n *Run) Size() int { return len(n.records) }

// Memory returns the bytes that the run keeps.
func (n *Run) Memory() int { return cap(n.records) + 16*cap(n.ops) }

// Reset empties the run, and keeps its memory.
func (n *Run) Reset() { n.records, n.ops = n.records[:0], n.ops[:0] }

// commands decodes the commands in groups of up to size. They alias the run, and are valid until the
// next group. buf keeps the requests for reuse.
func (n *Run) commands(buf *[]*Request, size int) iter.Seq[[]*Request] {
	return func(yield func([]*Request) bool) {
		from := entry.Requests(n.records, len(n.ops))
		for ops := range slices.Chunk(n.ops, size) {
			*buf = (*buf)[:0]
			for i, op := range ops {
				*buf, _ = decodeRequest(*buf, &from) // Add has encoded it
				(*buf)[i].Op = op
			}
			if !yield(*buf) {
				return
			}
		}
	}
}

// Parts returns a request for each command of a run, routed like the run, and without a Replier. They share no memory with it.
func (r *Request) Parts() (parts []*Request) {
	own := Run{bytes.Clone(r.Run.records), r.Run.ops}
	for range own.commands(&parts, own.Len()) {
	}
	for _, p := range parts {
		p.Pipeline, p.RouteState, p.CatalogVersion = r.Pipeline, r.RouteState, r.CatalogVersion
	}
	return parts
}

// Split is RunReplier.Split for a request with a Run, which the caller must not use afterwards.
func (r *Request) Split() []*Request { return r.To.(RunReplier).Split() }

// count returns the number of requests that r stands for.
func (r *Request) count() int {
	if r.Run == nil {
		return 1
	}
	return r.Run.Len()
}

// Count returns the number of some requests, in which a run counts as its commands.
func Count(reqs []*Request) (n int) {
	for _, r := range reqs {
		n += r.count()
	}
	return n
}

// beginsQuietly is state.quiet for the first command of a run.
func (s *state) beginsQuietly(n *Run, now int64) bool {
	for first := range n.commands(new([]*Request), 1) {
		return s.keyed.Quiet(first[0], now)
	}
	return false
}

// splitAt replaces a queued run with its commands.
func (p *proposer) splitAt(i int) {
	size, parts := p.reqs[i].size(), p.reqs[i].Split()
	for _, r := range parts {
		size -= r.size()
	}
	p.queue.done(size)
	p.reqs = slices.Replace(p.reqs, i, i+1, parts...)
}

// splitRuns splits the queued runs that are larger than a size, and reports whether there were any.
func (p *proposer) splitRuns(above int64) (any bool) {
	for i := p.first; i < len(p.reqs); i++ {
		if r := p.reqs[i]; r.Run != nil && r.size() > above {
			p.splitAt(i)
			any = true
		}
	}
	return any
}

// anyCommand reports whether fn holds for a group of a run's commands.
func (p *proposer) anyCommand(n *Run, fn func([]*Request) bool) bool {
	for group := range n.commands(&p.decoded, decodedAtOnce) {
		if fn(group) {
			return true
		}
	}
	return false
}

// mayWake reports whether a command of a run may feed a waiter, whose retry must then follow that command.
func (p *proposer) mayWake(n *Run) bool {
	return !p.waits.none() && p.anyCommand(n, func(group []*Request) bool {
		p.wakes = p.state.wakes(&Request{Exec: group}, p.wakes[:0])
		return slices.ContainsFunc(p.wakes, p.isAwaited)
	})
}

// runRun applies the commands of a run like those of another node's batch, and then replies.
func (a *application) runRun(r *Request) {
	if a.p.state.misrouted(r) {
		a.requests += uint64(r.Run.Len())
		a.returnMisrouted(r)
		return
	}
	begin, each := len(a.notes.list), r.To.(RunReplier).Commands()
	a.whole = r.To
	for group := range r.Run.commands(&a.p.applier.scratch.reqs, decodedAtOnce) {
		for _, c := range group {
			c.To = each
		}
		a.runAll(group)
	}
	a.whole = nil
	a.notes.answerWhole(r.To, begin, nil)
}

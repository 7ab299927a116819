package topics

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// call is one command of a client on topics, or one task of the maintenance.
type call struct {
	router   *Router
	q        *replication.Request // the client's request
	cmd      *commands.Command    // nil for a transaction
	args     [][]byte
	proto    wire.Proto
	topics   []*resolved // for each key; nil for a key that is no topic
	predates bool        // the client was blocked before its topics existed

	began    uint64       // Router.clock when an XREAD began; 0 if the call shares no scans
	received atomic.Int64 // bytes that the reads of the current round have returned
	scatter  *scatter     // set by route
	timed    atomic.Bool  // the command was counted in the statistics
	blocker
}

func (r *Router) newCall(q *replication.Request) *call {
	cmd, _ := q.Op.(*commands.Command)
	return &call{router: r, q: q, cmd: cmd, args: q.Args, proto: q.Proto, blocker: blocker{slots: r.Router}}
}

// ownArguments copies the arguments, for requests that may outlast the reply.
func (c *call) ownArguments() {
	c.args = slices.Clone(c.args)
	for i := range c.args {
		c.args[i] = bytes.Clone(c.args[i])
	}
}

// original returns a request from which the keys that the client named can be found.
func (c *call) original() *replication.Request {
	return &replication.Request{Op: c.cmd, Args: c.args, DB: c.q.DB, Exec: c.q.Exec, Keys: new(commands.Keys)}
}

// isEnclosed reports whether the command is part of a transaction or a sequence, and so has one round.
func (c *call) isEnclosed() bool { return c.q.InExec || c.q.Step != 0 }

// finish fills the client's reply.
func (c *call) finish(reply merge.Value, err error) {
	reply, err = c.conclude(reply, err, c.proto)
	if err != nil {
		f := failureOf(err)
		c.q.To.Fill(f.outcome, f.reply)
	} else {
		c.q.To.Fill(replication.Ran, reply)
	}
}

// part is one request that a call sends to a partition.
type part struct {
	req  replication.Request
	keys commands.Keys
	routing.Relay
	call   *call
	pinned bool
	whole  bool        // set by asWhole
	span   topic.Span  // set by onSpan
	valid  func() bool // if not nil, checks the request after it is routed
	done   func(*part) // called with the result below, from any goroutine; must not block

	reply merge.Value
	err   *failure // replaces reply if it is an error
}

// follow marks a request to the shards of t whose entries may share the reply with those of another.
func (p *part) follow(t *resolved) { p.req.Note = topic.Note{ID: t.ID, Follows: true}.Encode() }

// part returns a request for a command on the shards of t, or on other keys if t is nil.
func (c *call) part(cmd *commands.Command, t *resolved, args [][]byte) *part {
	p := &part{Relay: routing.Relay{To: c.q.To}, call: c}
	q := &p.req
	q.Op, q.Args, q.Keys, q.DB, q.Proto, q.To = cmd, args, &p.keys, c.q.DB, c.proto, p
	q.InExec, q.Step, q.Client, q.Tracks = c.q.InExec, c.q.Step&^replication.Begins, c.q.Client, c.q.Tracks
	q.Pipeline = c.q.Pipeline
	if t != nil {
		q.DB, q.Note = t.db, t.note
	}
	if cmd != nil && cmd.Class == commands.Read {
		q.Kind = replication.Read
	}
	return p
}

// command is like part, for a command that is given by its name and words.
func (c *call) command(t *resolved, name string, rest ...any) *part {
	args := words(name, words(rest...))
	cmd := c.router.table.Routed(name)
	if cmd == nil {
		cmd = c.router.table.Named(args)
	}
	return c.part(cmd, t, args)
}

// onShard returns the client's command for one shard of the topic that is its first key.
func (c *call) onShard(shard int) *part {
	t, args := c.topics[0], slices.Clone(c.args)
	args[c.cmd.Keys[0].Begin] = t.keys[shard]
	return c.part(c.cmd, t, args)
}

func (c *call) onEachShard() (parts []*part) {
	for shard := range c.topics[0].Shards {
		parts = append(parts, c.onShard(shard))
	}
	return parts
}

// asWhole marks a part whose reply is the client's. If it blocks, its partition also answers the
// timeout and CLIENT UNBLOCK.
func (p *part) asWhole() *part {
	p.whole = true
	p.req.Until = p.call.until()
	return p
}

// detach makes a part independent of the client, so that it may outlast the reply.
func (p *part) detach() *part {
	p.To, p.req.Client, p.req.Tracks = nil, nil, false
	return p
}

// Fill implements replication.Replier.
func (p *part) Fill(o replication.Outcome, reply []byte) {
	switch {
	case o == replication.Elsewhere:
		p.err = errMoved
	case o != replication.Ran || commands.IsError(reply):
		p.err = newFailure(o, reply)
	case p.req.Kind == replication.Read && p.call.received.Add(int64(len(reply))) > maxRound:
		p.err = failureOf(errLargeReply)
	default:
		p.reply = bytes.Clone(reply)
	}
	p.done(p)
}

func (p *part) is(name string) bool { return string(p.req.Args[0]) == name }

// IsPinned implements routing.Pinned.
func (p *part) IsPinned() bool { return p.pinned }

// Took implements routing.Timed. All parts count as one call.
func (p *part) Took(d time.Duration, again bool) {
	if p.To != nil {
		p.Relay.Took(d, p.call.timed.Swap(true) || again)
	}
}

func (p *part) route() error {
	err := p.call.router.Router.Route(&p.req)
	if err == commands.ErrCrossSlot && p.pinned || p.valid != nil && !p.valid() {
		return errMoved
	}
	return err
}

// submit sends parts whose done is set. If it returns an error, it has sent none.
func (c *call) submit(parts ...*part) error {
	reqs := make([]*replication.Request, len(parts))
	for i, p := range parts {
		if err := p.route(); err != nil {
			return err
		}
		reqs[i] = &p.req
	}
	shareLoads(reqs)
	c.received.Store(0)
	c.watch(parts)
	c.router.Router.Submit(reqs)
	return nil
}

// shareLoads makes the shards whose entries are cached wait for those that load theirs for the same
// command, so that all share a sync.
func shareLoads(reqs []*replication.Request) {
	var loading any
	for _, q := range reqs {
		if q.Load != nil {
			loading = q.Op
		}
	}
	for _, q := range reqs {
		if loading != nil && q.Op == loading && q.Load == nil {
			q.Load = func() error { return nil }
		}
	}
}

// await sends parts, and blocks until each has a result. If it returns an error, their results must not be read.
func (c *call) await(parts ...*part) error {
	if len(parts) == 0 {
		return nil
	}
	all := make(chan struct{})
	afterAll(parts, func() { close(all) })
	if err := c.submit(parts...); err != nil {
		return err
	}
	select {
	case <-all:
		return nil
	case <-c.router.stopped:
		return errGone
	}
}

// afterAll calls done once each of the parts has a result.
func afterAll(parts []*part, done func()) {
	var open atomic.Int32
	open.Store(int32(len(parts)))
	one := func(*part) {
		if open.Add(-1) == 0 {
			done()
		}
	}
	for _, p := range parts {
		p.done = one
	}
}

// all is like await, but returns the replies, or the first error.
func (c *call) all(parts ...*part) ([]merge.Value, error) {
	if err := c.await(parts...); err != nil {
		return nil, err
	}
	return repliesOf(parts)
}

// one is like all for one part.
func (c *call) one(p *part) (merge.Value, error) {
	replies, err := c.all(p)
	if err != nil {
		return nil, err
	}
	return replies[0], nil
}

func repliesOf(parts []*part) ([]merge.Value, error) {
	replies := make([]merge.Value, len(parts))
	for i, p := range parts {
		if p.err != nil {
			return nil, p.err
		}
		replies[i] = p.reply
	}
	return replies, nil
}

// pause waits unless the router stops.
func (c *call) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-c.router.stopped:
	}
}

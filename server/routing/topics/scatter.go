package topics

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// scatter is a command that takes one round of requests.
type scatter struct {
	parts  []*part
	merge  merge.Func  // no reply is an error
	before []*part     // are sent first, and are not awaited
	failed func(error) // replaces merge after an error; may be nil
	// rest is set by merge or failed if the round was not enough. It may block, and its result replaces theirs.
	rest func(*call) (merge.Value, error)
}

// only returns a scatter with the reply of one part.
func only(p *part) *scatter { return &scatter{parts: []*part{p}, merge: merge.First} }

// result merges the replies. A change that has succeeded in only some shards is uncertain.
func (s *scatter) result(c *call) (merge.Value, error) {
	replies, err := repliesOf(s.parts)
	if err == nil {
		return s.merge(replies), nil
	}
	if s.failed != nil {
		s.failed(err)
	}
	mayHaveRun := func(p *part) bool { return p.err == nil || p.err.outcome == replication.Uncertain }
	if len(s.parts) > 1 && c.cmd.Class == commands.Log && slices.ContainsFunc(s.parts, mayHaveRun) {
		return nil, uncertain("the command may have run in only some shards of the topic", err)
	}
	return nil, err
}

// finishWith makes the last reply to a scatter answer the client.
func (c *call) finishWith(s *scatter) {
	afterAll(s.parts, func() {
		reply, err := s.result(c)
		if s.rest != nil {
			c.router.start(c, s.rest)
			return
		}
		c.finish(reply, err)
	})
}

// route prepares a scatter for Router.Submit. holds is Request.Holds.
func (c *call) route(s *scatter) (holds bool, err error) {
	s.before = slices.DeleteFunc(s.before, func(p *part) bool { return p.route() != nil })
	for _, p := range s.parts {
		if err := p.route(); err != nil {
			return false, err
		}
		holds = holds || p.req.Holds || p.req.Load != nil
	}
	c.scatter = s
	c.finishWith(s)
	c.watch(s.parts)
	return holds, nil
}

func (s *scatter) appendRequests(to []*replication.Request) []*replication.Request {
	for _, p := range s.before {
		to = append(to, &p.req)
	}
	for _, p := range s.parts {
		to = append(to, &p.req)
	}
	return to
}

// gather runs a scatter from a goroutine.
func (c *call) gather(s *scatter) (merge.Value, error) {
	if s.before != nil {
		if err := c.submit(s.before...); err != nil {
			return nil, err
		}
	}
	if err := c.await(s.parts...); err != nil {
		return nil, err
	}
	reply, err := s.result(c)
	if s.rest != nil {
		return s.rest(c)
	}
	return reply, err
}

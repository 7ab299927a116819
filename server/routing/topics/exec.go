package topics

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// routeExec routes a transaction.
func (r *Router) routeExec(q *replication.Request, known *catalogVersion) error {
	if usesTopics(q, known) {
		q.CatalogVersion |= afterReturns
		c := r.newCall(q)
		s, err := planExec(c, known)
		return r.attach(c, s, err)
	}
	err := r.Router.Route(q)
	forStreams := func(one *replication.Request) bool {
		return one.Op.(*commands.Command).Categories&commands.CatStream != 0
	}
	if err == commands.ErrCrossSlot && r.node.AllowsTopics() && slices.ContainsFunc(q.Exec, forStreams) {
		return commands.ErrTopicUnknown // the shards may be in one partition although the names are not
	}
	return err
}

func usesTopics(q *replication.Request, known *catalogVersion) bool {
	return len(known.topics) > 0 && slices.ContainsFunc(q.Exec, func(one *replication.Request) bool { return known.topicsOf(one, nil) != nil })
}

// runExec runs a transaction whose keys are resolved.
func runExec(c *call, known *catalogVersion) ([]byte, error) {
	s, err := planExec(c, known)
	if err != nil {
		return nil, err
	}
	reply, err := c.gather(s)
	if err == commands.ErrCrossSlot && usesTopics(c.q, known) {
		err = fmt.Errorf("%w: the shards are in several partitions; use one KEY value in a transaction, or a pipeline without MULTI", err)
	}
	return reply, err
}

// planExec returns a transaction in which requests to shards replace the commands on topics.
func planExec(c *call, known *catalogVersion) (*scatter, error) {
	whole := c.part(nil, nil, nil)
	whole.req.Op, whole.req.Kind, whole.req.Watch = nil, c.q.Kind, c.q.Watch
	for _, q := range c.q.Exec {
		one := c.router.newCall(q)
		one.topics = known.topicsOf(q, nil)
		if one.topics == nil || !one.cmd.TakesTopicNote() {
			whole.req.Exec = append(whole.req.Exec, q)
			continue
		}
		s, err := planInExec(one)
		if err != nil {
			return nil, fmt.Errorf("EXECABORT Transaction discarded because of: %w", err)
		}
		for _, p := range s.parts {
			if c.q.Kind == replication.Change { // only a logged command can make the transaction return
				p.req.Kind = replication.Change
			}
		}
		one.finishWith(s)
		whole.req.Exec = s.appendRequests(whole.req.Exec)
	}
	return only(whole), nil
}

func planInExec(c *call) (*scatter, error) {
	h := c.router.handlers[c.cmd]
	if h == nil {
		return only(unchanged(c)), nil
	}
	s, err := h.plan(c)
	if s == nil && err == nil {
		err = fmt.Errorf("this %s on a topic takes several steps: send it outside MULTI", c.cmd.Title())
	}
	return s, err
}

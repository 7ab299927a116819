package topics

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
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
	if err == commands.ErrCrossSlot && r.node.Allows(feature.Topics) && slices.ContainsFunc(q.Exec, forStreams) {
		return commands.ErrTopicUnknown // the shards may be in one partition although the names are not
	}
	return err
}

func usesTopics(q *replication.Request, known *catalogVersion) bool {
	return len(known.topics) > 0 && slices.ContainsFunc(q.Exec, func(one *replication.Request) bool { return known.topicsOf(one, nil) != nil })
}

// runExec runs a transaction whose keys are resolved.
func runExec(c *call, known *catalogVersion) (merge.Value, error) {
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
	keyless := map[*replication.Request]*resolved{}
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
		if one.anyShard {
			keyless[&s.parts[0].req] = one.topics[0]
		}
		one.finishWith(s)
		whole.req.Exec = s.appendRequests(whole.req.Exec)
	}
	if len(keyless) > 0 {
		c.router.placeKeyless(&whole.req, keyless)
	}
	return only(whole), nil
}

// placeKeyless sends a transaction's entries without a key to the partition of its other keys, and to
// one shard of each topic.
func (r *Router) placeKeyless(exec *replication.Request, keyless map[*replication.Request]*resolved) {
	var home []byte // a key in the transaction's partition
	var smallest *resolved
	for _, w := range exec.Watch {
		home = w.Key
	}
	for _, q := range exec.Exec {
		switch t, keys := keyless[q], routing.KeysOf(q); {
		case t == nil && len(keys) > 0:
			home = q.Args[keys[0].Index]
		case t != nil && (smallest == nil || t.Shards < smallest.Shards):
			smallest = t
		}
	}
	chosen := map[*resolved][]byte{}
	if home == nil {
		home = smallest.keys[r.anyShard(smallest, r.hasLeader)]
		chosen[smallest] = home
	}
	partition := r.partitionOfKey(home)
	for q, t := range keyless {
		if chosen[t] == nil {
			chosen[t] = t.keys[r.anyShard(t, func(p plan.Partition) bool { return p == partition })]
		}
		q.Args[1] = chosen[t]
	}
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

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

// routeExec routes a transaction or a sequence.
func (r *Router) routeExec(q *replication.Request, known *catalogVersion) error {
	if usesTopics(q, known) {
		q.CatalogVersion |= afterReturns
		c := r.newCall(q)
		s, err := planExec(c, known)
		return r.attach(c, s, err)
	}
	if q.Sequence && len(known.topics) > 0 && slices.ContainsFunc(q.Exec, hasNoKeys) {
		q.CatalogVersion |= afterReturns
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

// planExec returns a transaction or sequence in which requests to shards replace the commands on topics.
func planExec(c *call, known *catalogVersion) (*scatter, error) {
	whole := c.part(nil, nil, nil)
	whole.req.Op, whole.req.Kind, whole.req.Watch = nil, c.q.Kind, c.q.Watch
	x := &execPlan{call: c, known: known, whole: whole, keyless: map[*replication.Request]*resolved{}}
	if c.q.Sequence {
		return x.planSequence()
	}
	if err := x.add(c.q.Exec); err != nil {
		return nil, fmt.Errorf("EXECABORT Transaction discarded because of: %w", err)
	}
	c.router.placeKeyless(&whole.req, x.keyless)
	return only(whole), nil
}

// execPlan builds the request for planExec.
type execPlan struct {
	call    *call
	known   *catalogVersion
	whole   *part
	keyless map[*replication.Request]*resolved // the requests whose shards placeKeyless chooses
}

// add appends the requests for all of the commands, or for none if it returns an error.
func (x *execPlan) add(unit []*replication.Request) error {
	reqs := x.whole.req.Exec
	for _, q := range unit {
		topics := x.known.topicsOf(q, nil)
		if topics == nil || !q.Op.(*commands.Command).TakesTopicNote() {
			reqs = append(reqs, q)
			continue
		}
		one := x.call.router.newCall(q)
		one.topics = topics
		s, err := planInExec(one)
		if err != nil {
			return err
		}
		for _, p := range s.parts {
			// Only a logged command can make the transaction return. A single read returns by itself.
			if x.whole.req.Kind == replication.Change && !q.Step.Has(replication.Single) {
				p.req.Kind = replication.Change
			}
		}
		s.parts[0].req.Step |= q.Step & replication.Begins
		if one.anyShard {
			x.keyless[&s.parts[0].req] = topics[0]
		}
		one.finishWith(s)
		reqs = s.appendRequests(reqs)
	}
	x.whole.req.Exec = reqs
	return nil
}

// planSequence ends a sequence before a command that takes several rounds, or may delete topics. When
// the shards have replied, the client's sequence is shortened to the units that they have kept.
func (x *execPlan) planSequence() (*scatter, error) {
	q, whole := x.call.q, &x.whole.req
	whole.Sequence = true
	clientLength := map[int]int{} // by the corresponding length of whole.Exec
	n := 0
	q.KeepWhile(func(unit []*replication.Request) bool {
		if slices.ContainsFunc(unit, changesAllKeys) || x.add(unit) != nil {
			return false
		}
		n += len(unit)
		clientLength[len(whole.Exec)] = n
		return true
	})
	if n == 0 {
		return nil, routing.ErrNoSequence
	}
	x.call.router.placeKeyless(whole, x.keyless)
	s := only(x.whole)
	s.failed = func(error) { q.Exec = q.Exec[:clientLength[len(whole.Exec)]] }
	s.merge = func(replies []merge.Value) merge.Value {
		s.failed(nil)
		return replies[0]
	}
	return s, nil
}

func hasNoKeys(q *replication.Request) bool { return len(q.Op.(*commands.Command).Keys) == 0 }

func changesAllKeys(q *replication.Request) bool { return hasNoKeys(q) && q.Kind == replication.Change }

// placeKeyless sends the entries without a key to the partition of the request's other keys. Those
// of a transaction go to one shard of each topic.
func (r *Router) placeKeyless(exec *replication.Request, keyless map[*replication.Request]*resolved) {
	if len(keyless) == 0 {
		return
	}
	chosen := map[*resolved][]byte{}
	home, smallest := homeOf(exec, keyless)
	if home == nil {
		home = smallest.keys[r.anyShard(smallest, r.hasLeader)]
		chosen[smallest] = home
	}
	partition := r.partitionOfKey(home)
	for unit := range exec.Units() {
		for _, q := range unit {
			t := keyless[q]
			if t == nil {
				continue
			}
			if chosen[t] == nil {
				chosen[t] = t.keys[r.anyShard(t, func(p plan.Partition) bool { return p == partition })]
			}
			q.Args[1] = chosen[t]
		}
		clear(chosen)
	}
}

// homeOf returns the first key whose partition is known. Without one, it returns the topic with the
// fewest shards.
func homeOf(exec *replication.Request, keyless map[*replication.Request]*resolved) (home []byte, smallest *resolved) {
	if len(exec.Watch) > 0 {
		return exec.Watch[0].Key, nil
	}
	for _, q := range exec.Exec {
		switch t, keys := keyless[q], routing.KeysOf(q); {
		case t == nil && len(keys) > 0:
			return q.Args[keys[0].Index], nil
		case t != nil && (smallest == nil || t.Shards < smallest.Shards):
			smallest = t
		}
	}
	return nil, smallest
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

package topics

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

// routeExec routes a transaction or a sequence.
func (r *Router) routeExec(q *replication.Request, known *catalogVersion) error {
	onTopics := usesTopics(q, known)
	if q.Sequence && r.ignoresOutdatedCache(q, known) || !q.Sequence && onTopics {
		q.CatalogVersion |= afterReturns
	}
	if onTopics {
		c := r.newCall(q)
		s, err := planExec(c, known)
		return r.attach(c, s, err)
	}
	err := r.Router.Route(q)
	forStreams := func(one *replication.Request) bool {
		return one.Op.(*commands.Command).Categories&commands.CatStream != 0
	}
	if err == commands.ErrCrossSlot && slices.ContainsFunc(q.Exec, forStreams) {
		return commands.ErrTopicUnknown // the shards may be in one partition although the names are not
	}
	return err
}

func usesTopics(q *replication.Request, known *catalogVersion) bool {
	return len(known.topics) > 0 && slices.ContainsFunc(q.Exec, known.hasTopicOf)
}

// ignoresOutdatedCache reports whether a sequence has a command for which Route sets afterReturns.
func (r *Router) ignoresOutdatedCache(q *replication.Request, known *catalogVersion) bool {
	return len(known.topics) > 0 && slices.ContainsFunc(q.Exec, func(one *replication.Request) bool {
		return hasNoKeys(one) || r.handlers[one.Op.(*commands.Command)] == nil && known.hasTopicOf(one)
	})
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
func (x *execPlan) add(unit []*replication.Request) (err error) {
	reqs := x.whole.req.Exec
	for _, q := range unit {
		var few [4]*resolved
		topics, first := x.known.topicsOf(q, few[:0]), len(reqs)
		if topics == nil || !q.Op.(*commands.Command).TakesTopicNote() {
			reqs = append(reqs, q)
			continue
		}
		reqs, err = x.appendOnTopics(reqs, q, topics)
		if err != nil {
			return err
		}
		reqs[first].Step |= q.Step & replication.Begins
		// Only a logged command can make the transaction return. A single read returns by itself.
		if x.whole.req.Kind == replication.Change && !q.Step.Has(replication.Single) {
			for _, part := range reqs[first:] {
				part.Kind = replication.Change
			}
		}
	}
	x.whole.req.Exec = reqs
	return nil
}

// appendOnTopics appends the requests for a command of which at least one key is a topic.
func (x *execPlan) appendOnTopics(reqs []*replication.Request, q *replication.Request, topics []*resolved) ([]*replication.Request, error) {
	if direct := x.toOneShard(q, topics); direct != nil {
		return append(reqs, direct), nil
	}
	one := x.call.router.newCall(q)
	one.topics = slices.Clone(topics)
	s, err := planInExec(one)
	if err != nil {
		return nil, err
	}
	one.finishWith(s)
	return s.appendRequests(reqs), nil
}

// toOneShard returns a copy of a request that needs only one shard, and otherwise nil. The shard
// answers the client itself.
func (x *execPlan) toOneShard(q *replication.Request, topics []*resolved) *replication.Request {
	r, cmd, t := x.call.router, q.Op.(*commands.Command), topics[0]
	h := r.handlers[cmd]
	if h == nil || h.hasLongName(q.Args) || !h.triesSingle(r, q, t, q.Args) {
		return nil
	}
	shard, ok := h.single(t, cmd, q.Args)
	if !ok {
		return nil
	}
	direct := q.Again()
	direct.Args, direct.Keys, direct.Step, direct.Note = slices.Clone(q.Args), q.Keys, q.Step, t.note
	if shard == commands.AnyShard {
		x.keyless[direct] = t
	} else {
		direct.Args[1] = t.keys[shard]
	}
	return direct
}

// planSequence ends a sequence before a command that takes several rounds, or may delete topics. When
// the shards have replied, the client's sequence is shortened to the units that they have kept.
func (x *execPlan) planSequence() (*scatter, error) {
	q, whole := x.call.q, &x.whole.req
	whole.Sequence, whole.Exec = true, make([]*replication.Request, 0, len(q.Exec))
	q.KeepWhile(func(unit []*replication.Request) bool {
		followed := len(x.call.router.awaitedFollowers(unit[0], x.known)) > 0
		return !followed && !slices.ContainsFunc(unit, changesAllKeys) && x.add(unit) == nil
	})
	if len(q.Exec) == 0 {
		return nil, routing.ErrNoSequence
	}
	x.call.router.placeKeyless(whole, x.keyless)
	s := only(x.whole)
	s.failed = func(error) { keepSameUnits(q, whole) }
	s.merge = func(replies []merge.Value) merge.Value {
		keepSameUnits(q, whole)
		return replies[0]
	}
	return s, nil
}

// keepSameUnits shortens a sequence to as many units as another has.
func keepSameUnits(q, other *replication.Request) {
	units := 0
	for range other.Units() {
		units++
	}
	q.KeepWhile(func([]*replication.Request) bool {
		units--
		return units >= 0
	})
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

package topics

import (
	"fmt"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
	"github.com/millrace-io/millrace/streams"
)

// mayBeInOtherShards reports whether XQ.SCHEDULE looks for its name in other shards. One-off entries do
// so only for EXCEPT: they are sent in bulk, and a search ends pipelining and needs a quorum in every partition.
func mayBeInOtherShards(r *Router, t *resolved, args [][]byte) bool {
	if t.Key == "" { // the name selects the shard
		return false
	}
	if recurs, _ := commands.ParseRecurring(args); recurs {
		return true
	}
	id, ok := commands.ParsePredecessor(args)
	return ok && t.ShardOfID(id) != commands.ShardOfEntry(&t.Spec, r.table.Lookup(args[0]), args)
}

// succeed runs XQ.SCHEDULE for the successor of a job in another shard. It frees the name there first,
// so a retry after a failure does both.
func succeed(c *call, predecessor streams.ID) (merge.Value, error) {
	t := c.topics[0]
	options := c.args[2:commands.FindWord(c.args, 3, "*")]
	free := c.part(c.cmd, t, words(c.args[0], t.keys[t.ShardOfID(predecessor)], options, "*", "", ""))
	if _, err := c.all(inStep(t, topic.ForgetNames, []*part{free})...); err != nil {
		return nil, err
	}
	return c.one(c.onShard(commands.ShardOfEntry(&t.Spec, c.cmd, c.args)))
}

// schedule runs XQ.SCHEDULE for a recurring entry, whose KEY value may have changed. It adds the new
// entry before it cancels the old one, so a failure leaves at least one.
func schedule(c *call) (merge.Value, error) {
	if id, ok := commands.ParsePredecessor(c.args); ok {
		return succeed(c, id)
	}
	s := &scheduling{call: c, args: c.args, own: commands.ShardOfEntry(&c.topics[0].Spec, c.cmd, c.args)}
	before, err := s.Find()
	if err != nil {
		return nil, err
	}
	for _, shard := range before {
		if err := commands.CheckSameType(c.args, s.found[shard]); err != nil {
			return nil, err
		}
	}
	if len(before) > 0 && !slices.Contains(before, s.own) {
		s.args, err = commands.InheritDue(c.args, s.found[before[0]])
		if err != nil {
			return nil, err
		}
	}
	_, onlyNew := commands.ParseRecurring(c.args)
	existed := len(before) > 0
	var outdated []int
	switch {
	case onlyNew && len(before) == 1:
		return merge.Int(0), nil
	case !onlyNew || !existed: // otherwise NX only removes the duplicates
		if err := s.Add(); err != nil {
			return nil, err
		}
		existed = existed || s.replaced
		outdated = slices.DeleteFunc(before, func(shard int) bool { return shard == s.own })
	}
	winner, err := plan.KeepOne(s, outdated)
	switch {
	case err != nil:
		return nil, uncertain(fmt.Sprintf("'%s' may be scheduled in several shards of the topic: repeat the command", commands.Quoted(c.args[2])), err)
	case existed, onlyNew && winner != s.own:
		return merge.Int(0), nil
	}
	return merge.Int(1), nil
}

// scheduling implements plan.Copies for a client's XQ.SCHEDULE.
type scheduling struct {
	call     *call
	own      int                      // the shard of the client's entry
	args     [][]byte                 // the command that adds it
	found    map[int]*scheduled.Entry // by shard; set by Find
	replaced bool                     // the shard had the name; set by Add
}

func (s *scheduling) Find() ([]int, error) {
	c, t := s.call, s.call.topics[0]
	parts, err := c.untilRouted(t, c.onEachSpan(t, commands.SpanScheduled, c.args[2]))
	s.found = map[int]*scheduled.Entry{}
	for _, p := range parts {
		maps.Copy(s.found, p.reply.Timings())
	}
	return slices.Sorted(maps.Keys(s.found)), err
}

func (s *scheduling) Add() error {
	c, t := s.call, s.call.topics[0]
	reply, err := c.one(c.part(c.cmd, t, words(s.args[0], t.keys[s.own], s.args[2:])))
	s.replaced = err == nil && reply.Int() == 0
	return err
}

func (s *scheduling) Cancel(shards []int) error {
	c, t := s.call, s.call.topics[0]
	var parts []*part
	for _, shard := range shards {
		parts = append(parts, c.command(t, "xq.cancel", t.keys[shard], c.args[2]))
	}
	_, err := c.all(parts...)
	return err
}

package topics

import (
	"fmt"
	"maps"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
)

// mayBeInOtherShards reports whether XQ.SCHEDULE searches all shards for its name. One-off entries do
// not: they are sent in bulk, and a search ends pipelining and needs a quorum in every partition.
func mayBeInOtherShards(r *Router, t *resolved, args [][]byte) bool {
	if t.Key == "" { // the name selects the shard
		return false
	}
	recurs, _ := commands.ParseRecurring(args)
	return recurs && r.usesSpans()
}

// schedule runs XQ.SCHEDULE for a recurring entry, whose KEY value may have changed. It adds the new
// entry before it cancels the old one, so a failure leaves at least one.
func schedule(c *call) (merge.Value, error) {
	s := &scheduling{call: c, args: c.args, own: commands.ShardOfEntry(&c.topics[0].Spec, c.cmd, c.args)}
	before, err := s.Find()
	if err != nil {
		return nil, err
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

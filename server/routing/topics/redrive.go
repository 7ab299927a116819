package topics

import (
	"fmt"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/streams"
)

// redrive moves those of the next COUNT dead letters that belong to the group.
func redrive(c *call) (merge.Value, error) {
	dead, t := c.topics[0], c.topics[1]
	if t == nil || dead != nil && !dead.SameLayout(t.Spec) {
		return nil, commands.ErrDeadLettersToTopic
	}
	if err := commands.CheckOnTopic(t.Spec, c.cmd, c.args); err != nil {
		return nil, err
	}
	if dead == nil {
		return nil, fmt.Errorf("ERR '%s' is not a topic, so it has no dead letters of this topic", commands.Quoted(c.args[1]))
	}
	wanted := commands.SelectionOf(c.cmd, c.args)
	found, err := readByID(c, dead, wanted, untilFull)
	if err != nil {
		return nil, err
	}
	s := &scatter{merge: func(replies []merge.Value) merge.Value {
		return merge.Redrives(merge.Parse(replies, merge.Value.Redrive), found.Next).Encode()
	}}
	for shard := range t.Shards {
		p := c.command(t, "xq.redrive", dead.keys[shard], t.keys[shard], c.args[3], wanted.Start, found.Entries.LastID(), c.args[6:])
		p.req.Note = topic.Note{ID: dead.ID, Second: t.ID}.Encode()
		s.parts = append(s.parts, p)
	}
	return gatherRedrive(c, s, found.Entries)
}

// gatherRedrive is like gather, but a full shard fails the command only if no shard has moved a
// dead letter.
func gatherRedrive(c *call, s *scatter, deadLetters merge.Entries) (merge.Value, error) {
	if err := c.await(s.parts...); err != nil {
		return nil, err
	}
	var full error
	for shard, list := range deadLetters.PerShard(c.topics[0].Spec) {
		if p := s.parts[shard]; causeOf(p.err) == shardFull {
			full = p.err
			p.reply, p.err = merge.Redrive{Next: firstOfGroup(c, list)}.Encode(), nil
		}
	}
	reply, err := s.result(c)
	if err == nil && full != nil && reply.Redrive().Moved == 0 {
		return nil, full
	}
	return reply, err
}

// firstOfGroup returns the first of some dead letters that the call would move.
func firstOfGroup(c *call, deadLetters merge.Entries) streams.ID {
	for _, e := range deadLetters {
		if commands.IsDeadLetterOf(e.Fields(), c.args[2], c.args[3]) {
			return e.ID
		}
	}
	return deadLetters[0].ID
}

package topics

import (
	"fmt"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// redrive moves those of the next COUNT dead letters that belong to the group.
func redrive(c *call) ([]byte, error) {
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
	last := streams.MinID
	if n := len(found.entries); n > 0 {
		last = found.entries[n-1].id
	}
	s := &scatter{merge: func(replies [][]byte) []byte {
		for _, reply := range replies {
			found.next = earlierCursor(found.next, idOf(reply))
		}
		return array(bulk(found.next.String()), sum(columns(replies)[1]))
	}}
	for shard := range t.Shards {
		p := c.command(t, "xq.redrive", dead.keys[shard], t.keys[shard], c.args[3], wanted.Start, last, c.args[6:])
		p.req.Note = topic.Note{ID: dead.ID, Second: t.ID}.Encode()
		s.parts = append(s.parts, p)
	}
	return gatherRedrive(c, s, found.entries)
}

// gatherRedrive is like gather, but a full shard fails the command only if no shard has moved a
// dead letter.
func gatherRedrive(c *call, s *scatter, deadLetters entries) ([]byte, error) {
	if err := c.await(s.parts...); err != nil {
		return nil, err
	}
	var full error
	for shard, list := range perShard(c.topics[0], deadLetters) {
		if p := s.parts[shard]; p.err.hasCode("FULL") {
			full = p.err
			p.reply, p.err = array(bulk(firstOfGroup(c, list).String()), integer(0)), nil
		}
	}
	reply, err := s.result(c)
	if err == nil && full != nil && numberOf(wire.Elements(reply)[1]) == 0 {
		return nil, full
	}
	return reply, err
}

// firstOfGroup returns the first of some dead letters that the call would move.
func firstOfGroup(c *call, deadLetters entries) streams.ID {
	for _, e := range deadLetters {
		var fields [][]byte
		for _, f := range wire.Elements(wire.Elements(e.value)[1]) {
			fields = append(fields, wire.Text(f))
		}
		if commands.IsDeadLetterOf(fields, c.args[2], c.args[3]) {
			return e.id
		}
	}
	return deadLetters[0].id
}

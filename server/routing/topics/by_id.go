package topics

import (
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
	"github.com/millrace-io/millrace/server/routing/topics/plan"
	"github.com/millrace-io/millrace/streams"
)

// byID returns the handler of a command that goes to the shards of its IDs.
func byID(how func(merge.Named, []merge.Value) merge.Value) *handler {
	return &handler{single: shardOfIDs, round: func(c *call) (*scatter, error) {
		parts, named := splitByID(c)
		return &scatter{parts: parts, merge: func(replies []merge.Value) merge.Value { return how(named, replies) }}, nil
	}}
}

// shardOfIDs returns the shard that has all IDs of a command. If they are invalid, shard 0 returns the error.
func shardOfIDs(t *resolved, cmd *commands.Command, args [][]byte) (shard int, ok bool) {
	list := commands.FindIDs(cmd, args)
	for i := list.First; i < list.End; i += list.Step {
		of := t.ShardOfID(parseID(args[i]))
		if i > list.First && of != shard {
			return 0, false
		}
		shard = of
	}
	return shard, true
}

func splitByID(c *call) (parts []*part, named merge.Named) {
	t, list := c.topics[0], commands.FindIDs(c.cmd, c.args)
	ids := make([]streams.ID, (list.End-list.First)/list.Step)
	for i := range ids {
		ids[i] = parseID(c.args[list.First+i*list.Step])
	}
	shards, owners := plan.ByShard(t.Spec, ids)
	for _, shard := range shards {
		parts = append(parts, c.part(c.cmd, t, words(c.args[0], t.keys[shard], c.args[2:list.First])))
	}
	for i, owner := range owners {
		q := &parts[owner].req
		q.Args = append(q.Args, c.args[list.First+i*list.Step:][:list.Step]...)
	}
	if c.cmd.Name == "xq.ack" {
		note := topic.Note{ID: t.ID, Longest: commands.LongestResult(c.args)}.Encode()
		for _, p := range parts {
			p.req.Note = note
		}
	}
	for i, p := range parts {
		if i > 0 && c.cmd.Name == "xclaim" {
			p.follow(t)
		}
		if list.Counted {
			p.req.Args[list.First-1] = strconv.AppendInt(nil, int64(len(p.req.Args)-list.First), 10)
		}
		p.req.Args = append(p.req.Args, c.args[list.End:]...)
	}
	return parts, merge.Named{IDs: ids, Owners: owners}
}

// planLatest sends each value of an XQ.LATEST to its shard.
func planLatest(c *call) (*scatter, error) {
	t, s, named := c.topics[0], new(scatter), merge.Named{}
	owners := map[int]int{}
	for _, value := range c.args[2:] {
		shard := t.ShardOfValue(value)
		if _, ok := owners[shard]; !ok {
			owners[shard] = len(s.parts)
			s.parts = append(s.parts, c.part(c.cmd, t, words(c.args[0], t.keys[shard])))
		}
		q := &s.parts[owners[shard]].req
		q.Args = append(q.Args, value)
		named.Owners = append(named.Owners, owners[shard])
	}
	s.merge = named.Results
	return s, nil
}

// shardOfJob returns the shard for XQ.JOB. A name can be in any shard.
func shardOfJob(t *resolved, _ *commands.Command, args [][]byte) (shard int, ok bool) {
	return t.ShardOfID(parseID(args[3])), !commands.EqualFold(args[3], "name") || len(args) > 6 // any shard rejects BLOCK with NAME
}

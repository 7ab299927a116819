package topics

import (
	"strings"

	"github.com/millrace-io/millrace/commands"
)

// handler runs one command on topics. The first of its functions that applies is used.
type handler struct {
	// single returns the shard to which the whole command goes, if there is one.
	single func(t *resolved, cmd *commands.Command, args [][]byte) (shard int, ok bool)
	// round returns the requests of a command that takes one round, and otherwise nil.
	round func(c *call) (*scatter, error)
	// run may block.
	run func(c *call) ([]byte, error)

	dataFrom int // the index from which arguments may exceed topic.MaxName; 0 if none may

	fresh   bool // the definition must be read first, because the command may be rejected on its basis
	deletes bool // retry deletes the topics. If there are several keys, the partitions first delete the others
	always  bool // run is called even if no key is a topic
}

func handlersOf(table *commands.Table) map[*commands.Command]*handler {
	all := map[*commands.Command]*handler{}
	for names, h := range map[string]*handler{
		"xadd":                              {single: shardOfEntry, dataFrom: 2},
		"xq.schedule":                       {single: shardOfEntry, dataFrom: 3},
		"xidmprecord":                       byID(sumOfParts).withDataFrom(2),
		"xq.nack":                           byID(resultPerID).withDataFrom(4),
		"xack xdel xnack":                   byID(sumOfParts),
		"xackdel xdelex xq.touch":           byID(resultPerID),
		"xclaim":                            byID(claimedInOrder),
		"xlen xtrim xq.cancel memory|usage": {round: onAllShards(sum)},
		"xgroup|delconsumer":                {round: onAllShards(sum)},
		"xgroup|createconsumer":             {round: onAllShards(lowest)},
		"xpending":                          {round: planPending},
		"xq.scheduled":                      {round: planScheduled},
		"xinfo|groups":                      {round: onAllShards(report{}.groups)},
		"xinfo|consumers":                   {round: onAllShards(report{}.consumers)},
		"xinfo|stream":                      {run: streamInfo},
		"xq.info":                           {round: planQueueInfo},
		"xq.shards":                         {run: listShards, dataFrom: 2},
		"xreadgroup":                        {round: planGroupRead, run: readGroup},
		"xautoclaim":                        {run: autoClaim},
		"xread":                             {run: read, dataFrom: 1},
		"xrange xrevrange":                  {run: readRange},
		"xq.range":                          {run: search},
		"xq.redrive":                        {run: redrive, fresh: true},
		"xgroup|create xgroup|setid":        {run: placeGroup, fresh: true},
		"xq.set xq.alter":                   {run: configure, fresh: true},
		"xgroup|destroy xq.pause xq.resume xcfgset": {run: func(c *call) ([]byte, error) { return change(c, c.args) }},
		"del unlink": {run: runUnchanged, fresh: true, deletes: true, dataFrom: 1},
		"xq.topic":   {run: create, fresh: true, always: true, dataFrom: 1},
		"swapdb":     {run: swapDatabases, always: true},
	} {
		for name := range strings.FieldsSeq(names) {
			all[table.LookupFull([]byte(name))] = h
		}
	}
	return all
}

// plan returns the requests for a command, or nil if it needs run.
func (h *handler) plan(c *call) (*scatter, error) {
	if c.topics != nil && h.hasLongName(c.args) {
		return nil, errLongName
	}
	if h.single != nil {
		if shard, ok := h.single(c.topics[0], c.cmd, c.args); ok {
			return only(c.onShard(shard)), nil
		}
	}
	if h.round == nil {
		return nil, nil
	}
	s, err := h.round(c)
	if s != nil && repeatedBytes(c.args, s.parts) > maxRepeated {
		return nil, errLargeRequest
	}
	return s, err
}

func shardOfEntry(t *resolved, cmd *commands.Command, args [][]byte) (int, bool) {
	shard := commands.ShardOfEntry(&t.Spec, cmd, args)
	if shard == commands.AnyShard {
		shard = int((t.added.Add(1) - 1) % uint32(t.Shards))
	}
	return shard, true
}

// onAllShards returns a handler.round that sends the command to each shard.
func onAllShards(merge func([][]byte) []byte) func(*call) (*scatter, error) {
	return func(c *call) (*scatter, error) { return &scatter{parts: c.onEachShard(), merge: merge}, nil }
}

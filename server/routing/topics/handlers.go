package topics

import (
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

// handler runs one command on topics. The first of its functions that applies is used.
type handler struct {
	// single returns the shard to which the whole command goes, if there is one. It may be commands.AnyShard.
	single func(t *resolved, cmd *commands.Command, args [][]byte) (shard int, ok bool)
	// prefersRun, if not nil, reports whether to skip single outside a transaction.
	prefersRun func(r *Router, t *resolved, args [][]byte) bool
	// round returns the requests of a command that takes one round, and otherwise nil.
	round func(c *call) (*scatter, error)
	// run may block.
	run func(c *call) (merge.Value, error)

	dataFrom int // the index from which arguments may exceed topic.MaxName; 0 if none may

	fresh   bool // the definition must be read first, because the command may be rejected on its basis
	deletes bool // retry deletes the topics. If there are several keys, the partitions first delete the others
	empties bool // it can remove the newest entries without knowing their IDs; see followers.go
	always  bool // run is called even if no key is a topic
}

func handlersOf(table *commands.Table) map[*commands.Command]*handler {
	all := map[*commands.Command]*handler{}
	for names, h := range map[string]*handler{
		"xadd":                             {single: shardOfEntry, dataFrom: 2},
		"xq.schedule":                      {single: shardOfEntry, prefersRun: mayBeInOtherShards, run: schedule, dataFrom: 3},
		"xidmprecord":                      byID(merge.Named.Sum).withDataFrom(2),
		"xq.job":                           {single: shardOfJob, round: onAllShards(merge.NamedJob)},
		"xq.latest":                        {round: planLatest, dataFrom: 2},
		"xq.jobs":                          {round: planJobs},
		"xq.ack":                           byID(merge.Named.Sum).withDataFrom(3),
		"xq.nack xq.touch":                 byID(merge.Named.Results).withDataFrom(4),
		"xack xdel xnack":                  byID(merge.Named.Sum),
		"xackdel xdelex xq.abort xq.retry": byID(merge.Named.Results),
		"xclaim":                           byID(merge.Named.Claimed),
		"xq.cancel":                        {round: planCancel, run: cancelAndForget},
		"xtrim":                            {round: onAllShards(merge.Sum), empties: true},
		"xlen memory|usage":                {round: onAllShards(merge.Sum)},
		"xgroup|delconsumer":               {round: onAllShards(merge.Sum)},
		"xgroup|createconsumer":            {round: onAllShards(merge.Lowest)},
		"xpending":                         {round: planPending},
		"xq.scheduled":                     {round: planScheduled},
		"xinfo|groups":                     {round: planReport(merge.Report.Groups)},
		"xinfo|consumers":                  {round: planReport(merge.Report.Consumers)},
		"xinfo|stream":                     {run: streamInfo},
		"xq.info":                          {round: planQueueInfo},
		"xq.shards":                        {run: listShards, dataFrom: 2},
		"xq.trimmed":                       {run: trimmed},
		"xq.restore":                       {run: restoreShard, fresh: true, dataFrom: 2},
		"xreadgroup":                       {round: planGroupRead, run: readGroup},
		"xautoclaim":                       {run: autoClaim},
		"xread":                            {run: read, dataFrom: 1},
		"xrange xrevrange":                 {run: readRange},
		"xq.range":                         {run: search},
		"xq.redrive":                       {run: redrive, fresh: true},
		"xgroup|create xgroup|setid":       {run: placeGroup, fresh: true},
		"xq.set xq.alter":                  {run: configure, fresh: true},
		"xgroup|destroy xq.pause xq.resume xcfgset": {run: func(c *call) (merge.Value, error) { return change(c, c.args) }},
		"del unlink": {run: runUnchanged, fresh: true, deletes: true, empties: true, dataFrom: 1},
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
	if h.single != nil && h.triesSingle(c.router, c.q, c.topics[0], c.args) {
		if shard, ok := h.single(c.topics[0], c.cmd, c.args); ok {
			if shard == commands.AnyShard {
				shard = c.router.anyShard(c.topics[0], c.router.hasLeader)
			}
			return only(c.onShard(shard).asWhole()), nil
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

func (h *handler) triesSingle(r *Router, q *replication.Request, t *resolved, args [][]byte) bool {
	return h.single != nil && (h.prefersRun == nil || inMulti(q) || !h.prefersRun(r, t, args))
}

func inMulti(q *replication.Request) bool { return q.InExec && !q.Step.Has(replication.Single) }

func shardOfEntry(t *resolved, cmd *commands.Command, args [][]byte) (int, bool) {
	return commands.ShardOfEntry(&t.Spec, cmd, args), true
}

// onAllShards returns a handler.round that sends the command to each shard.
func onAllShards(how merge.Func) func(*call) (*scatter, error) {
	return func(c *call) (*scatter, error) { return &scatter{parts: c.onEachShard(), merge: how}, nil }
}

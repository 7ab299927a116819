package commands

import (
	"errors"
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

var (
	errShardNotEmpty = errors.New("BUSYKEY the shard of the topic is not empty: stop the topic's producers")
	errForeignIDs    = errors.New("ERR the source has IDs that this shard of the topic cannot have assigned")
)

// runShardRestore gives an empty shard its entries, and the state of its groups. The topic's definition
// still decides which groups exist, and all settings.
func runShardRestore(c *Call) error {
	key, sourceName := c.Args[1], c.Args[2]
	old, source := c.DB.TopicKey(key), c.DB.GetForWrite(sourceName, c.Now)
	switch {
	case source == nil:
		return ErrNoSuchKey
	case streamOf(source).InTopic():
		return errWrongType
	case old.Len() > 0 || old.Scheduled().Len() > 0:
		return errShardNotEmpty
	}
	value, err := parseDumpFor(c, source, c.Args[3])
	if err != nil {
		return err
	}
	if value.Stream().Workflows() != nil {
		return errAfterOnTopic
	}
	shard := *old.Shard()
	if !hasIDsOf(&shard, streamOf(source)) {
		return errForeignIDs
	}
	shard.Floor, shard.Trimmed = watermarkOf(old), streams.ID{}
	s, _ := c.DB.PutDumpedOver(key, value, source, 0).StreamForWrite()
	s.SetShard(&shard)
	copySettings(c, key, s, old)
	c.Signal(sourceName)
	c.Notify(EventGeneric, "del", sourceName)
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// hasIDsOf checks only the ends of a stream, as its entries may be cold.
func hasIDsOf(shard *topic.Shard, s *keyspace.StreamValue) bool {
	fits := func(id streams.ID) bool {
		return id.IsZero() || shard.ShardOfID(id) == shard.Number && max(id.Ms, id.Seq) < math.MaxInt64
	}
	return fits(s.FirstID()) && fits(s.LastID())
}

func copySettings(c *Call, key []byte, to, from *keyspace.StreamValue) {
	for _, name := range groupNames(to) {
		if from.Group([]byte(name)) == nil {
			to.DropGroup([]byte(name))
		}
	}
	from.EachGroup(func(name string, g *groups.Group) bool {
		if to.Group([]byte(name)) == nil {
			to.CreateGroup([]byte(name), groups.New(g.LastID(), unknownEntriesRead))
		}
		configureGroup(c, key, to, to.GroupForWrite([]byte(name)), g.Policy(), g.Rules().PausedUntil())
		return true
	})
	changeRetention(c, key, to, from.Retention())
	to.SetIDMP(from.Producers().Limits())
	rulesChanged(c, key, to)
}

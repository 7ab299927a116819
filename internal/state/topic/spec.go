package topic

import (
	"bytes"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/streams"
)

// The number of shards of a topic is a power of two up to MaxShards.
const (
	DefaultShards = 16
	MaxShards     = 256
)

// MaxName limits the name and the KEY of a topic, and the names of its groups and consumers, in bytes, because each shard stores them.
const MaxName = 1024

// seqStride is the distance between the sequence numbers of one shard.
const seqStride = 1000

// ID distinguishes a topic from earlier and later topics with the same name.
type ID uint64

// Spec is the part of a topic's definition that never changes.
type Spec struct {
	ID     ID
	Shards int
	Key    string // the field that selects the shard; empty if there is none
}

// ValidShards reports whether a topic can have n shards.
func ValidShards(n int) bool { return n >= 1 && n <= MaxShards && n&(n-1) == 0 }

// SameLayout reports whether two topics put each entry into the same hash slot.
func (s Spec) SameLayout(other Spec) bool { return s.Shards == other.Shards && s.Key == other.Key }

// Slot returns the hash slot of a shard.
func (s Spec) Slot(shard int) uint16 { return uint16((2*shard + 1) * hashslot.Slots / 2 / s.Shards) }

// ShardOfSlot is the inverse of Slot. For another slot, it returns the nearest shard.
func (s Spec) ShardOfSlot(slot uint16) int { return int(slot) * s.Shards / hashslot.Slots }

// ShardOfValue returns the shard for a value of the key field.
func (s Spec) ShardOfValue(value []byte) int { return s.ShardOfSlot(hashslot.OfTag(value)) }

// ShardOfID returns the only shard that can have an entry.
func (s Spec) ShardOfID(id streams.ID) int { return int(id.Seq%seqStride) % s.Shards }

// shardPrefix begins the key of each shard. It is not valid UTF-8.
const shardPrefix = "\xffshard{"

// ShardKey returns the key under which a shard of the named topic is stored. Clients can neither see nor use it.
func (s Spec) ShardKey(name string, shard int) []byte {
	const tagAndNumber = 12
	return s.AppendShardKey(make([]byte, 0, len(shardPrefix)+tagAndNumber+len(name)), name, shard)
}

// AppendShardKey appends the result of ShardKey.
func (s Spec) AppendShardKey(b []byte, name string, shard int) []byte {
	b = append(append(b, shardPrefix...), hashslot.TagOf(s.Slot(shard))...)
	b = strconv.AppendInt(append(b, '}'), int64(shard), 10)
	return append(append(b, ':'), name...)
}

// ParseShardKey returns the number of a shard, and the number of shards of its topic.
func ParseShardKey(key []byte) (shard, shards int) {
	tag, rest, _ := bytes.Cut(key[len(shardPrefix):], []byte("}"))
	number, _, _ := bytes.Cut(rest, []byte(":"))
	shard, _ = strconv.Atoi(string(number))
	return shard, (2*shard + 1) * hashslot.Slots / 2 / int(hashslot.OfTag(tag))
}

// NameOf returns the name under which clients know a key: the topic's name for a shard, and otherwise the key itself.
func NameOf[T string | []byte](key T) T {
	if len(key) < len(shardPrefix) || string(key[:len(shardPrefix)]) != shardPrefix {
		return key
	}
	return key[strings.IndexByte(string(key), ':')+1:]
}

package redisimport

import (
	"math"
	"strconv"

	"github.com/millrace-io/millrace/streams"
)

// maxDirty bounds the number of keys, and of members of one key, that are tracked individually.
const maxDirty = 1 << 20

// changes tracks the keys that may differ between a Redis master and the node, and so still have to be compared (invariant 5 in
// doc.go).
type changes struct {
	dirty map[dbKey]bool
	// large records which parts of a large key are unverified. A dirty key without an entry here is unverified as a whole.
	large map[dbKey]*dirtyParts
	// streams is the set of streams that have been compared. It is nil if there are too many to track.
	streams map[dbKey]bool
	// scanSource and scanNode are set if all keys of the master, or of the node, must be scanned and compared.
	scanSource, scanNode bool
	epoch                int // incremented by markAll
}

func newChanges() *changes {
	return &changes{dirty: map[dbKey]bool{}, large: map[dbKey]*dirtyParts{}, streams: map[dbKey]bool{}, scanSource: true}
}

func (c *changes) pending() bool { return len(c.dirty) > 0 || c.scanSource || c.scanNode }

// markAll records that any key may have changed.
func (c *changes) markAll() {
	c.dirty, c.large = map[dbKey]bool{}, map[dbKey]*dirtyParts{}
	c.scanSource, c.scanNode = true, true
	c.epoch++
}

// markWholeKey records that any part of a key may have changed.
func (c *changes) markWholeKey(k dbKey) {
	delete(c.large, k)
	c.markDirty(k)
}

func (c *changes) markDirty(k dbKey) {
	if len(c.dirty) == maxDirty {
		c.markAll()
	}
	c.dirty[k] = true
}

// recordType records whether a key is a stream.
func (c *changes) recordType(k dbKey, kind string) {
	switch {
	case kind != "stream":
		delete(c.streams, k)
	case len(c.streams) == maxDirty:
		c.streams = nil
	case c.streams != nil:
		c.streams[k] = true
	}
}

// markAllStreams records that the metadata and the groups of any stream may have changed.
func (c *changes) markAllStreams() {
	if c.streams == nil {
		c.markAll()
	}
	for k := range c.streams {
		c.markDirty(k)
	}
}

// markCommand records the keys that a command changes.
func (c *changes) markCommand(cmd command, keys []keyRef) {
	switch cmd.name {
	case "FLUSHALL", "FLUSHDB", "SWAPDB", "EVAL", "EVALSHA": // Redis before version 5 propagates scripts, which can write any key
		c.markAll()
	}
	for _, k := range keys {
		if !k.written {
			continue
		}
		if r := c.large[k.dbKey]; r != nil && !r.markCommand(cmd, k.index) {
			delete(c.large, k.dbKey)
		}
		c.markDirty(k.dbKey)
	}
}

// dirtyParts lists the parts of a large key that still have to be compared. The length and the expiry time are always compared, and so
// are both ends of a list, sorted set or stream. After a command that only removes a range, nothing else is compared.
type dirtyParts struct {
	// members are hash fields, set or sorted set members, IDs of deleted entries, or block numbers of a string.
	members    map[string]bool
	cursor     string     // scan cursor for further unverified members; empty once the scan is complete
	head, tail int64      // upper bounds on the number of unverified elements at each end of a list
	offset     int64      // first unverified byte of a string
	entries    streams.ID // first unverified entry of a stream
	pending    streams.ID // first unverified pending entry; MaxID if there is none

	// The members and the pending range that the current comparison has taken. putBack restores them.
	takenMembers []string
	takenPending streams.ID
	retried      bool // the last page differed, and is being compared again
}

// stringBlock is the granularity at which changes to a large string are tracked.
const stringBlock = 4 << 10

func newDirtyParts() *dirtyParts {
	return &dirtyParts{members: map[string]bool{}, cursor: "0", head: math.MaxInt64 / 2, takenPending: streams.MaxID}
}

// markCommand records which parts of a key the command changes. index is the key's position in the arguments. It returns false if the
// changed parts are unknown.
func (p *dirtyParts) markCommand(c command, index int) bool {
	rest := c.args[index+1:]
	switch c.name {
	case "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "PERSIST", "APPEND", "XADD", "XTRIM", "XIDMPRECORD", "XCFGSET",
		"LPOP", "RPOP", "LTRIM", "LREM", "ZPOPMIN", "ZPOPMAX", "ZREMRANGEBYRANK", "ZREMRANGEBYSCORE", "ZREMRANGEBYLEX":
	case "SADD", "SREM", "ZREM", "HDEL", "SMOVE":
		p.add(rest, 1)
	case "HSET", "HMSET", "HSETNX", "HINCRBY", "HINCRBYFLOAT":
		p.add(rest, 2)
	case "HSETEX", "HPEXPIREAT", "HPERSIST", "HGETDEL", "HGETEX":
		p.addFields(c)
	case "ZADD", "ZINCRBY", "GEOADD": // scores are recorded as if they were members, which is harmless but costs one read each
		p.add(rest, 1)
	case "LPUSH", "LPUSHX":
		p.head += int64(len(rest))
	case "RPUSH", "RPUSHX":
		p.tail += int64(len(rest))
	case "LMOVE", "RPOPLPUSH":
		p.head++
		p.tail++
	case "LSET":
		i, _ := c.number(2)
		p.head, p.tail = max(p.head, i+1), max(p.tail, -i)
	case "SETBIT", "SETRANGE":
		p.addBlocks(c)
	case "XACK", "XNACK":
		p.addPending(rest)
	case "XCLAIM": // Redis propagates one XCLAIM per entry, with the arguments group, consumer, idle time, ID
		p.addPending(rest[3:4])
	case "XDEL", "XDELEX", "XACKDEL":
		p.addDeleted(rest)
	case "XGROUP":
		if c.word(1) == "DELCONSUMER" {
			p.pending = streams.ID{}
		}
	default:
		return false
	}
	return len(p.members) < maxDirty
}

func (p *dirtyParts) add(args [][]byte, step int) {
	for i := 0; i < len(args); i += step {
		p.members[string(args[i])] = true
	}
}

func (p *dirtyParts) addFields(c command) {
	step := 1
	if c.name == "HSETEX" {
		step = 2
	}
	if block := fieldsOf(c); len(block) > 2 {
		p.add(block[2:], step)
	}
}

func (p *dirtyParts) addBlocks(c command) {
	first, _ := c.number(2)
	last := first + int64(len(c.args[3]))
	if c.name == "SETBIT" {
		first, last = first/8, first/8
	}
	for block := first / stringBlock; block <= last/stringBlock; block++ {
		p.members[strconv.FormatInt(block, 10)] = true
	}
}

// addPending extends the unverified range of pending entries down to the lowest stream ID among args. A count that is mistaken for an
// ID only causes extra comparisons.
func (p *dirtyParts) addPending(args [][]byte) {
	for _, id := range idsAmong(args) {
		p.pending = lowerID(p.pending, id)
	}
}

func (p *dirtyParts) addDeleted(args [][]byte) {
	for _, id := range idsAmong(args) {
		p.members[id.String()] = true
		p.pending = lowerID(p.pending, id)
	}
}

// idsAmong returns the arguments that are stream IDs.
func idsAmong(args [][]byte) (ids []streams.ID) {
	for _, arg := range args {
		if id, is := streams.ParseID(arg, 0); is {
			ids = append(ids, id)
		}
	}
	return ids
}

func lowerID(a, b streams.ID) streams.ID {
	if b.Less(a) {
		return b
	}
	return a
}

// takeMembers removes and returns up to n members for a comparison.
func (p *dirtyParts) takeMembers(n int) []string {
	for member := range p.members {
		if len(p.takenMembers) == n {
			break
		}
		p.takenMembers = append(p.takenMembers, member)
		delete(p.members, member)
	}
	return p.takenMembers
}

// takePending returns the first unverified pending entry, and clears the unverified range while it is being compared.
func (p *dirtyParts) takePending() streams.ID {
	p.takenPending, p.pending = p.pending, streams.MaxID
	return p.takenPending
}

// putBack marks the parts removed by takeMembers and takePending as unverified again.
func (p *dirtyParts) putBack() {
	for _, member := range p.takenMembers {
		p.members[member] = true
	}
	p.pending = lowerID(p.pending, p.takenPending)
	p.verified()
}

// verified records that the parts taken by takeMembers and takePending are equal on both servers, and forgets them.
func (p *dirtyParts) verified() { p.takenMembers, p.takenPending = nil, streams.MaxID }

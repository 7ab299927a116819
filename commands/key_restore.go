package commands

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// RESTORE key ttl value [REPLACE] [ABSTTL] [IDLETIME s] [FREQ f]: creates a key from a DUMP payload, which may also come from Redis.
// https://redis.io/docs/latest/commands/restore/
var restore = Parsed(Command{
	Name: "restore", Syntax: "RESTORE key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]", Frequent: true,
	Summary: "Creates a key from the serialized representation of a value.",
	Since:   "2.6.0", Group: "generic", Complexity: "O(N) with N the size of the value.",
	History: [][2]string{
		{"3.0.0", "Added the `REPLACE` modifier."},
		{"5.0.0", "Added the `ABSTTL` modifier."},
		{"5.0.0", "Added the `IDLETIME` and `FREQ` options."},
	},
	// RESTORE also accepts payloads from earlier versions of Millrace.
	Differences: "Accepts Redis DUMP payloads up to RDB version 15 (Redis 8.10). IDLETIME and FREQ are ignored.",
	Arguments: []Argument{
		KeyArgument, {Name: "ttl", Type: "integer"}, {Name: "serialized-value", Type: "string"},
		{Name: "replace", Type: "pure-token", Token: "REPLACE", Optional: true, Since: "3.0.0"},
		{Name: "absttl", Type: "pure-token", Token: "ABSTTL", Optional: true, Since: "5.0.0"},
		{Name: "seconds", Type: "integer", Token: "IDLETIME", Optional: true, Since: "5.0.0"},
		{Name: "frequency", Type: "integer", Token: "FREQ", Optional: true, Since: "5.0.0"},
	},
	Arity: -4, Flags: Write | DenyOOM, Categories: CatKeyspace | CatWrite | CatSlow | CatDangerous,
	Keys:  OneKey(1, "OW", "update"),
	Names: deadLetterStreamsOfDump, DeadLetterSource: restoredKeyIfDeadLetters,
	Class: Log,
	Forms: []Form{{Name: "RESTORE of this type of value", Level: feature.Collections, Is: func(args [][]byte) bool {
		return len(args) > 3 && (keyspace.DumpLevel(args[3]) >= feature.Collections || rdb.IsCollection(args[3]))
	}}, {Name: "RESTORE of a hash from before Redis 2.6", Level: feature.Commands030, Is: func(args [][]byte) bool {
		return len(args) > 3 && isZipmap(args[3])
	}}, {Name: "RESTORE of a Redis 8.6 payload", Level: feature.Commands030, Is: func(args [][]byte) bool {
		return len(args) > 3 && rdb.IsNew(args[3])
	}}, {Name: "RESTORE of a Redis 8.10 payload", Level: feature.RDB810, Is: func(args [][]byte) bool {
		return len(args) > 3 && rdb.NeedsVersion15(args[3])
	}},
		dumpForm("RESTORE of a stream with delivery rules", feature.Rules),
		dumpForm("RESTORE of a work queue of version 0.5.0", feature.UpgradedRules),
		dumpForm("RESTORE of a stream of version 0.6.0", feature.ClockStep),
		dumpForm("RESTORE of a stream of version 0.7.0", feature.KeyedStreams),
		dumpForm("RESTORE of a stream of version 0.8.0", feature.BoundedSteps),
		dumpForm("RESTORE of a stream of version 0.9.0", feature.ScheduleDedup),
		dumpForm("RESTORE of a stream of version 0.10.0", feature.MissedEntries),
	},
}, parseRestore, runRestore, func(c *Call, o restoreOptions) bool {
	k, _ := c.QuietKey(c.DB, c.Args[1])
	return k != nil && !o.replace
})

func dumpForm(name string, level uint32) Form {
	return Form{Name: name, Level: level, Is: func(args [][]byte) bool { return len(args) > 3 && keyspace.DumpLevel(args[3]) >= level }}
}

// deadLetterStreamsOfDump returns the dead-letter streams of the groups in a dump.
func deadLetterStreamsOfDump(args [][]byte, _ func([]byte) *keyspace.Key) [][]byte {
	if keyspace.DumpLevel(args[3]) < feature.Queues {
		return nil
	}
	value, err := keyspace.ParseDump(args[3])
	if err != nil {
		return nil // RESTORE itself reports the error
	}
	return deadLetterStreams(value.Stream())
}

// restoredKeyIfDeadLetters implements Command.DeadLetterSource for RESTORE and XQ.RESTORE.
func restoredKeyIfDeadLetters(args [][]byte, find func([]byte) *keyspace.Key) int {
	if len(deadLetterStreamsOfDump(args, find)) > 0 {
		return 1
	}
	return 0
}

type restoreOptions struct {
	replace, absolute bool
	idle, frequent    bool // whether IDLETIME or FREQ was given
}

func parseRestore(args [][]byte) (o restoreOptions, err error) {
	for i := 4; i < len(args); i++ {
		hasNext := i+1 < len(args)
		switch {
		case EqualFold(args[i], "replace"):
			o.replace = true
		case EqualFold(args[i], "absttl"):
			o.absolute = true
		case EqualFold(args[i], "idletime") && hasNext && !o.frequent:
			i++
			o.idle = true
			err = checkWithin(args[i], math.MaxInt64, errRestoreIdle)
		case EqualFold(args[i], "freq") && hasNext && !o.idle:
			i++
			o.frequent = true
			err = checkWithin(args[i], math.MaxUint8, errRestoreFreq)
		default:
			err = ErrSyntax
		}
		if err != nil {
			return o, err
		}
	}
	return o, nil
}

// checkWithin checks that arg is an integer from 0 to limit.
func checkWithin(arg []byte, limit int64, otherwise error) error {
	n, err := ParseInteger(arg)
	if err == nil && (n < 0 || n > limit) {
		err = otherwise
	}
	return err
}

func runRestore(c *Call, o restoreOptions) error {
	name := c.Args[1]
	k, err := c.KeyToChange(c.DB, name)
	if err != nil {
		return err
	}
	if k != nil && !o.replace {
		return errBusyKey
	}
	ttl, err := ParseInteger(c.Args[2])
	switch {
	case err != nil:
		return err
	case ttl < 0:
		return errRestoreTTL
	}
	value, err := parseRestored(c, c.Args[3])
	if c.Emulates020() && value.dumped == nil {
		err = restoreErrorIn020(c, c.Args[3], err)
	}
	if err == nil && value.dumped != nil {
		err = checkNewName(value.dumped.Stream(), name)
	}
	if err != nil {
		return err
	}
	deadline, err := o.deadline(ttl, c.Now)
	if err != nil {
		return err
	}
	if deadline != 0 && deadline <= c.Now {
		c.Remove(name)
	} else {
		value.put(c, name, deadline)
		c.Signal(name)
		c.Notify(EventGeneric, "restore", name)
	}
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// parseDump is keyspace.ParseDump as in the version of the log's feature level.
func parseDump(c *Call, payload []byte) (*keyspace.Dumped, error) {
	if level := keyspace.DumpLevel(payload); level >= feature.Rules && c.BelowLevel(level) {
		return nil, keyspace.ErrNotADump
	}
	return keyspace.ParseDump(payload)
}

func isZipmap(payload []byte) bool { return len(payload) > 0 && rdb.Type(payload[0]) == rdb.HashZipmap }

// restoreErrorIn020 returns the error that version 0.2.0 reported for a Redis payload. err is the current version's error.
func restoreErrorIn020(c *Call, payload []byte, err error) error {
	const footer, newestVersion = 10, 12 // the footer is the format version and a checksum
	_, notOurs := parseDump(c, payload)
	switch {
	case !errors.Is(notOurs, keyspace.ErrNotADump) || errors.Is(err, errDumpChecksum):
		return err
	case binary.LittleEndian.Uint16(payload[len(payload)-footer:]) > newestVersion:
		return errDumpChecksum
	case isZipmap(payload):
		return errDumpFormat
	}
	return err
}

// deadline converts a TTL to an expiration time in Unix ms, or 0 for none.
func (o restoreOptions) deadline(ttl, now int64) (int64, error) {
	switch {
	case ttl == 0 || o.absolute:
		return ttl, nil
	case ttl > math.MaxInt64-now:
		return 0, errRestoreTTL
	}
	return ttl + now, nil
}

// restored is a parsed and validated RESTORE payload.
type restored struct {
	dumped *keyspace.Dumped // nil if the payload is in Redis format
	redis  rdb.Value
}

// parseRestored parses a DUMP payload in Millrace or Redis format. Its errors are sent to the client.
func parseRestored(c *Call, payload []byte) (v restored, err error) {
	parse := rdb.ParseVersion15
	if c.BelowLevel(feature.RDB810) {
		parse = rdb.Parse
	}
	v.dumped, err = parseDump(c, payload)
	if errors.Is(err, keyspace.ErrNotADump) {
		v.redis, err = parse(payload)
		if s := v.redis.Stream; s != nil && s.IDMPDuration > 0 && !redisLimits(s).Valid() {
			err = rdb.ErrFormat
		}
	}
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return v, errDumpChecksum
	case err != nil:
		return v, errDumpFormat
	}
	return v, nil
}

// put stores the value under name. deadline is the expiration time in Unix ms, or 0 for none.
func (r restored) put(c *Call, name []byte, deadline int64) {
	switch {
	case r.dumped != nil:
		if s := r.dumped.Stream(); s != nil {
			resetGroupIdle(s, c.Now)
		}
		c.DB.PutDumped(name, r.dumped, deadline)
		return
	case r.redis.Stream != nil:
		putRedisStream(c.DB.PutStream(name), r.redis.Stream)
	case r.redis.Collection != nil:
		putRedisCollection(c.DB, name, r.redis.Collection)
	default:
		c.DB.PutString(name, r.redis.Text)
	}
	if deadline == 0 {
		return
	}
	if k := c.DB.GetForWrite(name, c.Now); k != nil { // k is nil for a hash whose fields have all expired
		c.DB.SetDeadline(k, deadline)
	}
}

// putRedisCollection stores a list, a hash, a set or a sorted set under name.
func putRedisCollection(db *keyspace.DB, name []byte, from *rdb.Collection) {
	switch from.Type {
	case rdb.List:
		l, _ := db.PutCollection(name, keyspace.ListKind).List()
		for i, element := range from.Elements {
			l.Insert(i, element)
		}
	case rdb.Hash:
		h, _ := db.PutCollection(name, keyspace.HashKind).Hash()
		for i := 0; i < len(from.Elements); i += 2 {
			var deadline int64
			if from.Deadlines != nil {
				deadline = from.Deadlines[i/2]
			}
			h.SetUntil(from.Elements[i], from.Elements[i+1], deadline)
		}
	case rdb.Set:
		s, _ := db.PutCollection(name, keyspace.SetKind).Set()
		for _, member := range from.Elements {
			s.Add(member)
		}
	case rdb.SortedSet:
		z, _ := db.PutCollection(name, keyspace.SortedSetKind).SortedSet()
		for i, member := range from.Elements {
			z.Set(member, from.Scores[i])
		}
	}
}

// putRedisStream fills an empty stream from a Redis stream. It keeps the entries in the same blocks (listpack nodes) as Redis did,
// regardless of the local size limits, so that approximate trimming behaves as it would have in Redis.
func putRedisStream(to *keyspace.StreamValue, from *rdb.Stream) {
	var deleted []streams.ID
	from.EachEntry(func(e rdb.Entry) {
		bounds := streams.Limits{} // no limits, so the entry is added to the same block as the previous one
		if e.First {
			bounds.MaxEntries = 1
		}
		to.Append(e.ID, e.Fields, bounds)
		if e.Deleted {
			deleted = append(deleted, e.ID)
		}
	})
	for _, id := range deleted {
		to.Delete(id)
	}
	to.SetID(from.LastID)
	to.SetEntriesAdded(from.EntriesAdded)
	to.SetMaxDeletedID(from.MaxDeletedID)
	for _, g := range from.Groups {
		to.CreateGroup(g.Name, redisGroup(to, g))
	}
	if from.IDMPDuration == 0 {
		return
	}
	to.SetIDMP(redisLimits(from))
	for _, r := range from.Remembered {
		to.Record(idmp.NewPair(r.Producer, r.ID), r.Entry, r.Entry.Ms)
	}
}

// redisLimits returns how long a Redis stream remembers the deduplication IDs of XADD IDMP, and how many.
func redisLimits(s *rdb.Stream) idmp.Limits {
	return idmp.Limits{Duration: int(min(s.IDMPDuration, math.MaxInt32)), MaxSize: int(min(s.IDMPMaxSize, math.MaxInt32))}
}

func redisGroup(s *keyspace.StreamValue, from rdb.Group) *groups.Group {
	g := groups.New(from.LastID, from.Read)
	if from.Estimated {
		g.SetEntriesRead(groups.EntriesUpTo(s.Stream, from.LastID))
	}
	ids := make([]groups.ConsumerID, len(from.Consumers))
	for i, c := range from.Consumers {
		ids[i] = g.CreateConsumer(c.Name, c.Seen)
		g.SetActive(ids[i], c.Active)
	}
	for _, p := range from.Pending {
		g.Put(groups.Pending{ID: p.ID, Owner: ids[p.Consumer], Time: p.Time, Count: p.Count})
	}
	for _, p := range from.Released {
		g.Put(groups.Pending{ID: p.ID, Owner: groups.NoOwner, Count: p.Count})
	}
	return g
}

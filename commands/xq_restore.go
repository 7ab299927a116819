package commands

import (
	"errors"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

var errRestoreMisfit = errors.New("ERR the value must be a stream without entries that has the last ID and the counters of the source")

// XQ.RESTORE key source serialized-value [REPLACE]: the last step of restoring a stream that is too large for RESTORE.
var xqRestore = Parsed(Command{
	Name: "xq.restore", Syntax: "XQ.RESTORE key source serialized-value [REPLACE]", Frequent: true,
	Summary: "Creates a stream from another stream's entries, plus serialized consumer groups and settings.",
	Differences: "`millrace import` uses it for large streams. The value must be the DUMP of an empty stream with the last ID and counters of " +
		"`source`. `source` is deleted. On a topic, it fills the empty shard whose hash tag `source` has.",
	Since: "0.4.0", Group: "queue", Complexity: "O(N) with N the size of the value.",
	Level: 4,
	Forms: []Form{
		dumpForm("XQ.RESTORE of a stream of version 0.6.0", feature.JobRecords),
		dumpForm("XQ.RESTORE of a stream of version 0.7.0", feature.KeyedStreams),
		dumpForm("XQ.RESTORE of a stream of version 0.8.0", feature.BoundedSteps),
		dumpForm("XQ.RESTORE of a stream of version 0.9.0", feature.ScheduleDedup),
		dumpForm("XQ.RESTORE of a stream of version 0.10.0", feature.MissedEntries),
	},
	Arguments: []Argument{
		KeyArgument, {Name: "source", Type: "key", KeySpec: 2}, {Name: "serialized-value", Type: "string"},
		{Name: "replace", Type: "pure-token", Token: "REPLACE", Optional: true},
	},
	Arity: -4, Flags: Write | DenyOOM, Categories: CatKeyspace | CatWrite | CatStream | CatSlow | CatDangerous,
	Keys: []KeySpec{
		{Flags: []string{"OW", "update"}, Begin: 1, Step: 1},
		{Flags: []string{"RW", "access", "delete"}, Begin: 2, Step: 1},
	},
	Names: deadLetterStreamsOfDump, DeadLetterSource: restoredKeyIfDeadLetters,
	NeedsTopics: inTwoSlots(func([][]byte) []int { return []int{1, 2} }),
	Class:       Log,
	Entries:     EntryUse{Transfer: FromSecondKey},
}, parseXQRestore, runXQRestore, nil)

func parseXQRestore(args [][]byte) (replace bool, err error) {
	if len(args) > 5 || len(args) == 5 && !EqualFold(args[4], "replace") {
		return false, ErrSyntax
	}
	return len(args) == 5, nil
}

func runXQRestore(c *Call, replace bool) error {
	name, sourceName := c.Args[1], c.Args[2]
	old, err := c.KeyToChange(c.DB, name)
	if err != nil {
		return err
	}
	source, err := c.KeyToChange(c.DB, sourceName)
	switch {
	case err != nil:
		return err
	case source == nil:
		return ErrNoSuchKey
	case old != nil && !replace:
		return errBusyKey
	}
	value, err := parseDumpFor(c, source, c.Args[3])
	if err != nil {
		return err
	}
	if err := checkNewName(value.Stream(), name); err != nil {
		return err
	}
	resetGroupIdle(value.Stream(), c.Now)
	c.DB.PutDumpedOver(name, value, source, 0)
	c.Signal(sourceName)
	c.Signal(name)
	c.Notify(EventGeneric, "del", sourceName)
	c.Notify(EventGeneric, "restore", name)
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// resetGroupIdle restarts the GROUPIDLE timers of a restored stream's groups, because the dump may be old.
func resetGroupIdle(s *keyspace.StreamValue, now int64) {
	s.EachGroup(func(_ string, g *groups.Group) bool {
		g.See(now)
		return true
	})
}

// parseDumpFor parses a value that is to get the entries of source.
func parseDumpFor(c *Call, source *keyspace.Key, dump []byte) (*keyspace.Dumped, error) {
	entries, err := source.Stream()
	if err != nil {
		return nil, err
	}
	// Unlike RESTORE, version 0.5.0 accepted its own dumps at any level.
	if level := keyspace.DumpLevel(dump); level >= feature.JobRecords && c.BelowLevel(level) {
		return nil, errDumpFormat
	}
	value, err := keyspace.ParseDump(dump)
	if err != nil {
		return nil, errDumpFormat
	}
	if !value.Fits(entries, c.gaps().find(c, c.Args[2]) != nil) {
		return nil, errRestoreMisfit
	}
	return value, nil
}

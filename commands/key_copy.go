package commands

import (
	"bytes"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// COPY source destination [DB n] [REPLACE]: copies a value to another key, including its TTL and consumer groups.
// https://redis.io/docs/latest/commands/copy/
var copyKey = Command{
	Name: "copy", Syntax: "COPY source destination [DB destination-db] [REPLACE]",
	Summary: "Copies the value of a key to a new key.",
	Since:   "6.2.0", Group: "generic",
	Complexity: "O(G) where G is the number of consumer groups. Entries are shared (copy-on-write).",
	Arguments: []Argument{
		{Name: "source", Type: "key", KeySpec: 1}, {Name: "destination", Type: "key", KeySpec: 2},
		{Name: "destination-db", Type: "integer", Token: "DB", Optional: true},
		{Name: "replace", Type: "pure-token", Token: "REPLACE", Optional: true},
	},
	Arity: -3, Flags: Write | DenyOOM, Categories: CatKeyspace | CatWrite | CatSlow,
	Keys: []KeySpec{
		{Flags: []string{"RO", "access"}, Begin: 1, Step: 1},
		{Flags: []string{"OW", "update"}, Begin: 2, Step: 1},
	},
	Names: deadLetterStreamsOfSource, DeadLetterSource: destinationIfDeadLetters,
	Class: Log, Run: runCopy,
	Entries: EntryUse{Transfer: WholeValue, Destination: destinationOfCopy},
	Quiet: func(c *Call) bool {
		o, err := parseCopy(c)
		if err != nil {
			return true
		}
		k, known := c.QuietKey(c.DB, c.Args[1])
		old, alsoKnown := c.QuietKey(c.State.DB(o.db), c.Args[2])
		return known && alsoKnown && (k == nil || old != nil && !o.replace)
	},
}

func destinationOfCopy(db int, args [][]byte) keyspace.StreamName {
	for i := 3; i+1 < len(args); i++ {
		if EqualFold(args[i], "db") {
			db, _ = otherDB(args[i+1])
		}
	}
	return secondKey(db, args)
}

type copyOptions struct {
	db      int
	replace bool
}

func parseCopy(c *Call) (o copyOptions, err error) {
	o.db = c.DBIndex
	for i := 3; i < len(c.Args); i++ {
		switch {
		case EqualFold(c.Args[i], "replace"):
			o.replace = true
		case EqualFold(c.Args[i], "db") && i+1 < len(c.Args):
			i++
			if o.db, err = otherDB(c.Args[i]); err != nil {
				return o, err
			}
			if !c.hasDB(o.db) {
				return o, ErrDBIndex
			}
		default:
			return o, ErrSyntax
		}
	}
	if o.db == c.DBIndex && bytes.Equal(c.Args[1], c.Args[2]) {
		return o, errSameObject
	}
	return o, checkExchange(c, c.DBIndex, o.db)
}

// deadLetterStreamsOfSource returns the dead-letter streams of the groups in the source key of COPY or RENAME.
func deadLetterStreamsOfSource(args [][]byte, find func([]byte) *keyspace.Key) [][]byte {
	if k := find(args[1]); k != nil {
		return deadLetterStreams(streamOf(k))
	}
	return nil
}

// destinationIfDeadLetters implements Command.DeadLetterSource for COPY and RENAME.
func destinationIfDeadLetters(args [][]byte, find func([]byte) *keyspace.Key) int {
	if len(deadLetterStreamsOfSource(args, find)) > 0 {
		return 2
	}
	return 0
}

func runCopy(c *Call) error {
	o, err := parseCopy(c)
	if err != nil {
		return err
	}
	to := c.State.DB(o.db)
	k, err := c.KeyToChange(c.DB, c.Args[1])
	if err != nil {
		return err
	}
	c.count(k)
	if k == nil {
		c.miss(c.Args[1])
	}
	old, err := c.KeyToChange(to, c.Args[2])
	switch {
	case err != nil:
		return err
	case k == nil, old != nil && !o.replace:
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	case to.TopicKey(c.Args[2]) != nil:
		return notOnTopic(c.Command)
	}
	if err := checkNewName(streamOf(k), c.Args[2]); err != nil {
		return err
	}
	text, _ := k.String()
	c.Cost += len(text) / 16 // charge for the copy-on-write that the next write to either string causes
	c.DB.Copy(k, to, c.Args[2])
	c.signalIn(o.db, c.Args[2])
	c.notifyIn(EventGeneric, "copy_to", o.db, c.Args[2])
	c.Out = wire.AppendInt(c.Out, 1)
	return nil
}

// MOVE key db: moves a key to another database, unless the key already exists there.
// https://redis.io/docs/latest/commands/move/
var move = Parsed(Command{
	Name: "move", Syntax: "MOVE key db",
	Summary: "Moves a key to another database.",
	Since:   "1.0.0", Group: "generic", Complexity: "O(1)",
	Arguments: []Argument{KeyArgument, {Name: "db", Type: "integer"}},
	Arity:     3, Flags: Write | Fast, Categories: CatKeyspace | CatWrite | CatFast,
	Keys:    OneKey(1, "RW", "access", "update"),
	Class:   Log,
	Entries: EntryUse{Transfer: WholeValue, Destination: destinationOfMove},
}, parseMove, runMove, quietMove)

func parseMove(args [][]byte) (db int, err error) { return otherDB(args[2]) }

func destinationOfMove(_ int, args [][]byte) keyspace.StreamName {
	db, _ := parseMove(args)
	return keyspace.StreamName{DB: db, Name: string(args[1])}
}

// checkMove returns an error if keys cannot be moved from the selected database to db.
func checkMove(c *Call, db int) error {
	switch {
	case !c.hasDB(db):
		return ErrDBIndex
	case db == c.DBIndex:
		return errSameObject
	}
	return checkExchange(c, c.DBIndex, db)
}

func quietMove(c *Call, db int) bool {
	if checkMove(c, db) != nil {
		return true
	}
	k, known := c.QuietKey(c.DB, c.Args[1])
	old, alsoKnown := c.QuietKey(c.State.DB(db), c.Args[1])
	return known && alsoKnown && (k == nil || old != nil)
}

func runMove(c *Call, db int) error {
	if err := checkMove(c, db); err != nil {
		return err
	}
	name, to := c.Args[1], c.State.DB(db)
	k, err := c.KeyToChange(c.DB, name)
	if err != nil {
		return err
	}
	old, err := c.KeyToChange(to, name)
	switch {
	case err != nil:
		return err
	case k == nil, old != nil:
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	c.DB.Rename(k, to, name)
	c.Signal(name)
	c.signalIn(db, name)
	c.Notify(EventGeneric, "move_from", name)
	c.notifyIn(EventGeneric, "move_to", db, name)
	c.Out = wire.AppendInt(c.Out, 1)
	return nil
}

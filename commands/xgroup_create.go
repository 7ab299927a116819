package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XGROUP CREATE key group id|$ [MKSTREAM] [ENTRIESREAD n]: creates a group. The ID need not exist, and may be greater than the
// stream's last ID. Blocked commands stay blocked.
// https://redis.io/docs/latest/commands/xgroup-create/
var xgroupCreate = Parsed(Command{
	Name: "create", Syntax: "XGROUP CREATE key group <id | $> [MKSTREAM] [ENTRIESREAD entries-read]",
	Summary: "Creates a consumer group.",
	Since:   "5.0.0", Group: "stream", Complexity: "O(1)",
	History: [][2]string{{"7.0.0", "Added the `entries_read` named argument."}},
	Arguments: []Argument{
		KeyArgument, groupArgument, groupIDArgument,
		{Name: "mkstream", Type: "pure-token", Token: "MKSTREAM", Optional: true},
		entriesReadArgument,
	},
	Arity: -5, Flags: Write | DenyOOM, Categories: CatWrite | CatStream | CatSlow,
	Keys:   OneKey(2, "RW", "insert"),
	Class:  Log,
	Traits: Rearranges,
}, parseXGroupCreate, runXGroupCreate, quietXGroupCreate)

func parseXGroupCreate(args [][]byte) (groupOptions, error) { return parseGroupOptions(args, true) }

func runXGroupCreate(c *Call, o groupOptions) error {
	_, s, err := c.streamToChange(c.Args[2])
	if err != nil {
		return err
	}
	if s == nil && !o.mkStream {
		return errGroupNeedsKey
	}
	if len(c.Args) > 8 {
		return WrongSubcommandShape("XGROUP", c.Args[1])
	}
	last := streams.ID{}
	if string(c.Args[4]) != "$" {
		if last, err = parseID(c.Args[4]); err != nil {
			return err
		}
	} else if s != nil {
		last = s.LastID()
	}
	if s != nil && s.Group(c.Args[3]) != nil {
		return ErrBusyGroup
	}

	if s == nil {
		s = c.DB.PutStream(c.Args[2])
	}
	s.CreateGroup(c.Args[3], groups.New(last, clampEntriesRead(c, s, o.entriesRead)))
	retainLater(c, s)
	c.Notify(EventStream, "xgroup-create", c.Args[2])
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// quietXGroupCreate reports whether the command will fail, for example because the group exists. Typically every consumer tries to
// create the group, and only the first one succeeds.
func quietXGroupCreate(c *Call, o groupOptions) bool {
	k, expired := c.DB.Get(c.Args[2], c.Now)
	if expired || k == nil {
		return !expired && !o.mkStream
	}
	s, err := k.Stream()
	return err != nil || s.Group(c.Args[3]) != nil
}

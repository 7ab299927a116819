package commands

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XGROUP SETID key group id|$ [ENTRIESREAD n]: moves the last-delivered ID forward or backward. The PEL is unchanged. As in Redis,
// the blocked readers of a plain group stay blocked.
// https://redis.io/docs/latest/commands/xgroup-setid/
var xgroupSetID = Parsed(Command{
	Name: "setid", Syntax: "XGROUP SETID key group <id | $> [ENTRIESREAD entries-read]",
	Summary: "Sets the last-delivered ID of a consumer group.",
	Since:   "5.0.0", Group: "stream", Complexity: "O(1)",
	History:   [][2]string{{"7.0.0", "Added the optional `entries_read` argument."}},
	Arguments: []Argument{KeyArgument, groupArgument, groupIDArgument, entriesReadArgument},
	Arity:     -5, Flags: Write, Categories: CatWrite | CatStream | CatSlow,
	Keys:   OneKey(2, "RW", "update"),
	Class:  Log,
	Traits: Rearranges,
}, parseXGroupSetID, runXGroupSetID, nil)

func parseXGroupSetID(args [][]byte) (groupOptions, error) { return parseGroupOptions(args, false) }

func runXGroupSetID(c *Call, o groupOptions) error {
	s, g, err := xgroupGroup(c)
	if err != nil {
		return err
	}
	if n := len(c.Args); n != 5 && n != 7 {
		return WrongSubcommandShape("XGROUP", c.Args[1])
	}
	var last streams.ID
	if string(c.Args[4]) == "$" {
		last = s.LastID()
	} else if last, err = parseGroupSetID(c.Args[4]); err != nil {
		return err
	}
	s.CloseJobs(streams.MaxID)
	g.SetLastID(last)
	g.SetEntriesRead(clampEntriesRead(c, s, o.entriesRead))
	if g.Rules() != nil || g.Policy().Queue() {
		c.Signal(c.Args[2])
	}
	retainLater(c, s)
	c.Notify(EventStream, "xgroup-setid", c.Args[2])
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// clampEntriesRead caps a client-supplied entries-read value, because no group can have read more entries than were ever added to the
// stream.
func clampEntriesRead(c *Call, s *keyspace.StreamValue, n int64) int64 {
	if c.Level < feature.ExactEntriesRead {
		return n
	}
	return min(n, int64(s.EntriesAdded()))
}

// parseGroupSetID also accepts '-' and '+', which XGROUP CREATE rejects.
func parseGroupSetID(b []byte) (streams.ID, error) {
	switch string(b) {
	case "-":
		return streams.MinID, nil
	case "+":
		return streams.MaxID, nil
	}
	return parseID(b)
}

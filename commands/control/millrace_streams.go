package control

import (
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE STREAMS [MATCH pattern] [BY order] [SKIP n] [COUNT n]: the streams with their groups.
var millraceStreams = Command{
	Name: "streams", Syntax: "MILLRACE STREAMS [MATCH pattern] [BY <need | name | entries | added | lag | pending | behind>] [SKIP n] [COUNT count]",
	Summary: "Lists streams and their consumer groups. By default, those that need attention come first.",
	Since:   "0.2.0", Group: "cluster", Complexity: "O(N) where N is the number of streams.",
	Differences: "MATCH applies to stream and group names. `streams_in_all` is the number of matches.",
	Arguments: []Argument{
		{Name: "pattern", Type: "pattern", Token: "MATCH", Optional: true},
		{Name: "order", Type: "string", Token: "BY", Optional: true},
		{Name: "n", Type: "integer", Token: "SKIP", Optional: true},
		commands.CountArgument,
	},
	Arity: -2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier, Frequent: true,
	Serve: func(c *ServeCall) error {
		o, err := parseStreams(c.Args)
		if err != nil {
			return err
		}
		node := c.Node
		c.Background(func() ([]byte, error) {
			text, err := node.Streams(o)
			return wire.AppendBulk(nil, text), err
		})
		return nil
	},
}

func parseStreams(args [][]byte) (o stats.StreamOptions, err error) {
	o.Most = 100
	for i := 2; i < len(args) && err == nil; i += 2 {
		switch {
		case i+1 == len(args):
			return o, commands.ErrSyntax
		case commands.EqualFold(args[i], "match"):
			o.Match = string(args[i+1])
		case commands.EqualFold(args[i], "by"):
			o.By, err = parseStreamOrder(args[i+1])
		case commands.EqualFold(args[i], "skip"):
			o.Skip, err = parseNumber("SKIP", args[i+1])
		case commands.EqualFold(args[i], "count"):
			o.Most, err = parseNumber("COUNT", args[i+1])
		default:
			return o, commands.ErrSyntax
		}
	}
	return o, err
}

// parseNumber parses how many streams to skip or to return.
func parseNumber(option string, b []byte) (int, error) {
	n, ok := commands.ParseInt(b)
	if !ok || n < 0 || n > math.MaxInt32 {
		return 0, commands.OutOfRange(option, b, 0, math.MaxInt32)
	}
	return int(n), nil
}

// MILLRACE STREAM key: one stream with its groups and their consumers.
var millraceStream = Command{
	Name: "stream", Syntax: "MILLRACE STREAM key", Frequent: true,
	Summary: "Returns statistics for a stream, its consumer groups and their consumers.",
	Since:   "0.2.0", Group: "cluster", Complexity: "O(N) where N is the number of groups and consumers returned, at most a few thousand.",
	Differences: "Returns null if the stream does not exist.",
	Arguments:   []Argument{commands.KeyArgument},
	Arity:       3, Flags: ReadOnly | NoScript, Categories: CatRead | CatStream | CatSlow,
	Keys:  commands.OneKey(2, "RO", "access"),
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		node, db, key := c.Node, c.Session.DB(), slices.Clone(c.Args[2])
		c.Background(func() ([]byte, error) {
			text, err := node.Stream(db, key)
			return wire.AppendBulk(nil, text), err
		})
		return nil
	},
}

var errStreamOrder = errors.New("ERR syntax error: BY must be need, name, entries, added, lag, pending or behind")

// parseStreamOrder parses the BY option of MILLRACE STREAMS.
func parseStreamOrder(b []byte) (stats.StreamOrder, error) {
	o := stats.StreamOrder(strings.ToLower(string(b)))
	switch o {
	case "need":
		return stats.ByNeed, nil
	case stats.ByName, stats.ByEntries, stats.ByAdded, stats.ByLag, stats.ByPending, stats.ByBehind:
		return o, nil
	}
	return o, commands.Instead(errStreamOrder, b)
}

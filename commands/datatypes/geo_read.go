package datatypes

import (
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/geo"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// GEODIST key member1 member2 [M | KM | FT | MI]: the distance between two members.
// https://redis.io/docs/latest/commands/geodist/
var geoDist = commands.Parsed(Command{
	Name: "geodist", Syntax: "GEODIST key member1 member2 [M | KM | FT | MI]",
	Summary: "Returns the distance between two members of a geospatial index.",
	Since:   "3.2.0", Group: "geo", Complexity: "O(1)",
	Arguments: []Argument{
		commands.KeyArgument, {Name: "member1", Type: "string"}, {Name: "member2", Type: "string"},
		{Name: "unit", Type: "oneof", Optional: true, Args: unitArgument.Args},
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatGeo | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, parseGeoDist, func(c *Call, unit float64) error {
	z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	from, found := positionOfMember(z, c.Args[2])
	to, both := positionOfMember(z, c.Args[3])
	if !found || !both {
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return nil
	}
	c.Out = appendDistance(c.Out, geo.Distance(from, to)/unit)
	return nil
}, nil)

func parseGeoDist(args [][]byte) (unit float64, err error) {
	switch len(args) {
	case 4:
		return 1, nil
	case 5:
		return parseUnit(args[4])
	}
	return 0, commands.ErrSyntax
}

// GEOPOS and GEOHASH return the positions of members, as coordinates or as geohash strings.
// https://redis.io/docs/latest/commands/geopos/
var (
	geoPos = geoMembersCommand("geopos", "Returns the longitude and latitude of members from a geospatial index.", func(c *Call, p geo.Point, found bool) {
		if !found {
			c.Out = wire.AppendNullArray(c.Out, c.Proto)
			return
		}
		c.Out = appendPosition(c.Out, c.Proto, p)
	})
	geoHash = geoMembersCommand("geohash", "Returns members from a geospatial index as geohash strings.", func(c *Call, p geo.Point, found bool) {
		if !found {
			c.Out = wire.AppendNull(c.Out, c.Proto)
			return
		}
		c.Out = wire.AppendBulkString(c.Out, p.Geohash())
	})
)

func geoMembersCommand(name, summary string, reply func(c *Call, p geo.Point, found bool)) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key [member [member ...]]",
		Summary: summary, Since: "3.2.0", Group: "geo", Complexity: "O(1) for each member requested.",
		Arguments: []Argument{commands.KeyArgument, {Name: "member", Type: "string", Multiple: true}},
		Arity:     -2, Flags: ReadOnly, Categories: CatRead | CatGeo | CatSlow,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run: eachMember(func(c *Call, z *collections.SortedSet, member []byte) {
			p, found := positionOfMember(z, member)
			reply(c, p, found)
		}),
	}
}

func positionOfMember(z *collections.SortedSet, member []byte) (p geo.Point, found bool) {
	score, found := z.Score(member)
	return geo.At(score), found
}

func appendDistance(out []byte, d float64) []byte {
	return wire.AppendBulk(out, strconv.AppendFloat(nil, d, 'f', 4, 64))
}

func appendPosition(out []byte, p wire.Proto, at geo.Point) []byte {
	out = wire.AppendArray(out, 2)
	for _, f := range []float64{at.Longitude, at.Latitude} {
		text := strings.TrimRight(strings.TrimRight(strconv.FormatFloat(f, 'f', 17, 64), "0"), ".")
		if p == wire.RESP3 {
			out = append(append(append(out, ','), text...), "\r\n"...)
			continue
		}
		out = wire.AppendBulkString(out, text)
	}
	return out
}

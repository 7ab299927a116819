//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/geo"
)

var errUnit = errors.New("ERR unsupported unit provided. please use M, KM, FT, MI")

var (
	positionArguments = []Argument{{Name: "longitude", Type: "double"}, {Name: "latitude", Type: "double"}}
	unitArgument      = Argument{Name: "unit", Type: "oneof", Args: []Argument{
		{Name: "m", Type: "pure-token", Token: "M"},
		{Name: "km", Type: "pure-token", Token: "KM"},
		{Name: "ft", Type: "pure-token", Token: "FT"},
		{Name: "mi", Type: "pure-token", Token: "MI"},
	}}
)

// GEOADD key [NX | XX] [CH] longitude latitude member [...] is ZADD with scores that encode coordinates.
// https://redis.io/docs/latest/commands/geoadd/
var geoAdd = commands.Parsed(Command{
	Name: "geoadd", Syntax: "GEOADD key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
	Summary: "Adds one or more members to a geospatial index. The key is created if it doesn't exist.",
	Since:   "3.2.0", Group: "geo",
	Complexity: "O(log(N)) for each item added, where N is the number of elements in the sorted set.",
	History:    [][2]string{{"6.2.0", "Added the `CH`, `NX` and `XX` options."}},
	Arguments: []Argument{
		commands.KeyArgument,
		{Name: "condition", Type: "oneof", Optional: true, Since: "6.2.0", Args: []Argument{
			{Name: "nx", Type: "pure-token", Token: "NX"},
			{Name: "xx", Type: "pure-token", Token: "XX"},
		}},
		{Name: "change", Type: "pure-token", Token: "CH", Optional: true, Since: "6.2.0"},
		{Name: "longitude_latitude_member", Type: "block", Multiple: true, Args: append(positionArguments[:2:2], memberArgument)},
	},
	Arity: -5, Flags: Write | DenyOOM, Categories: CatWrite | CatGeo | CatSlow,
	Keys:  commands.OneKey(1, "RW", "update"),
	Level: 3, Class: Log,
	Wakes: func(args [][]byte) commands.Wake {
		o, err := parseGeoAdd(args)
		if err != nil {
			return commands.Wake{} // invalid arguments, possible only in a transaction
		}
		return o.wake(args)
	},
}, parseGeoAdd, addScores, keepsScores)

func parseGeoAdd(args [][]byte) (o zaddOptions, err error) {
	i := 2
	for ; i < len(args) && (commands.EqualFold(args[i], "nx") || commands.EqualFold(args[i], "xx") || commands.EqualFold(args[i], "ch")); i++ {
		o.parseOption(args[i])
	}
	triples := args[i:]
	if len(triples)%3 != 0 || o.onlyNew && o.onlyOld {
		return o, commands.ErrSyntax
	}
	for ; len(triples) > 0; triples = triples[3:] {
		p, err := parsePosition(triples)
		if err != nil {
			return o, err
		}
		o.scores = append(o.scores, p.Score())
		o.pairs = append(o.pairs, triples[1], triples[2])
	}
	return o, nil
}

// parsePosition parses a longitude and a latitude.
func parsePosition(args [][]byte) (p geo.Point, err error) {
	if p.Longitude, err = parseScore(args[0]); err != nil {
		return p, err
	}
	p.Latitude, err = parseScore(args[1])
	if err == nil && !p.IsValid() {
		err = fmt.Errorf("ERR invalid longitude,latitude pair %f,%f", p.Longitude, p.Latitude)
	}
	return p, err
}

// parseUnit returns the length of a unit in meters.
func parseUnit(word []byte) (meters float64, err error) {
	switch {
	case commands.EqualFold(word, "m"):
		return 1, nil
	case commands.EqualFold(word, "km"):
		return 1000, nil
	case commands.EqualFold(word, "ft"):
		return 0.3048, nil
	case commands.EqualFold(word, "mi"):
		return 1609.34, nil
	}
	return 0, errUnit
}

package datatypes

import (
	"cmp"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/geo"
	"github.com/millrace-io/millrace/resp/wire"
)

// GEOSEARCH returns the members within a circle or a rectangle, and GEOSEARCHSTORE stores them.
// https://redis.io/docs/latest/commands/geosearch/
var (
	geoSearch = Command{
		Name: "geosearch", Syntax: "GEOSEARCH key " + searchSyntax + " [WITHCOORD] [WITHDIST] [WITHHASH]",
		Summary:     "Queries a geospatial index for members inside an area of a box or a circle.",
		Differences: "All geo searches also find members exactly at longitude 180 or latitude 85.05112878, which Redis can miss.",
		Since:       "6.2.0", Group: "geo", Complexity: complexityOfSearch, History: historyOfUnits,
		Arguments: slices.Concat([]Argument{commands.KeyArgument}, searchArguments, withArguments),
		Arity:     -7, Flags: ReadOnly, Categories: CatRead | CatGeo | CatSlow,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read, Run: searchRun(searchForm{from: 2}),
	}
	geoSearchStore = Command{
		Name: "geosearchstore", Syntax: "GEOSEARCHSTORE destination source " + searchSyntax + " [STOREDIST]",
		Summary: "Queries a geospatial index for members inside an area of a box or a circle, optionally stores the result.",
		Since:   "6.2.0", Group: "geo", Complexity: complexityOfSearch, History: historyOfUnits,
		Arguments: slices.Concat([]Argument{{Name: "destination", Type: "key", KeySpec: 1}, {Name: "source", Type: "key", KeySpec: 2}}, searchArguments,
			[]Argument{{Name: "storedist", Type: "pure-token", Token: "STOREDIST", Optional: true}}),
		Arity: -8, Flags: Write | DenyOOM, Categories: CatWrite | CatGeo | CatSlow,
		Keys: []KeySpec{
			{Flags: []string{"OW", "update"}, Begin: 1, Step: 1},
			{Flags: []string{"RO", "access"}, Begin: 2, Step: 1},
		},
		Forms: []commands.Form{{Name: "GEOSEARCHSTORE with a repeated FROM or BY option", Level: feature.RepeatedGeoOptions, Is: repeatsOption}},
		Level: 3, Class: Log, Quiet: commands.NoneExists, Run: searchRun(searchForm{from: 3, stores: true}),
	}
)

const (
	searchSyntax = "<FROMMEMBER member | FROMLONLAT longitude latitude> " +
		"<BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]]"
	complexityOfSearch = "O(N+log(M)) where N is the number of members in and around the area, and M the number of all members."
)

var historyOfUnits = [][2]string{{"7.0.0", "Added support for uppercase unit names."}}

// searchRun returns the Run function of a search command.
func searchRun(form searchForm) func(c *Call) error {
	return func(c *Call) error {
		name := c.Args[1]
		if form.stores {
			name = c.Args[2]
		}
		k, err := c.Reader(name)
		if err != nil {
			return err
		}
		var z *collections.SortedSet
		if k != nil {
			if z, err = k.SortedSet(); err != nil {
				return err
			}
		}
		form := form
		form.once = c.BelowLevel(feature.RepeatedGeoOptions)
		s, err := form.parse(c.Args, z)
		if err != nil {
			return err
		}
		found, err := s.find(c, z)
		if err != nil {
			return err
		}
		if s.storeAt > 0 {
			s.store(c, form, found)
			return nil
		}
		c.Out = wire.AppendArray(c.Out, len(found))
		for _, f := range found {
			c.Out = s.appendFound(c.Out, c.Proto, f)
		}
		return nil
	}
}

// foundMember is a member in the area of a search.
type foundMember struct {
	name   []byte
	score  float64
	at     geo.Point
	meters float64 // from the center
}

func compareDistances(a, b foundMember) int { return cmp.Compare(a.meters, b.meters) }

// find returns the members in the area. z is nil when the key is missing.
func (q *geoQuery) find(c *Call, z *collections.SortedSet) (found []foundMember, err error) {
	if z == nil {
		return nil, nil
	}
	ranges := q.area.Ranges()
	lookups := 0
	for _, r := range ranges {
		lookups += z.CountBelow(r.End, false) - z.CountBelow(r.First, false)
	}
	if err := c.ChargeRows(lookups); err != nil {
		return nil, err
	}
	for _, r := range ranges {
		for member, score := range z.From(z.CountBelow(r.First, false)) {
			if score >= r.End || q.any && len(found) == q.count {
				break
			}
			p := geo.At(score)
			if meters, inside := q.area.Distance(p); inside {
				found = append(found, foundMember{member, score, p, meters})
			}
		}
	}
	switch {
	case q.descending:
		slices.SortStableFunc(found, func(a, b foundMember) int { return compareDistances(b, a) })
	case q.ascending || q.count > 0 && !q.any:
		slices.SortStableFunc(found, compareDistances)
	}
	if q.count > 0 {
		found = found[:min(len(found), q.count)]
	}
	return found, nil
}

func (q *geoQuery) store(c *Call, form searchForm, found []foundMember) {
	event := "georadiusstore"
	if form.stores {
		event = "geosearchstore"
	}
	storeMembers(c, event, c.Args[q.storeAt], len(found), func(yield func([]byte, float64) bool) {
		for _, f := range found {
			score := f.score
			if q.storesDistance {
				score = f.meters / q.unit
			}
			if !yield(f.name, score) {
				return
			}
		}
	})
}

func (q *geoQuery) appendFound(out []byte, p wire.Proto, f foundMember) []byte {
	extras := 0
	for _, with := range []bool{q.withDistance, q.withHash, q.withCoord} {
		if with {
			extras++
		}
	}
	if extras > 0 {
		out = wire.AppendArray(out, 1+extras)
	}
	out = wire.AppendBulk(out, f.name)
	if q.withDistance {
		out = appendDistance(out, f.meters/q.unit)
	}
	if q.withHash {
		out = wire.AppendInt(out, int64(f.score))
	}
	if q.withCoord {
		out = appendPosition(out, p, f.at)
	}
	return out
}

// GEORADIUS and GEORADIUSBYMEMBER are the legacy forms of GEOSEARCH for circles, and optionally store the result. The _RO variants are
// read-only.
// https://redis.io/docs/latest/commands/georadius/
var (
	geoRadius = storingRadius(radiusCommand("georadius", "3.2.0", "Queries a geospatial index for members within a distance from a coordinate, optionally stores the result.",
		positionArguments), 6)
	geoRadiusRO = readingRadius(radiusCommand("georadius_ro", "3.2.10", "Returns members from a geospatial index that are within a distance from a coordinate.",
		positionArguments), 6)
	geoRadiusByMember = storingRadius(radiusCommand("georadiusbymember", "3.2.0",
		"Queries a geospatial index for members within a distance from a member, optionally stores the result.", []Argument{memberArgument}), 5)
	geoRadiusByMemberRO = readingRadius(radiusCommand("georadiusbymember_ro", "3.2.10",
		"Returns members from a geospatial index that are within a distance from a member.", []Argument{memberArgument}), 5)
)

func radiusCommand(name, since, summary string, from []Argument) Command {
	syntax := strings.ToUpper(name) + " key"
	for _, a := range from {
		syntax += " " + a.Name
	}
	return Command{
		Name: name, Syntax: syntax + " radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
		Summary: summary, Since: since, Group: "geo", Complexity: complexityOfSearch,
		DeprecatedSince: "6.2.0", ReplacedBy: "`GEOSEARCH` with the `BYRADIUS` argument",
		Arguments: slices.Concat([]Argument{commands.KeyArgument}, from, []Argument{{Name: "radius", Type: "double"}, unitArgument},
			withArguments, []Argument{countArgument, orderArgument}),
		Arity: -4 - len(from), Categories: CatGeo | CatSlow,
		Keys: commands.OneKey(1, "RO", "access"),
	}
}

func readingRadius(c Command, from int) Command {
	c.Flags, c.Class = ReadOnly, Read
	c.Categories |= CatRead
	c.Run = searchRun(searchForm{from: from, radius: true, reads: true})
	return c
}

func storingRadius(c Command, from int) Command {
	c.Syntax += " [STORE key | STOREDIST key]"
	c.Flags, c.Categories = Write|DenyOOM|MovableKeys, c.Categories|CatWrite
	for i, word := range []string{"STORE", "STOREDIST"} {
		c.Keys = append(c.Keys, KeySpec{Flags: []string{"OW", "update"}, Begin: from, Keyword: word, Step: 1, Find: destinations(from, word)})
		c.Arguments = append(c.Arguments, Argument{Name: "key", Type: "key", Token: word, KeySpec: 2 + i, Optional: true})
	}
	c.Level, c.Class = 3, Log
	c.Quiet = func(c *Call) bool {
		return commands.FindWord(c.Args, from, "store") < 0 && commands.FindWord(c.Args, from, "storedist") < 0
	}
	c.Run = searchRun(searchForm{from: from, radius: true})
	return c
}

// destinations returns a KeySpec.Find function that finds the key after each occurrence of word, which is STORE or STOREDIST. The
// first occurrence is not enough, because the option may be repeated and the last one wins.
func destinations(from int, word string) func(args [][]byte) []int {
	word = strings.ToLower(word)
	return func(args [][]byte) (found []int) {
		for i := from; i+1 < len(args); i++ {
			if commands.EqualFold(args[i], word) {
				found = append(found, i+1)
			}
			if commands.EqualFold(args[i], "store") || commands.EqualFold(args[i], "storedist") || commands.EqualFold(args[i], "count") {
				i++ // the option's value
			}
		}
		return found
	}
}

//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/geo"
)

var (
	errGeoMember      = errors.New("ERR could not decode requested zset member")
	errRadius         = errors.New("ERR need numeric radius")
	errNegativeRadius = errors.New("ERR radius cannot be negative")
	errWidth          = errors.New("ERR need numeric width")
	errHeight         = errors.New("ERR need numeric height")
	errNegativeBox    = errors.New("ERR height or width cannot be negative")
	errAnyWithout     = errors.New("ERR the ANY argument requires COUNT argument")
)

var (
	countArgument = Argument{Name: "count", Type: "block", Optional: true, Args: []Argument{
		{Name: "count", Type: "integer", Token: "COUNT"},
		{Name: "any", Type: "pure-token", Token: "ANY", Optional: true},
	}}
	orderArgument = Argument{Name: "order", Type: "oneof", Optional: true, Args: []Argument{
		{Name: "asc", Type: "pure-token", Token: "ASC"}, {Name: "desc", Type: "pure-token", Token: "DESC"},
	}}
	withArguments = []Argument{
		{Name: "withcoord", Type: "pure-token", Token: "WITHCOORD", Optional: true},
		{Name: "withdist", Type: "pure-token", Token: "WITHDIST", Optional: true},
		{Name: "withhash", Type: "pure-token", Token: "WITHHASH", Optional: true},
	}
	searchArguments = []Argument{
		{Name: "from", Type: "oneof", Args: []Argument{
			{Name: "member", Type: "string", Token: "FROMMEMBER"},
			{Name: "longitude_latitude", Type: "block", Token: "FROMLONLAT", Args: positionArguments},
		}},
		{Name: "by", Type: "oneof", Args: []Argument{
			{Name: "circle", Type: "block", Args: []Argument{{Name: "radius", Type: "double", Token: "BYRADIUS"}, unitArgument}},
			{Name: "box", Type: "block", Args: []Argument{{Name: "width", Type: "double", Token: "BYBOX"}, {Name: "height", Type: "double"}, unitArgument}},
		}},
		orderArgument, countArgument,
	}
)

// searchForm describes the argument layout of a search command.
type searchForm struct {
	from   int  // the index of the first option
	radius bool // the GEORADIUS family, where the center and the radius precede the options
	reads  bool // a read-only variant
	stores bool // GEOSEARCHSTORE
	once   bool // a repeated FROM or BY option is a syntax error, as below feature level 4
}

// geoQuery holds the parsed arguments of a search.
type geoQuery struct {
	area                              geo.Area
	unit                              float64 // length of the distance unit, in meters
	from, by                          string  // the options that set the center and the size; empty if not given
	withDistance, withHash, withCoord bool
	count                             int // 0 means no limit
	any                               bool
	ascending, descending             bool
	storeAt                           int // index of the destination key, or 0 if the result is returned
	storesDistance                    bool
}

// parse parses the arguments in order. It looks up the center member as it goes, because Redis reports the first error that it finds,
// including a missing member. z is nil if the key is missing, and the member is then not checked.
func (f searchForm) parse(args [][]byte, z *collections.SortedSet) (*geoQuery, error) {
	s := &geoQuery{unit: 1}
	if f.stores {
		s.storeAt = 1
	}
	if f.radius {
		if err := s.parseCircle(args[2:f.from], z); err != nil {
			return nil, err
		}
	}
	for rest := args[f.from:]; len(rest) > 0; {
		n, err := s.parseOption(f, rest, len(args)-len(rest), z)
		if err != nil {
			return nil, err
		}
		rest = rest[n:]
	}
	return s, s.check(f, args)
}

// parseCircle parses the GEORADIUS arguments that precede the options.
func (q *geoQuery) parseCircle(args [][]byte, z *collections.SortedSet) (err error) {
	if len(args) == 4 {
		q.area.Center, err = parsePosition(args)
	} else if z == nil {
		return nil
	} else {
		err = q.centerOn(args[0], z)
	}
	if err == nil {
		err = q.parseRadius(args[len(args)-2:])
	}
	return err
}

func (q *geoQuery) centerOn(member []byte, z *collections.SortedSet) error {
	if z == nil {
		return nil
	}
	at, found := positionOfMember(z, member)
	if !found {
		return errGeoMember
	}
	q.area.Center = at
	return nil
}

func (q *geoQuery) parseRadius(args [][]byte) (err error) {
	radius, err := parseScore(args[0])
	switch {
	case err != nil:
		return errRadius
	case radius < 0:
		return errNegativeRadius
	}
	q.unit, err = parseUnit(args[1])
	q.area.Radius = radius * q.unit
	return err
}

func (q *geoQuery) parseBox(args [][]byte) (err error) {
	q.area.Rectangle = true
	width, err := parseScore(args[0])
	if err != nil {
		return errWidth
	}
	height, err := parseScore(args[1])
	switch {
	case err != nil:
		return errHeight
	case width < 0 || height < 0:
		return errNegativeBox
	}
	q.unit, err = parseUnit(args[2])
	q.area.Width, q.area.Height = width*q.unit, height*q.unit
	return err
}

// parseOption parses the option at the start of args, and returns the number of arguments consumed. at is the index of args[0] in the
// command.
func (q *geoQuery) parseOption(f searchForm, args [][]byte, at int, z *collections.SortedSet) (n int, err error) {
	word, left := args[0], len(args)-1
	switch {
	case commands.EqualFold(word, "withdist"):
		q.withDistance = true
	case commands.EqualFold(word, "withhash"):
		q.withHash = true
	case commands.EqualFold(word, "withcoord"):
		q.withCoord = true
	case commands.EqualFold(word, "any"):
		q.any = true
	case commands.EqualFold(word, "asc"):
		q.ascending, q.descending = true, false
	case commands.EqualFold(word, "desc"):
		q.ascending, q.descending = false, true
	case commands.EqualFold(word, "storedist") && f.stores:
		q.storesDistance = true
	case commands.EqualFold(word, "count") && left >= 1:
		return 2, q.parseCount(args[1])
	case f.radius && !f.reads && left >= 1 && (commands.EqualFold(word, "store") || commands.EqualFold(word, "storedist")):
		q.storeAt, q.storesDistance = at+1, len(word) > len("store")
		return 2, nil
	case f.radius:
		return 0, commands.ErrSyntax
	case commands.EqualFold(word, "frommember") && left >= 1 && f.allows("frommember", q.from):
		q.from = "frommember"
		return 2, q.centerOn(args[1], z)
	case commands.EqualFold(word, "fromlonlat") && left >= 2 && f.allows("fromlonlat", q.from):
		q.from = "fromlonlat"
		q.area.Center, err = parsePosition(args[1:])
		return 3, err
	case commands.EqualFold(word, "byradius") && left >= 2 && f.allows("byradius", q.by):
		q.by = "byradius"
		return 3, q.parseRadius(args[1:])
	case commands.EqualFold(word, "bybox") && left >= 3 && f.allows("bybox", q.by):
		q.by = "bybox"
		return 4, q.parseBox(args[1:])
	default:
		return 0, commands.ErrSyntax
	}
	return 1, nil
}

// allows reports whether option may follow given, the earlier option of the same group. A repeated option overrides its earlier value.
func (f searchForm) allows(option, given string) bool {
	return given == "" || given == option && !f.once
}

// repeatsOption reports whether the arguments of GEOSEARCHSTORE repeat a FROM or BY option.
func repeatsOption(args [][]byte) bool {
	_, now := searchForm{from: 3, stores: true}.parse(args, nil)
	_, before := searchForm{from: 3, stores: true, once: true}.parse(args, nil)
	return now == nil && before != nil
}

func (q *geoQuery) parseCount(text []byte) error {
	n, err := commands.ParseInteger(text)
	if err == nil && n <= 0 {
		err = commands.ErrPositiveCount
	}
	q.count = int(n)
	return err
}

// check rejects invalid combinations of options.
func (q *geoQuery) check(f searchForm, args [][]byte) error {
	name := string(args[0])
	switch {
	case q.storeAt > 0 && (q.withDistance || q.withHash || q.withCoord):
		by := "STORE option in GEORADIUS"
		if f.stores {
			by = "GEOSEARCHSTORE"
		}
		return errors.New("ERR " + by + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
	case !f.radius && q.from == "":
		return errors.New("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + name)
	case !f.radius && q.by == "":
		return errors.New("ERR exactly one of BYRADIUS and BYBOX can be specified for " + name)
	case q.any && q.count == 0:
		return errAnyWithout
	}
	return nil
}

package commands

import (
	"cmp"
	"errors"
	"math"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// KEYS pattern: the names of all matching keys, in any order.
// https://redis.io/docs/latest/commands/keys/
var keys = Command{
	Name: "keys", Syntax: "KEYS pattern", Frequent: true, CoversDatabase: true,
	Summary: "Returns all key names that match a pattern.",
	Since:   "1.0.0", Group: "generic", Complexity: "O(N) with N being the number of keys in the database.",
	Arguments: []Argument{{Name: "pattern", Type: "pattern"}},
	Arity:     2, Flags: ReadOnly, Categories: CatKeyspace | CatRead | CatSlow | CatDangerous,
	Tips:  []string{"request_policy:all_shards", "nondeterministic_output_order"},
	Class: Read, Run: runKeys, Spread: spreadNames,
}

// maxKeysAtOnce limits how many keys KEYS scans while it holds the partition lock. On a larger database, KEYS runs without the lock,
// on a snapshot view.
const maxKeysAtOnce = 10_000

func runKeys(c *Call) error {
	if !c.Applying && !c.unbounded && c.DB.Len() > maxKeysAtOnce {
		return ErrLong
	}
	c.Cost = StepsPerRow * c.DB.Len()
	n := 0
	var names []byte
	var before [][]byte // filled buffers; growing a single buffer would copy it repeatedly
	pattern := c.Args[1]
	c.DB.Each(func(k *keyspace.Key) bool {
		if !k.Expired(c.Now) && !k.IsShard() && glob.Match(pattern, k.Name()) {
			if len(names) >= minPartBytes && c.unbounded {
				before = append(before, names)
				names = make([]byte, 0, minPartBytes+minPartBytes/8)
			}
			n++
			names = wire.AppendBulkString(names, k.Name())
		}
		return !c.TooLongFor(len(names))
	})
	if c.TooLongFor(len(names)) {
		return ErrLong
	}
	c.Out = wire.AppendArray(c.Out, n)
	for _, b := range before {
		c.Out = append(c.Out, b...)
		if !c.SendPart() {
			return nil
		}
	}
	c.Out = append(c.Out, names...)
	return nil
}

// SCAN cursor [MATCH pattern] [COUNT n] [TYPE kind]: a page of keys and the next cursor. A cursor is a position in the key order, so
// the node keeps no state between calls, and a cursor never becomes invalid.
// https://redis.io/docs/latest/commands/scan/
var scan = Parsed(Command{
	Name: "scan", Syntax: "SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]", CoversDatabase: true,
	Summary: "Iterates over the key names in the database.",
	Since:   "2.8.0", Group: "generic",
	Complexity: "O(log K + COUNT) for every call, with K being the number of keys.",
	History:    [][2]string{{"6.0.0", "Added the `TYPE` subcommand."}},
	// The key order is stable, so no key is returned twice. One call scans at most 10000 keys, regardless of COUNT.
	Arguments: []Argument{
		{Name: "cursor", Type: "integer"},
		{Name: "pattern", Type: "pattern", Token: "MATCH", Optional: true},
		CountArgument,
		{Name: "type", Type: "string", Token: "TYPE", Optional: true, Since: "6.0.0"},
	},
	Arity: -2, Flags: ReadOnly, Categories: CatKeyspace | CatRead | CatSlow,
	Tips:  []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
	Class: Read,
	FormerCheck: func(c *Call, args [][]byte) (err error) {
		if c.BelowLevel(feature.ScanAnyType) {
			_, err = parseScanWith(args, knownKind)
		}
		return err
	},
}, parseScan, runScan, nil)

// maxScanned is the maximum number of keys that one call scans, regardless of COUNT.
const maxScanned = 10_000

type scanOptions struct {
	cursor   uint64
	pattern  []byte // nil matches all names
	count    int
	kind     string // empty matches all types
	noValues bool
}

// matches reports whether name matches the pattern.
func (o *scanOptions) matches(name []byte) bool {
	return o.pattern == nil || glob.Match(o.pattern, name)
}

var (
	errCursor       = errors.New("ERR invalid cursor")
	errScanNoValues = errors.New("ERR NOVALUES option can only be used in HSCAN")
)

func parseScan(args [][]byte) (scanOptions, error) { return parseScanWith(args, anyKind) }

// kindParser parses the value of TYPE.
type kindParser func(name []byte) (string, error)

func parseScanWith(args [][]byte, kind kindParser) (scanOptions, error) {
	cursor, err := parseCursor(args[1])
	if err != nil {
		return scanOptions{}, err
	}
	o, err := parseScanOptions(args[2:], keyspace.None, kind)
	o.cursor = cursor
	return o, err
}

func parseCursor(text []byte) (uint64, error) {
	cursor, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		return 0, errCursor
	}
	return cursor, nil
}

// parseScanOptions parses the arguments after the cursor. of is the type of the scanned collection, or keyspace.None for a scan over
// keys. Only a key scan accepts TYPE, and needs the kind parser.
func parseScanOptions(args [][]byte, of keyspace.Kind, kind kindParser) (o scanOptions, err error) {
	o.count = 10
	for i := 0; i < len(args); i += 2 {
		if EqualFold(args[i], "novalues") {
			if of != keyspace.HashKind {
				return o, errScanNoValues
			}
			o.noValues = true
			i-- // NOVALUES has no value
			continue
		}
		if i+1 == len(args) {
			return o, ErrSyntax
		}
		value := args[i+1]
		switch {
		case EqualFold(args[i], "match"):
			o.pattern = value
		case EqualFold(args[i], "count"):
			n, err := ParseInteger(value)
			if err != nil {
				return o, err
			}
			if n < 1 {
				return o, ErrSyntax
			}
			o.count = int(min(n, maxScanned))
		case EqualFold(args[i], "type") && of == keyspace.None:
			if o.kind, err = kind(value); err != nil {
				return o, err
			}
		default:
			return o, ErrSyntax
		}
	}
	return o, nil
}

// anyKind accepts every name. An unknown type matches no key.
func anyKind(name []byte) (string, error) { return cmp.Or(strings.ToLower(string(name)), "none"), nil }

// knownKind parses the TYPE option and rejects unknown types. Replicated scripts need this old behavior below feature level 4.
func knownKind(name []byte) (string, error) {
	switch kind := strings.ToLower(string(name)); kind {
	case "string", "stream", "list", "set", "zset", "hash":
		return kind, nil
	}
	return "", errors.New("ERR unknown type name '" + Quoted(name) + "'")
}

func runScan(c *Call, o scanOptions) error {
	c.Cost = StepsPerRow * o.count
	n := 0
	var names []byte
	next := c.DB.Scan(o.cursor, o.count, CursorsAt(c.Level, c.standalone && !c.Applying), func(k *keyspace.Key) bool {
		if !k.Expired(c.Now) && !k.IsShard() && (o.kind == "" || o.kind == k.Kind().String()) &&
			o.matches([]byte(k.Name())) {
			n++
			names = wire.AppendBulkString(names, k.Name())
		}
		return !c.TooLongFor(len(names))
	})
	if c.TooLongFor(len(names)) {
		return ErrLong
	}
	c.Out = appendScanPage(c.Out, next, n, names)
	return nil
}

// CursorsAt returns the SCAN cursor format for a feature level. Below level 3 it returns the long format, because older nodes may have
// to parse the cursors, and a replicated script must get the same cursors on all replicas. If free is true, neither reason applies,
// and the short format is used at any level.
func CursorsAt(level uint32, free bool) keyspace.Cursors {
	if level >= feature.ShortCursors || free {
		return keyspace.ShortCursors
	}
	return keyspace.LongCursors
}

// DBSIZE: the number of keys in the selected database.
// https://redis.io/docs/latest/commands/dbsize/
var dbSize = Command{
	Name: "dbsize", Syntax: "DBSIZE", CoversDatabase: true,
	Summary: "Returns the number of keys in the database.",
	Since:   "1.0.0", Group: "server", Complexity: "O(1)",
	Arity: 1, Flags: ReadOnly | Fast, Categories: CatKeyspace | CatRead | CatFast,
	Tips:  []string{"request_policy:all_shards", "response_policy:agg_sum"},
	Class: Read, Spread: spreadCount,
	Run: func(c *Call) error {
		c.Out = wire.AppendInt(c.Out, int64(c.DB.Visible()))
		return nil
	},
}

// RANDOMKEY: the name of a random key, or null when the database is empty.
// https://redis.io/docs/latest/commands/randomkey/
var randomKey = Command{
	Name: "randomkey", Syntax: "RANDOMKEY", CoversDatabase: true,
	Summary: "Returns a random key name from the database.",
	Since:   "1.0.0", Group: "generic", Complexity: "O(log K) with K being the number of keys.",
	Arity: 1, Flags: ReadOnly, Categories: CatKeyspace | CatRead | CatSlow,
	Tips:  []string{"request_policy:all_shards", "nondeterministic_output"},
	Class: Read, Run: runRandomKey, Spread: spreadAny,
}

// maxRandomKeyTries limits how many expired keys one call skips.
const maxRandomKeyTries = 1000

// runRandomKey returns the first key after a random position in the key order. Keys are ordered by hash, so the choice is roughly
// uniform.
func runRandomKey(c *Call) error {
	var found *keyspace.Key
	tries := 0
	visit := func(k *keyspace.Key) bool {
		if k.IsShard() {
			return found == nil
		}
		tries++
		if found == nil && !k.Expired(c.Now) {
			found = k
		}
		return found == nil && tries < maxRandomKeyTries
	}
	c.DB.Scan(c.Draw()>>1, math.MaxInt, keyspace.LongCursors, visit)
	if found == nil && tries < maxRandomKeyTries {
		c.DB.Scan(0, math.MaxInt, keyspace.LongCursors, visit)
	}
	switch {
	case found != nil:
		c.Out = wire.AppendBulkString(c.Out, found.Name())
	case tries > 0 && !c.Applying && !c.skipsExpired:
		return ErrExpired // all keys may have expired, and must be deleted first
	default:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	return nil
}

// ScanCommand completes s as HSCAN, SSCAN or ZSCAN. The parameter of is the collection type. s needs only the syntax and the arguments
// that are specific to the command.
func ScanCommand(s Command, of keyspace.Kind) Command {
	s.Syntax = strings.ToUpper(s.Name) + " key cursor [MATCH pattern] [COUNT count]" + s.Syntax
	s.Since = "2.8.0"
	// The cursor is a position in a stable order, so an element that exists throughout a scan is returned exactly once.
	s.Arguments = append([]Argument{
		KeyArgument, {Name: "cursor", Type: "integer"},
		{Name: "pattern", Type: "pattern", Token: "MATCH", Optional: true},
		CountArgument,
	}, s.Arguments...)
	s.Arity, s.Flags, s.Categories = -3, ReadOnly, s.Categories|CatRead|CatSlow
	s.Tips = []string{"nondeterministic_output"}
	s.Keys, s.Class = OneKey(1, "RO", "access"), Read
	parse := func(args [][]byte) (uint64, error) { return parseCursor(args[2]) }
	run := func(c *Call, cursor uint64) error { return scanCollection(c, of, cursor) }
	return Parsed(s, parse, run, nil)
}

func scanCollection(c *Call, of keyspace.Kind, cursor uint64) error {
	k, err := c.Reader(c.Args[1])
	switch {
	case err != nil:
		return err
	case k == nil: // Redis ignores the options if the key is missing
		c.Out = appendScanPage(c.Out, 0, 0, nil)
		return nil
	case k.Kind() != of:
		return keyspace.ErrWrongType
	}
	o, err := parseScanOptions(c.Args[3:], of, nil)
	if err != nil {
		return err
	}
	o.cursor = cursor
	c.Cost += StepsPerRow * o.count
	n := 0
	var page []byte
	next := scanRows(c, k, o, func(name, value []byte) {
		if !o.matches(name) {
			return
		}
		n++
		page = wire.AppendBulk(page, name)
		if of != keyspace.SetKind && !o.noValues {
			n++
			page = wire.AppendBulk(page, value)
		}
	})
	if c.TooLongFor(len(page)) {
		return ErrLong
	}
	c.Out = appendScanPage(c.Out, next, n, page)
	return nil
}

// scanRows calls add for one page of fields and values, or members and scores, starting at the cursor. It returns the next cursor.
func scanRows(c *Call, k *keyspace.Key, o scanOptions, add func(name, value []byte)) (next uint64) {
	var text [32]byte
	scored := func(member []byte, score float64) { add(member, wire.AppendFloat(text[:0], score)) }
	switch k.Kind() {
	case keyspace.HashKind:
		h, _ := k.Hash()
		if !scansInOneCall(c, k, o.cursor, h.Large == nil) {
			return h.Scan(o.cursor, o.count, c.Now, add)
		}
		for name, value := range h.All(c.Now) {
			add(name, value)
		}
	case keyspace.SetKind:
		s, _ := k.Set()
		if !scansInOneCall(c, k, o.cursor, s.Large == nil) {
			return s.Scan(o.cursor, o.count, func(member []byte) { add(member, nil) })
		}
		for member := range s.All() {
			add(member, nil)
		}
	default:
		z, _ := k.SortedSet()
		if !scansInOneCall(c, k, o.cursor, z.Large == nil) {
			return z.Scan(o.cursor, o.count, scored)
		}
		for member, score := range z.From(0) {
			scored(member, score)
		}
	}
	return 0
}

// scansInOneCall reports whether a scan returns the whole collection in one call, regardless of COUNT. Redis does so for compact
// encodings, and some programs rely on it. Below feature level 3, the rule instead applies if small is set, meaning that Millrace
// stores the collection in its own compact form.
func scansInOneCall(c *Call, k *keyspace.Key, cursor uint64, small bool) bool {
	if c.BelowLevel(feature.CompactScans) {
		return small
	}
	return cursor == 0 && isCompact(k)
}

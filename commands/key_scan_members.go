package commands

import (
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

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
	if c.BelowLevel(3) {
		return small
	}
	return cursor == 0 && isCompact(k)
}

package commands

import (
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// scanCommand completes HSCAN, SSCAN or ZSCAN, which scans collections of that kind. s has only the syntax and the arguments that
// the other two lack.
func scanCommand(s Command, of keyspace.Kind) Command {
	s.Syntax = strings.ToUpper(s.Name) + " key cursor [MATCH pattern] [COUNT count]" + s.Syntax
	s.Since = "2.8.0"
	// The cursor is a position in an order that does not change: what stays there during a scan is returned once.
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
	return parsed(s, parse, run, nil)
}

func scanCollection(c *Call, of keyspace.Kind, cursor uint64) error {
	k, err := c.Reader(c.Args[1])
	switch {
	case err != nil:
		return err
	case k == nil: // Redis does not look at the options then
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
	c.effort += stepsOfRow * o.count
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
	if c.tooLong(len(page)) {
		return ErrLong
	}
	c.Out = appendScanPage(c.Out, next, n, page)
	return nil
}

// scanRows calls add with some fields and their values, or members and their scores, from the cursor on. It returns the next cursor.
func scanRows(c *Call, k *keyspace.Key, o scanOptions, add func(name, value []byte)) (next uint64) {
	var text [32]byte
	scored := func(member []byte, score float64) { add(member, wire.AppendFloat(text[:0], score)) }
	switch k.Kind() {
	case keyspace.HashKind:
		h, _ := k.Hash()
		if !comesWhole(c, k, o.cursor, h.Large == nil) {
			return h.Scan(o.cursor, o.count, c.Now, add)
		}
		for name, value := range h.All(c.Now) {
			add(name, value)
		}
	case keyspace.SetKind:
		s, _ := k.Set()
		if !comesWhole(c, k, o.cursor, s.Large == nil) {
			return s.Scan(o.cursor, o.count, func(member []byte) { add(member, nil) })
		}
		for member := range s.All() {
			add(member, nil)
		}
	default:
		z, _ := k.SortedSet()
		if !comesWhole(c, k, o.cursor, z.Large == nil) {
			return z.Scan(o.cursor, o.count, scored)
		}
		for member, score := range z.From(0) {
			scored(member, score)
		}
	}
	return 0
}

// comesWhole reports whether a scan returns a collection in one call, whatever COUNT says. Redis does that for compact encodings,
// and some programs rely on it. Up to level 2 it was so for all collections that Millrace keeps in its own small form.
func comesWhole(c *Call, k *keyspace.Key, cursor uint64, small bool) bool {
	if c.before(3) {
		return small
	}
	return cursor == 0 && isCompact(k)
}

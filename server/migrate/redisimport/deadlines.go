package redisimport

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/rdb"
)

// While Redis commands are replayed, nothing may expire on the node: a command that extends a TTL may still be in flight, and Redis
// propagates each expiry as a deletion. Expiry times (deadlines) are therefore postponed far into the future, and restored at the end
// (restore_deadlines.go).
//
// A window is the offset by which deadlines are postponed. A deadline before the constant horizon (the year 2096) moves into [window,
// window+horizon), so the original can be recomputed. A later deadline can't expire during an import, and is left unchanged.
type window int64

const (
	horizon            = 4_000_000_000_000 // Unix ms, in 2096
	keyWindow   window = 3_141_592_653_589_793_238
	fieldWindow window = 50_000_000_000_000
	// maxFieldDeadline is the latest expiry time of a hash field in Redis and Millrace, in the year 4199. Later times, which Valkey
	// allows, are clamped to it.
	maxFieldDeadline = 1<<46 - 1
)

func (w window) contains(deadline int64) bool {
	return deadline >= int64(w) && deadline < int64(w)+horizon
}

// postpone returns the expiry time to store on the node during the import, shifted so far into the future that nothing expires.
func (w window) postpone(deadline int64) (int64, error) {
	switch {
	case w.contains(deadline):
		year := time.UnixMilli(deadline).Year()
		return 0, fmt.Errorf("its expiration time in the year %d is in a range reserved by the import: change the expiration time, or import a dump.rdb", year)
	case deadline < horizon:
		return max(deadline, 1) + int64(w), nil
	case w == fieldWindow:
		return min(deadline, maxFieldDeadline), nil
	}
	return deadline, nil
}

// original returns the real expiry time for one that postpone has shifted. Times that postpone maps to the same value have the same
// original.
func (w window) original(deadline int64) int64 {
	switch {
	case w.contains(deadline):
		return deadline - int64(w)
	case w == fieldWindow:
		return min(deadline, maxFieldDeadline)
	}
	return deadline
}

// absolute converts the argument of EX, PX, EXAT or PXAT to Unix ms. It saturates instead of overflowing.
func absolute(unit string, n int64) int64 {
	n = max(n, 0)
	if unit == "EX" || unit == "EXAT" {
		n = min(n, math.MaxInt64/1000) * 1000
	}
	if unit == "EX" || unit == "PX" {
		now := time.Now().UnixMilli()
		n = min(n, math.MaxInt64-now) + now
	}
	return n
}

// expiryUnit returns the unit of a command whose third argument is a deadline, or "".
func expiryUnit(name string) string {
	switch name {
	case "EXPIRE", "HEXPIRE", "SETEX":
		return "EX"
	case "PEXPIRE", "HPEXPIRE", "PSETEX":
		return "PX"
	case "EXPIREAT", "HEXPIREAT":
		return "EXAT"
	case "PEXPIREAT", "HPEXPIREAT":
		return "PXAT"
	}
	return ""
}

// postponeIn rewrites a command so that its expiry time is absolute and shifted into the far future. It also returns the shifted time,
// or 0 if the command has none. An invalid command is left for the node to reject.
//
// Conditions such as GT on a key are dropped: the source has already evaluated them, and postponing does not preserve order.
// Conditions on fields are kept, because Valkey also propagates the fields for which the condition was false.
func postponeIn(c command) (command, int64, error) {
	switch c.name {
	case "SET":
		return postponeOption(c, 3, keyWindow)
	case "GETEX", "INCREX":
		return postponeOption(c, 2, keyWindow)
	case "HSETEX", "HGETEX":
		return postponeOption(c, 2, fieldWindow)
	case "MSETEX":
		if keys, is := c.number(1); is && keys > 0 && keys < int64(len(c.args)) {
			return postponeOption(c, 2+2*int(keys), keyWindow)
		}
	}
	unit := expiryUnit(c.name)
	if unit == "" {
		return c, 0, nil
	}
	n, is := c.number(2)
	if !is {
		return c, 0, nil
	}
	w := keyWindow
	if c.isOnFields() {
		w = fieldWindow
	}
	deadline, err := w.postpone(absolute(unit, n))
	at := strconv.AppendInt(nil, deadline, 10)
	switch {
	case w == fieldWindow:
		return c.as("HPEXPIREAT", slices.Concat([][]byte{c.args[1], at}, c.args[3:])...), deadline, err
	case (c.name == "SETEX" || c.name == "PSETEX") && len(c.args) == 4:
		return c.as("SET", c.args[1], c.args[3], []byte("PXAT"), at), deadline, err
	}
	return c.as("PEXPIREAT", c.args[1], at), deadline, err
}

// isOnFields reports whether the command's deadline applies to hash fields.
func (c command) isOnFields() bool { return c.name[0] == 'H' }

// postponeOption shifts the expiry time of an EX, PX, EXAT or PXAT option into the far future. The options start at argument index
// first.
func postponeOption(c command, first int, w window) (command, int64, error) {
	for i := first; i < len(c.args)-1; i++ {
		switch unit := c.word(i); unit {
		case "IFEQ", "IFNE", "IFDEQ", "IFDNE":
			i++
		case "FIELDS":
			i += fieldsLength(c, i) - 1
		case "EX", "PX", "EXAT", "PXAT":
			n, is := c.number(i + 1)
			if !is {
				return c, 0, nil
			}
			deadline, err := w.postpone(absolute(unit, n))
			c.args = slices.Clone(c.args)
			c.args[i], c.args[i+1] = []byte("PXAT"), strconv.AppendInt(nil, deadline, 10)
			return c, deadline, err
		}
	}
	return c, 0, nil
}

// fieldsOf returns the FIELDS block of a command on hash fields, with the keyword and the count.
func fieldsOf(c command) [][]byte {
	for i := 2; i < len(c.args); i++ {
		if c.word(i) == "FIELDS" {
			return c.args[i : i+fieldsLength(c, i)]
		}
	}
	return nil
}

// fieldsLength returns the number of arguments in the FIELDS block at index i.
func fieldsLength(c command, i int) int {
	n, _ := c.number(i + 1)
	length := int(min(max(n, 0), int64(len(c.args))))
	if c.name == "HSETEX" {
		length *= 2
	}
	return min(2+length, len(c.args)-i)
}

// checkDeadlines returns an error if an expiry time of the key or of its fields lies in the far-future range to which the import
// temporarily shifts expiry times.
func checkDeadlines(k *rdb.FileKey) error {
	_, err := keyWindow.postpone(k.Deadline)
	if err == nil && k.FieldsExpire() {
		err = k.EachElement(func(e rdb.Element) error {
			_, err := fieldWindow.postpone(e.Deadline)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("key %.200q: %w", k.Name, err)
	}
	return nil
}

// appendHash appends the RESTORE payload of a hash, mapping each field deadline through convert.
func appendHash(b []byte, k *rdb.FileKey, fields int64, convert func(int64) int64) ([]byte, error) {
	const earliest = 1 // any lower bound works: the format stores deadlines relative to it
	b = rdb.AppendExpiryHead(b, earliest, int(fields))
	err := k.EachElement(func(e rdb.Element) error {
		if e.Deadline != 0 {
			e.Deadline = convert(e.Deadline)
		}
		b = rdb.AppendText(rdb.AppendText(rdb.AppendExpiry(b, earliest, e.Deadline), e.Name), e.Value)
		return nil
	})
	return rdb.Seal(b), err
}

package api

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// appendFields appends the names and values of fields to a command's arguments.
func appendFields(args []any, fields []*millracev1.Field) []any {
	for _, f := range fields {
		if len(f.RawName) > 0 {
			args = append(args, f.RawName, f.Value)
		} else {
			args = append(args, f.Name, f.Value)
		}
	}
	return args
}

var errMalformedEntry = errors.New("the node's reply contains a malformed entry")

// fieldsOf converts alternating names and values.
func fieldsOf(texts []any) []*millracev1.Field {
	fields := make([]*millracev1.Field, len(texts)/2)
	stored := make([]millracev1.Field, len(fields))
	for i := range fields {
		f := &stored[i]
		name, _ := texts[2*i].(string)
		value, _ := texts[2*i+1].(string)
		if utf8.ValidString(name) {
			f.Name = name
		} else {
			f.RawName = []byte(name)
		}
		f.Value = bytesOf(value)
		fields[i] = f
	}
	return fields
}

// bytesOf converts a value for a response without copying it. The result must not be modified.
func bytesOf(value string) []byte { return unsafe.Slice(unsafe.StringData(value), len(value)) }

// entriesOf converts a list of entries, such as an XRANGE reply. It passes err through.
func entriesOf(list []any, err error) ([]*millracev1.Entry, error) {
	if err != nil {
		return nil, err
	}
	entries := make([]*millracev1.Entry, len(list))
	for i, one := range list {
		id, texts := redisconn.Entry(one)
		if id == "" {
			return nil, errMalformedEntry
		}
		entries[i] = &millracev1.Entry{Id: id, Fields: fieldsOf(texts)}
	}
	return entries, nil
}

// sizeOf returns the approximate size of the fields in bytes.
func sizeOf(fields []*millracev1.Field) (n int) {
	for _, f := range fields {
		n += len(f.Name) + len(f.RawName) + len(f.Value) + 8
	}
	return n
}

// timestamp matches RFC 3339 and the variants that databases and programming languages print. It captures the date,
// the hour and minute, the seconds, and the offset's sign, hours and minutes. A + in a URL arrives as a space.
var timestamp = regexp.MustCompile(`(?i)^(\d{4}-\d\d-\d\d)[T ](\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?` +
	`(?:Z|UTC|GMT|(?:(-)|[+ ])(\d\d):?(\d\d)?(?: [A-Z]{3,5})?)$`)

// timeOf parses a position as a time and returns it in Unix milliseconds. It returns an error for a text that
// resembles a date but does not denote one instant.
func timeOf(position string) (ms uint64, ok bool, err error) {
	if !strings.ContainsAny(position, ":/.") && strings.Count(position, "-") < 2 {
		ms, err := strconv.ParseUint(position, 10, 64)
		return ms, err == nil, nil
	}
	if m := timestamp.FindStringSubmatch(position); m != nil {
		offset := cmp.Or(m[4], "+") + cmp.Or(m[5], "00") + ":" + cmp.Or(m[6], "00")
		t, err := time.Parse(time.RFC3339, m[1]+"T"+m[2]+cmp.Or(m[3], ":00")+offset)
		if err == nil && t.UnixMilli() >= 0 {
			return uint64(t.UnixMilli()), true, nil
		}
	}
	return 0, false, invalid(strconv.Quote(position) + " is not a valid time: specify a date, a time and a time zone, such as 2026-12-24 18:00:00Z")
}

// rangeEnd converts a position to an XRANGE bound.
func rangeEnd(text string) (string, error) {
	ms, isTime, err := timeOf(text)
	if isTime {
		return strconv.FormatUint(ms, 10), nil // without a sequence number, XRANGE uses the first or last ID of that millisecond
	}
	return text, err
}

// ranged is a request with a range of positions.
type ranged interface {
	GetFrom() string
	GetTo() string
}

// rangeOf returns the XRANGE bounds of a request.
func rangeOf(r ranged) (from, to string, err error) {
	from, badFrom := rangeEnd(cmp.Or(r.GetFrom(), "-"))
	to, badTo := rangeEnd(cmp.Or(r.GetTo(), "+"))
	return from, to, cmp.Or(badFrom, badTo)
}

// readAfter converts a position to the ID after which reading starts. A time denotes the position just before its millisecond.
func readAfter(text string) (string, error) {
	switch ms, isTime, err := timeOf(text); {
	case err != nil:
		return "", err
	case text == "" || isTime && ms == 0:
		return beginning, nil
	case isTime:
		return strconv.FormatUint(ms-1, 10) + "-18446744073709551615", nil
	case text != "$" && !strings.Contains(text, "-"):
		return "", invalid(strconv.Quote(text) + " is not a valid stream position: use an ID, a time such as 2026-12-24T18:00:00Z, or $")
	}
	return text, nil
}

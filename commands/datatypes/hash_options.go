//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"math"

	"github.com/millrace-io/millrace/commands"
)

// fieldOptions are the options of HSETEX and HGETEX, and their fields.
type fieldOptions struct {
	expires  bool  // EX, PX, EXAT or PXAT is given
	deadline int64 // the expiration time that the option sets, in Unix ms
	keepTTL  bool  // KEEPTTL, only for HSETEX
	persist  bool  // PERSIST, only for HGETEX
	fnx, fxx bool  // HSETEX: only if none, or all, of the fields exist
	fields   [][]byte
}

var (
	errFieldsTwice    = errors.New("ERR FIELDS keyword specified multiple times")
	errFieldsNumber   = errors.New("ERR invalid number of fields")
	errFewFields      = errors.New("ERR wrong number of arguments")
	errFieldsMissing  = errors.New("ERR missing FIELDS argument")
	errExpiryMissing  = errors.New("ERR missing expire time")
	errTwoConditions  = errors.New("ERR Only one of FXX or FNX arguments can be specified")
	errTwoExpiriesSet = errors.New("ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified")
	errTwoExpiriesGet = errors.New("ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified")
)

// parseFieldOptions parses the arguments after the key, in any order. If sets is true, as for HSETEX, each field is followed by a
// value.
func parseFieldOptions(args [][]byte, now int64, sets bool) (o fieldOptions, err error) {
	for i := 0; i < len(args); {
		used := 1
		switch word := args[i]; {
		case commands.EqualFold(word, "fields"):
			used, err = o.parseFieldList(args[i:], sets)
		case sets && (commands.EqualFold(word, "fnx") || commands.EqualFold(word, "fxx")):
			if o.fnx || o.fxx {
				err = errTwoConditions
			}
			o.fnx = commands.EqualFold(word, "fnx")
			o.fxx = !o.fnx
		default:
			used, err = o.parseExpiry(args[i:], now, sets)
		}
		if err != nil {
			return o, err
		}
		i += used
	}
	if o.fields == nil {
		return o, errFieldsMissing
	}
	return o, nil
}

// parseFieldList parses FIELDS numfields and the fields. It returns the number of arguments consumed.
func (o *fieldOptions) parseFieldList(args [][]byte, sets bool) (used int, err error) {
	width, command := 1, "hgetex"
	if sets {
		width, command = 2, "hsetex"
	}
	switch {
	case o.fields != nil:
		return 0, errFieldsTwice
	case len(args) == 1:
		return 0, commands.WrongArity(&Command{Name: command})
	}
	n, ok := commands.ParseInt(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return 0, errFieldsNumber
	case int(n)*width > len(args)-2:
		return 0, errFewFields
	}
	used = 2 + int(n)*width
	o.fields = args[2:used]
	return used, nil
}

// parseExpiry parses an option that sets, keeps or removes the TTLs. It returns the number of arguments consumed.
func (o *fieldOptions) parseExpiry(args [][]byte, now int64, sets bool) (used int, err error) {
	command, errTwo := "hgetex", errTwoExpiriesGet
	if sets {
		command, errTwo = "hsetex", errTwoExpiriesSet
	}
	word, unit, since := args[0], int64(1), int64(0)
	switch {
	case commands.EqualFold(word, "ex"):
		unit, since = 1000, now
	case commands.EqualFold(word, "px"):
		since = now
	case commands.EqualFold(word, "exat"):
		unit = 1000
	case commands.EqualFold(word, "pxat"):
	case sets && commands.EqualFold(word, "keepttl"), !sets && commands.EqualFold(word, "persist"):
		unit = 0
	default:
		return 0, errors.New("ERR unknown argument: " + commands.Quoted(word))
	}
	switch {
	case o.expires || o.keepTTL || o.persist:
		return 0, errTwo
	case unit == 0:
		o.keepTTL, o.persist = sets, !sets
		return 1, nil
	case len(args) == 1:
		return 0, errExpiryMissing
	}
	o.expires = true
	o.deadline, err = fieldDeadline(args[1], unit, since, command)
	return 2, err
}

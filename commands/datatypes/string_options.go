package datatypes

import (
	"math"

	"github.com/millrace-io/millrace/commands"
)

// stringOptions are the options of SET, GETEX and MSETEX.
type stringOptions struct {
	nx, xx, get, keepTTL, persist bool
	only                          comparison
	expiry                        expiry
}

// expiry is an option EX, PX, EXAT or PXAT with its number.
type expiry struct {
	number []byte // nil if not given
	unit   int64  // the unit in milliseconds
	at     bool   // the time is absolute, not relative
}

// optionsOf identifies the command whose options are parsed.
type optionsOf uint8

const (
	optionsOfSet optionsOf = iota
	optionsOfGetEx
	optionsOfMSetEx
)

// parse parses the options of a command, in any order. If an option is repeated, its last value wins. Like readOptions.parse, it fills
// in o to avoid copies.
func (o *stringOptions) parse(args [][]byte, of optionsOf) error {
	for i := 0; i < len(args); i++ {
		var next []byte
		if i+1 < len(args) {
			next = args[i+1]
		}
		used, err := o.option(args[i], next, i+1 < len(args), of)
		if err != nil {
			return err
		}
		i += used - 1
	}
	return nil
}

// option parses one option. next is the argument after it, which may be its value. It
// returns the number of arguments that it has used.
func (o *stringOptions) option(word, next []byte, hasNext bool, of optionsOf) (used int, err error) {
	sets := of != optionsOfGetEx
	switch {
	case sets && commands.EqualFold(word, "nx") && !o.xx && o.only.kind == noComparison:
		o.nx = true
	case sets && commands.EqualFold(word, "xx") && !o.nx && o.only.kind == noComparison:
		o.xx = true
	case of == optionsOfSet && commands.EqualFold(word, "get"):
		o.get = true
	case sets && commands.EqualFold(word, "keepttl") && o.expiry.number == nil:
		o.keepTTL = true
	case !sets && commands.EqualFold(word, "persist") && o.expiry.number == nil:
		o.persist = true
	case hasNext && o.expires(word, next):
		return 2, nil
	case hasNext && of == optionsOfSet && !o.nx && !o.xx && o.only.kind == noComparison:
		o.only.kind = comparisonOf(word)
		if o.only.kind == noComparison {
			return 0, commands.ErrSyntax
		}
		o.only.value = next
		return 2, nil
	default:
		return 0, commands.ErrSyntax
	}
	return 1, nil
}

// expires parses an option that sets an expiry. It returns false for any other option, and
// for one that contradicts an earlier option.
func (o *stringOptions) expires(word, number []byte) bool {
	e := expiry{number: number}
	switch {
	case commands.EqualFold(word, "ex"):
		e.unit = 1000
	case commands.EqualFold(word, "px"):
		e.unit = 1
	case commands.EqualFold(word, "exat"):
		e.unit, e.at = 1000, true
	case commands.EqualFold(word, "pxat"):
		e.unit, e.at = 1, true
	default:
		return false
	}
	if before := o.expiry; o.keepTTL || o.persist || before.number != nil && (before.unit != e.unit || before.at != e.at) {
		return false
	}
	o.expiry = e
	return true
}

// deadline returns the expiration time in Unix ms, which may be in the past, or 0 if no expiry was given. command is used in errors.
func (e expiry) deadline(now int64, command string) (int64, error) {
	if e.number == nil {
		return 0, nil
	}
	n, err := commands.ParseInteger(e.number)
	if err != nil {
		return 0, err
	}
	if n <= 0 || n > math.MaxInt64/e.unit {
		return 0, commands.InvalidExpire(command)
	}
	n *= e.unit
	if e.at {
		return n, nil
	}
	if n > math.MaxInt64-now {
		return 0, commands.InvalidExpire(command)
	}
	return n + now, nil
}

// Options for COMMAND DOCS.
var (
	existsConditionArgument = Argument{Name: "condition", Type: "oneof", Optional: true, Since: "2.6.12", Args: []Argument{
		{Name: "nx", Type: "pure-token", Token: "NX"},
		{Name: "xx", Type: "pure-token", Token: "XX"},
	}}
	keepTTLArgument = Argument{Name: "keepttl", Type: "pure-token", Token: "KEEPTTL", Since: "6.0.0"}
)

// expirationArgument documents the choice between the expiries and one more option.
func expirationArgument(last Argument) Argument {
	return Argument{Name: "expiration", Type: "oneof", Optional: true, Args: []Argument{
		{Name: "seconds", Type: "integer", Token: "EX"},
		{Name: "milliseconds", Type: "integer", Token: "PX"},
		{Name: "unix-time-seconds", Type: "unix-time", Token: "EXAT"},
		{Name: "unix-time-milliseconds", Type: "unix-time", Token: "PXAT"},
		last,
	}}
}

//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
)

// maxFieldDeadline is the latest allowed expiration time of a field, in Unix ms.
const maxFieldDeadline = 1<<46 - 1

var (
	errNoFields       = errors.New("ERR Mandatory argument FIELDS is missing or not at the right position")
	errFieldCount     = errors.New("ERR Number of fields must be a positive integer")
	errFieldsMismatch = errors.New("ERR The `numfields` parameter must match the number of arguments")
	errNegativeExpiry = errors.New("ERR invalid expire time, must be >= 0")
)

// parseFields parses FIELDS numfields field [field ...], which must end the command. It returns errCount if numfields is not a
// positive integer.
func parseFields(args [][]byte, errCount error) ([][]byte, error) {
	if !commands.EqualFold(args[0], "fields") {
		return nil, errNoFields
	}
	n, err := commands.ParseIntOr(args[1], errCount)
	switch {
	case err != nil:
		return nil, err
	case n < 1:
		return nil, errCount
	case n != int64(len(args)-2):
		return nil, errFieldsMismatch
	}
	return args[2:], nil
}

// fieldDeadline returns the expiration time since + number*unit. The result, since and unit are in ms.
func fieldDeadline(number []byte, unit, since int64, command string) (int64, error) {
	n, err := commands.ParseInteger(number)
	switch {
	case err != nil:
		return 0, err
	case n < 0:
		return 0, errNegativeExpiry
	case n > maxFieldDeadline/unit || n*unit > maxFieldDeadline-since:
		return 0, commands.InvalidExpire(command)
	}
	return max(n*unit+since, 1), nil // 0 would mean no expiration
}

// hasAnyField reports whether the hash has any of the named fields.
func hasAnyField(c *Call, h *collections.Hash, names [][]byte) bool {
	return slices.ContainsFunc(names, func(name []byte) bool { return h.Has(name, c.Now) })
}

// anyExpires reports whether any of the named fields has a TTL.
func anyExpires(c *Call, h *collections.Hash, names [][]byte) bool {
	return slices.ContainsFunc(names, func(name []byte) bool {
		deadline, _ := h.Deadline(name, c.Now)
		return deadline != 0
	})
}

// Arguments of hash commands, for COMMAND DOCS.
var (
	fieldArgument  = Argument{Name: "field", Type: "string"}
	valueArgument  = Argument{Name: "value", Type: "string"}
	fieldsArgument = Argument{Name: "field", Type: "string", Multiple: true}
	pairsArgument  = Argument{Name: "data", Type: "block", Multiple: true, Args: []Argument{fieldArgument, valueArgument}}
	// countedFieldsArgument is FIELDS numfields field [field ...].
	countedFieldsArgument = Argument{Name: "fields", Type: "block", Token: "FIELDS", Args: []Argument{{Name: "numfields", Type: "integer"}, fieldsArgument}}
)

//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
)

// Errors of the string and bitmap commands. The messages match Redis exactly.
var (
	errMSetArity     = errors.New("ERR wrong number of arguments for 'mset' command")
	errMSetNXArity   = errors.New("ERR wrong number of arguments for 'msetnx' command")
	errDelExArity    = errors.New("ERR wrong number of arguments for 'delex' command")
	errNumKeys       = errors.New("ERR invalid numkeys value")
	errNumPairs      = errors.New("ERR wrong number of key-value pairs")
	errDigestLength  = errors.New("ERR must be exactly 16 hexadecimal characters")
	errDelExKind     = errors.New("ERR Key should be of string type if conditions are specified")
	errDelExIf       = errors.New("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	errOffset        = errors.New("ERR offset is out of range")
	errStringTooLong = errors.New("ERR string exceeds maximum allowed size (proto-max-bulk-len)")
	errBit           = errors.New("ERR bit is not an integer or out of range")
	errBitOffset     = errors.New("ERR bit offset is not an integer or out of range")
	errBitArgument   = errors.New("ERR The bit argument must be 1 or 0.")
	errBitOpNot      = errors.New("ERR BITOP NOT must be called with a single source key.")
	errFieldType     = errors.New("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.")
	errFieldOverflow = errors.New("ERR Invalid OVERFLOW type specified")
	errFieldReadOnly = errors.New("ERR BITFIELD_RO only supports the GET subcommand")
	errLCSKind       = errors.New("ERR The specified keys must contain string values")
	errLCSOptions    = errors.New("ERR If you want both the length and indexes, please just use IDX.")
	errLCSMemory     = errors.New("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
	errOverflow      = errors.New("ERR increment or decrement would overflow")
	errDecrOverflow  = errors.New("ERR decrement would overflow")
	errInfinite      = errors.New("ERR increment would produce NaN or Infinity")
)

func tooFewSources(operation string) error {
	return errors.New("ERR BITOP " + operation + " must be called with at least two source keys.")
}

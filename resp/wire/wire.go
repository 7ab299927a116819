package wire

import (
	"strconv"
	"strings"

	"github.com/tidwall/redcon"
)

// Proto is a connection's protocol version.
type Proto uint8

// The two protocol versions.
const (
	RESP2 Proto = 2
	RESP3 Proto = 3
)

// AppendSimple appends a simple string. s must not contain CR or LF.
func AppendSimple(b []byte, s string) []byte {
	// redcon.AppendString takes twice as long, because it searches s for line endings.
	b = append(b, '+')
	b = append(b, s...)
	return append(b, '\r', '\n')
}

// AppendError appends an error reply. s is the text without the leading '-'. As in Redis, the text is truncated at a NUL byte and each
// CR or LF becomes a space, so that a name quoted in an error cannot break the protocol.
func AppendError(b []byte, s string) []byte {
	s, _, _ = strings.Cut(s, "\x00")
	return redcon.AppendError(b, s)
}

// AppendInt appends an integer.
func AppendInt(b []byte, n int64) []byte { return redcon.AppendInt(b, n) }

// AppendBulk appends a bulk string.
func AppendBulk(b, v []byte) []byte {
	return append(append(AppendBulkHeader(b, len(v)), v...), '\r', '\n')
}

// AppendBulkHeader appends the header of a bulk string of n bytes. The caller must append the bytes and CR LF.
func AppendBulkHeader(b []byte, n int) []byte { return appendHeader(b, '$', int64(n)) }

// AppendBulkString appends a bulk string.
func AppendBulkString(b []byte, v string) []byte { return redcon.AppendBulkString(b, v) }

// AppendArray appends the header of an array of n elements.
func AppendArray(b []byte, n int) []byte { return appendHeader(b, '*', int64(n)) }

// AppendMap appends the header of a map of n pairs, or of an array of 2n elements in RESP2.
func AppendMap(b []byte, p Proto, n int) []byte {
	if p == RESP3 {
		return appendHeader(b, '%', int64(n))
	}
	return AppendArray(b, 2*n)
}

// AppendSet appends the header of a set of n elements, or of an array in RESP2.
func AppendSet(b []byte, p Proto, n int) []byte {
	if p == RESP3 {
		return appendHeader(b, '~', int64(n))
	}
	return AppendArray(b, n)
}

// AppendPush appends the header of a push of n elements, or of an array in RESP2.
func AppendPush(b []byte, p Proto, n int) []byte {
	if p == RESP3 {
		return appendHeader(b, '>', int64(n))
	}
	return AppendArray(b, n)
}

// AppendNull appends a null, or a null bulk string in RESP2.
func AppendNull(b []byte, p Proto) []byte {
	if p == RESP3 {
		return append(b, "_\r\n"...)
	}
	return redcon.AppendNull(b)
}

// AppendNullArray appends a null array in RESP2, or a null in RESP3.
func AppendNullArray(b []byte, p Proto) []byte {
	if p == RESP3 {
		return append(b, "_\r\n"...)
	}
	return append(b, "*-1\r\n"...)
}

// AppendDouble appends a double, or a bulk string with the same text in RESP2.
func AppendDouble(b []byte, p Proto, f float64) []byte {
	var text [32]byte
	t := AppendFloat(text[:0], f)
	if p != RESP3 {
		return AppendBulk(b, t)
	}
	b = append(b, ',')
	b = append(b, t...)
	return append(b, '\r', '\n')
}

// AppendBool appends a boolean, or the integer 1 or 0 in RESP2.
func AppendBool(b []byte, p Proto, v bool) []byte {
	switch {
	case p == RESP3 && v:
		return append(b, "#t\r\n"...)
	case p == RESP3:
		return append(b, "#f\r\n"...)
	case v:
		return AppendInt(b, 1)
	}
	return AppendInt(b, 0)
}

// AppendBigNumber appends a decimal integer of any size, as a bulk string in RESP2.
func AppendBigNumber(b []byte, p Proto, digits string) []byte {
	if p != RESP3 {
		return AppendBulkString(b, digits)
	}
	b = append(append(b, '('), digits...)
	return append(b, '\r', '\n')
}

// AppendAttribute appends the header of n attribute pairs that describe the next reply. RESP2 has no attributes, so the caller must
// omit them there.
func AppendAttribute(b []byte, n int) []byte { return appendHeader(b, '|', int64(n)) }

// AppendVerbatim appends a verbatim string in plain text format, or a bulk string in RESP2.
func AppendVerbatim(b []byte, p Proto, s string) []byte { return AppendFormatted(b, p, "txt", s) }

// AppendFormatted appends a verbatim string with a three-letter format name, or a bulk string in RESP2.
func AppendFormatted(b []byte, p Proto, format, s string) []byte {
	if p != RESP3 {
		return AppendBulkString(b, s)
	}
	b = appendHeader(b, '=', int64(len(s))+4)
	b = append(b, (format + "   ")[:3]...)
	b = append(b, ':')
	b = append(b, s...)
	return append(b, '\r', '\n')
}

func appendHeader(b []byte, kind byte, n int64) []byte {
	switch u := uint64(n); {
	case u < 10:
		return append(b, kind, '0'+byte(u), '\r', '\n')
	case u < 100:
		return append(b, kind, '0'+byte(u/10), '0'+byte(u%10), '\r', '\n')
	case u < 1000:
		return append(b, kind, '0'+byte(u/100), '0'+byte(u/10%10), '0'+byte(u%10), '\r', '\n')
	}
	b = strconv.AppendInt(append(b, kind), n, 10)
	return append(b, '\r', '\n')
}

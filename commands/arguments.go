package commands

import (
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// EqualFold compares a word of a command with a lower-case word, and ignores the case of
// ASCII letters.
func EqualFold(word []byte, lower string) bool {
	if len(word) != len(lower) {
		return false
	}
	for i, ch := range word {
		if 'A' <= ch && ch <= 'Z' {
			ch += 'a' - 'A'
		}
		if ch != lower[i] {
			return false
		}
	}
	return true
}

// FindWord returns the index of the first argument from start on that equals the word, in
// any case of letters, or -1.
func FindWord(args [][]byte, start int, word string) int {
	word = strings.ToLower(word)
	for i := start; i < len(args); i++ {
		if EqualFold(args[i], word) {
			return i
		}
	}
	return -1
}

// ParseInt parses a signed 64-bit decimal as Redis does: no spaces, no '+', no leading zeros, no "-0".
func ParseInt(b []byte) (int64, bool) {
	digits := b
	negative := len(b) > 0 && b[0] == '-'
	if negative {
		digits = b[1:]
	}
	if len(digits) == 0 || len(digits) > 19 {
		return 0, false
	}
	if digits[0] == '0' {
		return 0, len(b) == 1
	}
	var n uint64 // 19 digits fit
	for _, ch := range digits {
		if ch < '0' || ch > '9' {
			return 0, false
		}
		n = n*10 + uint64(ch-'0')
	}
	switch {
	case negative && n <= -math.MinInt64:
		return int64(-n), true
	case !negative && n <= math.MaxInt64:
		return int64(n), true
	}
	return 0, false
}

// ParseInteger is like ParseInt, but returns ErrNotInteger on failure.
func ParseInteger(b []byte) (int64, error) {
	n, ok := ParseInt(b)
	if !ok {
		return 0, ErrNotInteger
	}
	return n, nil
}

// ParseIntOr is like ParseInt, but returns the given error on failure.
func ParseIntOr(b []byte, otherwise error) (int64, error) {
	n, ok := ParseInt(b)
	if !ok {
		return 0, otherwise
	}
	return n, nil
}

// ParseTimeout parses a timeout in milliseconds, which must not exceed longest.
func ParseTimeout(b []byte, longest int64) (time.Duration, error) {
	ms, ok := ParseInt(b)
	if !ok {
		return 0, errTimeoutNotInteger
	}
	return checkTimeout(ms, longest)
}

func checkTimeout(ms, longest int64) (time.Duration, error) {
	switch {
	case ms < 0:
		return 0, errTimeoutNegative
	case ms > longest:
		return 0, errTimeoutRange
	}
	// Clamp to the maximum Duration, 292 years, which is as good as any longer timeout.
	return time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond, nil
}

// appendIntBulk appends an integer as a bulk string.
func appendIntBulk(b []byte, n int64) []byte {
	var text [20]byte
	return wire.AppendBulk(b, strconv.AppendInt(text[:0], n, 10))
}

// Yes returns 1 for true and 0 for false.
func Yes(b bool) int {
	if b {
		return 1
	}
	return 0
}

package jsonbytes

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Printable replaces control characters and other non-printable characters with JSON escapes, since clients may put them in names. In
// JSON, only strings can contain such characters, except for newlines.
func Printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case r == '\n' || unicode.IsPrint(r):
			b.WriteRune(r)
		case r > 0xffff:
			high, low := utf16.EncodeRune(r)
			fmt.Fprintf(&b, `\u%04x\u%04x`, high, low)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}

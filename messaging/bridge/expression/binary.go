package expression

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// intact returns result, but fails the evaluation if result has U+FFFD in place of bytes of the message. JSON decoding and encoding,
// upper and lower replace invalid UTF-8 with U+FFFD. The replacement is harmless in a condition, and in a part of the message that the
// result does not use.
func (e *evaluation) intact(result string) string {
	suspect := strings.Contains(result, "\ufffd") || strings.Contains(result, `\ufffd`)
	if suspect && (e.replaced || e.readJSON && !isUnicode(e.Value)) {
		panic(failed(whole, "the result would lose bytes of the message that are not UTF-8"))
	}
	return result
}

// escapes matches an escaped backslash, a surrogate pair, or a lone surrogate.
var escapes = regexp.MustCompile(`(?i)\\\\|\\ud[89ab]..\\ud[c-f]..|\\ud[89a-f]..`)

// isUnicode reports whether a JSON document decodes without replacements.
func isUnicode(document []byte) bool {
	lone := func(escape []byte) bool { return len(escape) == len(`\ud800`) }
	return utf8.Valid(document) && !slices.ContainsFunc(escapes.FindAll(document, -1), lone)
}

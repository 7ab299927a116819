package top

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/internal/display"
)

// rightToLeft covers the Unicode blocks that are reserved for right-to-left scripts.
var rightToLeft = &unicode.RangeTable{
	R16: []unicode.Range16{{Lo: 0x0590, Hi: 0x08ff, Stride: 1}, {Lo: 0xfb1d, Hi: 0xfdff, Stride: 1}, {Lo: 0xfe70, Hi: 0xfefe, Stride: 1}},
	R32: []unicode.Range32{{Lo: 0x10800, Hi: 0x10fff, Stride: 1}, {Lo: 0x1e800, Hi: 0x1efff, Stride: 1}},
}

// leftToRight is the zero-width left-to-right mark. After a right-to-left word, it keeps the following text to the right of that word.
const leftToRight = '\u200e'

// maxAccents is the maximum number of combining marks per letter. More would spill into adjacent lines.
const maxAccents = 3

// sanitize makes text safe to print. Control characters and other non-printable characters are escaped as in Go, such as \x1b.
func sanitize(text string) string {
	var b strings.Builder
	accents := maxAccents // combining marks on the last letter; none are allowed before the first letter
	word := false         // the last letter belongs to a right-to-left word
	for _, r := range text {
		if unicode.Is(unicode.M, r) && accents < maxAccents {
			accents++
			b.WriteRune(r)
			continue
		}
		if word && !unicode.Is(rightToLeft, r) {
			b.WriteRune(leftToRight)
		}
		word = unicode.Is(rightToLeft, r)
		if unicode.IsPrint(r) && !unicode.Is(unicode.M, r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
		accents = maxAccents
		if unicode.IsLetter(r) {
			accents = 0
		}
	}
	if word {
		b.WriteRune(leftToRight)
	}
	return b.String()
}

// name formats a client-supplied name. An empty name is shown as "".
func name(text display.Text) string {
	if text == "" {
		return `""`
	}
	return text.String()
}

// cut truncates sanitized text to width.
func cut(text string, width int) string { return ansi.Truncate(text, width, "…") }

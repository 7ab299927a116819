package display

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text is a client-chosen name, which may contain any bytes. In JSON it is a string, or {"base64": "..."} if it is not valid UTF-8.
type Text string

// Texts converts a list of names. The result is never nil, so it is not null in JSON.
func Texts[T ~string](words []T) []Text {
	all := make([]Text, len(words))
	for i, word := range words {
		all[i] = Text(word)
	}
	return all
}

// MarshalJSON implements json.Marshaler.
func (t Text) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(t)) {
		return json.Marshal(string(t))
	}
	return json.Marshal(struct {
		Base64 []byte `json:"base64"`
	}{[]byte(t)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] == '{' {
		var raw struct {
			Base64 *[]byte `json:"base64"`
		}
		if err := json.Unmarshal(b, &raw); err != nil {
			return err
		}
		if raw.Base64 == nil {
			return errors.New("expected a string or an object with a base64 field")
		}
		*t = Text(*raw.Base64)
		return nil
	}
	return json.Unmarshal(b, (*string)(t))
}

// String returns the name in a form that is safe to display. Invalid UTF-8 and control characters are escaped, as in \xff or \u202e.
// If the name itself contains such an escape sequence, its backslash is escaped too, so different names always display differently.
func (t Text) String() string {
	text := string(t)
	if utf8.ValidString(text) && !strings.ContainsFunc(text, isControl) && !strings.Contains(text, `\x`) && !strings.Contains(text, `\u`) {
		return text
	}
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && n == 1, strings.HasPrefix(text, `\x`), strings.HasPrefix(text, `\u`), r < utf8.RuneSelf && isControl(r):
			fmt.Fprintf(&b, `\x%02x`, text[0])
		case isControl(r):
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteString(text[:n])
		}
		text = text[n:]
	}
	return b.String()
}

// isControl reports whether r can affect neighbouring text or a terminal: a control or bidirectional control character.
func isControl(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
}

// Short returns the name for use in a sentence. A long name is shortened in the middle.
func (t Text) Short() string {
	const half = 40
	name := []rune(t.String())
	if len(name) <= 2*half+1 {
		return string(name)
	}
	return string(name[:half]) + "…" + string(name[len(name)-half:])
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// InShell quotes the name as one shell word, for a command that users copy.
func (t Text) InShell() string {
	word := t.String()
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

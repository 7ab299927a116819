package commandstest

import (
	"bytes"
	"regexp"
	"strings"

	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// Render returns the first reply in b in the form of a transcript, and the bytes after it.
func Render(b []byte) (text string, rest []byte, err error) {
	r := bytes.NewBuffer(b)
	f, err := resptest.Read(r)
	if err != nil {
		return "", nil, err
	}
	return f.String(), r.Bytes(), nil
}

// quotedOrNull matches nulls. It also matches quoted strings, so that "nil" within a string is not taken for a null.
var quotedOrNull = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|nil\[\]|\bnil\b`)

// inRESP3 returns the text of a RESP2 reply with its nulls rewritten in RESP3 notation.
func inRESP3(text string) string {
	if strings.HasPrefix(text, "-") {
		return text
	}
	return quotedOrNull.ReplaceAllStringFunc(text, func(s string) string {
		if s[0] == '"' {
			return s
		}
		return "_"
	})
}

// wildcards match values that vary between runs: an integer, an ID, or part of a string.
var wildcards = strings.NewReplacer("<int>", `-?\d+`, "<id>", `"\d+-\d+"`, "<text>", `(?:[^"\\]|\\.)*`)

// Matches reports whether a reply is the expected one.
func Matches(expected, got string) bool {
	if expected == got {
		return true
	}
	pattern := regexp.QuoteMeta(expected)
	if wild := wildcards.Replace(pattern); wild != pattern {
		return regexp.MustCompile("^" + wild + "$").MatchString(got)
	}
	return false
}

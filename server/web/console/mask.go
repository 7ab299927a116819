package console

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

const (
	// maxCause is the number of bytes of a masked error that identify a cause. The page shows all of them, so no two rows look alike.
	maxCause = 500
	// maxMasked is the number of bytes of an error that mask reads. It is larger than maxCause, so that IDs of different lengths do
	// not move the point of truncation.
	maxMasked = 4 * maxCause

	uuidPattern = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`
	ipv6Pattern = `\[[0-9a-f]*:[0-9a-f:.]*(?:%\w+)?\]`
	// wordPattern matches a word with a digit, or a hexadecimal number that happens to have none.
	wordPattern     = `[a-z]*[0-9][0-9a-z]*|\b[a-f]{8,}\b`
	variablePattern = `(?:` + uuidPattern + `|` + ipv6Pattern + `|` + wordPattern + `)`
)

// variable matches the parts of an error that differ between its occurrences. Parts that are joined by punctuation, as in
// 10.0.0.7:5432, 1797935215140-0 or 1,024.5, are one match.
var variable = regexp.MustCompile(`(?i)` + variablePattern + `(?:[-.,:]+` + variablePattern + `)*`)

var (
	// statusLabel and codeLabel match the text before a three-digit status, and before any other error code.
	statusLabel = regexp.MustCompile(`(?i)(?:^|http(?:/[\d.]+)?|smtp|status|code|error|exception|response|(?:responded|failed) with|returned|got)[\W_]{0,4}$`)
	codeLabel   = regexp.MustCompile(`(?i)(?:errno|sqlstate|(?:error|exit|status)[ _]?(?:code|status))[\W_]{0,4}$`)
	// statusPattern matches an HTTP or SMTP status.
	statusPattern = regexp.MustCompile(`(?i)^(http)?([1-5]\d\d)$`)
)

// isErrorCode reports whether a match of variable identifies the kind of an error, judging by the text around it.
func isErrorCode(before, word, after string) bool {
	const maxCode, maxLabel = 7, 24
	if len(word) > maxCode {
		return false
	}
	label := before[max(len(before)-maxLabel, 0):]
	if codeLabel.MatchString(label) {
		return true
	}
	m := statusPattern.FindStringSubmatch(word)
	if m == nil {
		return false
	}
	status, _ := strconv.Atoi(m[2])
	phrase := http.StatusText(status)
	switch {
	case m[1] != "" || statusLabel.MatchString(label):
		return true
	case phrase == "":
		return false
	}
	afterURL := strings.Contains(before, "://") && strings.HasSuffix(before, ": ")
	return afterURL || strings.HasPrefix(strings.TrimLeft(after, " :-()"), phrase)
}

// mask replaces the numbers, IDs and addresses in an error with one placeholder, but keeps status and error codes. Separate
// placeholders would split a cause whenever a hexadecimal ID happens to be all digits.
func mask(reported display.Text) display.Text {
	text := string(abridge(reported, maxMasked))
	var masked strings.Builder
	copied := 0
	for _, match := range variable.FindAllStringIndex(text, -1) {
		start, end := match[0], match[1]
		if !isErrorCode(text[:start], text[start:end], text[end:]) {
			masked.WriteString(text[copied:start] + "<*>")
			copied = end
		}
	}
	masked.WriteString(text[copied:])
	return abridge(display.Text(masked.String()), maxCause)
}

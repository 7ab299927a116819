package console

import (
	"regexp"

	"github.com/millrace-io/millrace/server/observe/overview"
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

// mask replaces the numbers, IDs and addresses in an error with one placeholder. Separate placeholders would split a cause whenever
// a hexadecimal ID happens to be all digits.
func mask(reported overview.Text) overview.Text {
	masked := variable.ReplaceAllLiteralString(string(clip(reported, maxMasked)), "<*>")
	return clip(overview.Text(masked), maxCause)
}

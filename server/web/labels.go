package web

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/display"
)

func number(i int) string { return strconv.Itoa(i) }

var escaped = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// labels formats pairs of label names and values.
func labels(pairs ...string) string {
	var b strings.Builder
	for i := 0; i < len(pairs); i += 2 {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(pairs[i] + `="`)
		_, _ = escaped.WriteString(&b, label(pairs[i+1])) // writes to a Builder never fail
		b.WriteByte('"')
	}
	return b.String()
}

// maxLabel is the maximum number of bytes of a name that appear in a label.
const maxLabel = 200

// label converts a name to a label value: valid UTF-8, truncated if long. Distinct names never map to the same value, because
// Prometheus would then reject the whole scrape.
func label(name string) string {
	text := display.Text(name).String()
	if len(text) <= maxLabel {
		return text
	}
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s...%x", clip.Text(text, maxLabel), sum[:16])
}

package console

import (
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errtext"
)

// errorField is the field of a dead letter that has the error.
const errorField = "dead-error"

// messageOf returns the message of an error, for lists and for grouping.
func messageOf(text display.Text) display.Text { return display.Text(errtext.Message(string(text))) }

// blockOf formats a text with its line breaks and indentation. It escapes other control characters.
func blockOf(text display.Text) string {
	var lines []string
	for line := range strings.Lines(string(text)) {
		line = strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "    ")
		lines = append(lines, display.Text(line).String())
	}
	return strings.Join(lines, "\n")
}

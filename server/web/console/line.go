package console

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/display"
)

var errQuotes = errors.New("unbalanced quotes, or no space after a closing quote")

// split splits a line into command arguments by the rules of redis-cli: quotes group an argument, and within "..." a backslash starts
// an escape such as \n or \xff.
func split(line string) (args []string, err error) {
	for line = strings.TrimLeft(line, " \t\r\n"); line != ""; line = strings.TrimLeft(line, " \t\r\n") {
		var arg strings.Builder
		for line != "" && !isSpace(line[0]) {
			if line[0] != '"' && line[0] != '\'' {
				arg.WriteByte(line[0])
				line = line[1:]
				continue
			}
			if line, err = unquote(&arg, line); err != nil {
				return nil, err
			}
		}
		args = append(args, arg.String())
	}
	return args, nil
}

// commandLine is a line of the terminal's input.
type commandLine struct {
	text display.Text
	args []string
}

// splitLines splits each line that is not blank. One invalid line rejects all, because the next may be the rest of its quoted text.
func splitLines(input string) (lines []commandLine, _ error) {
	all := strings.Split(strings.TrimSpace(input), "\n")
	for i, text := range all {
		switch args, err := split(text); {
		case err != nil && len(all) > 1:
			return nil, fmt.Errorf("line %d: %w; no line was run", i+1, err)
		case err != nil:
			return nil, err
		case len(args) > 0:
			lines = append(lines, commandLine{display.Text(strings.TrimSpace(text)), args})
		}
	}
	return lines, nil
}

// firstLine returns the first line of the terminal's input that is not blank.
func firstLine(input string) display.Text {
	first, _, _ := strings.Cut(strings.TrimSpace(input), "\n")
	return display.Text(strings.TrimSpace(first))
}

func isSpace(c byte) bool { return strings.IndexByte(" \t\r\n", c) >= 0 }

// unquote writes the quoted text at the start of line to arg, and returns the rest of the line.
func unquote(arg *strings.Builder, line string) (rest string, err error) {
	quote := line[0]
	for line = line[1:]; line != ""; {
		switch {
		case line[0] == quote:
			line = line[1:]
			if line != "" && !isSpace(line[0]) {
				return "", errQuotes
			}
			return line, nil
		case quote == '"' && line[0] == '\\' && len(line) > 1:
			c, n := unescape(line)
			arg.WriteByte(c)
			line = line[n:]
		case strings.HasPrefix(line, `\'`):
			arg.WriteByte('\'')
			line = line[2:]
		default:
			arg.WriteByte(line[0])
			line = line[1:]
		}
	}
	return "", errQuotes
}

const escaped, meant = `nrtba`, "\n\r\t\b\a"

// unescape decodes the escape at the start of line, and returns its byte and its length.
func unescape(line string) (c byte, n int) {
	if line[1] == 'x' && len(line) > 3 {
		if v, err := strconv.ParseUint(line[2:4], 16, 8); err == nil {
			return byte(v), 4
		}
	}
	if i := strings.IndexByte(escaped, line[1]); i >= 0 {
		return meant[i], 2
	}
	return line[1], 2
}

// quote quotes text so that split reads it back. Unlike redis-cli, it does not escape printable non-ASCII characters.
func quote(text []byte) string {
	var b strings.Builder
	b.WriteByte('"')
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		i := strings.IndexByte(meant, text[0])
		switch {
		case i >= 0:
			b.WriteString(`\` + escaped[i:i+1])
		case r == '"', r == '\\':
			b.WriteString(`\` + string(r))
		case r == utf8.RuneError && n == 1, !unicode.IsPrint(r):
			for _, c := range text[:n] {
				fmt.Fprintf(&b, `\x%02x`, c)
			}
		default:
			b.Write(text[:n])
		}
		text = text[n:]
	}
	b.WriteByte('"')
	return b.String()
}

// quoted formats a command argument as a user would type it, quoting it only if necessary.
func quoted(text string) string {
	special := func(r rune) bool {
		return r == utf8.RuneError || !unicode.IsPrint(r) || strings.ContainsRune(` "'\`, r)
	}
	if text == "" || strings.ContainsFunc(text, special) {
		return quote([]byte(text))
	}
	return text
}

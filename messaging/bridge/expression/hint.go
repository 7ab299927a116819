package expression

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/file"

	"github.com/millrace-io/millrace/internal/nearest"
)

// topicName matches a prefix that resembles a topic name: orders.eu, order-events, {shop}:orders.
var topicName = regexp.MustCompile(`^[\pL\pN_$.:/{}-]+`)

// dottedName matches a prefix that is one name within a larger expression, where other punctuation is syntax.
var dottedName = regexp.MustCompile(`^[\pL\pN_$]+([.-][\pL\pN_]+)*`)

// explain formats an error of expr as one line, with a suggestion: a similar known name, or quotes for a string.
func explain(e *file.Error, text string) string {
	message := strings.Join(strings.Fields(e.Message), " ")
	name, unknown := strings.CutPrefix(message, "unknown name ")
	near := ""
	if unknown {
		known := slices.Concat(slices.Sorted(maps.Keys(variables)), slices.Sorted(maps.Keys(functions)), slices.Sorted(maps.Keys(loops)))
		near = nearest.Name(name, known)
	}
	whole := strings.TrimSpace(text)
	unquoted := whole != "" && topicName.FindString(whole) == whole
	switch {
	case unquoted && near != "":
		return fmt.Sprintf("%s: did you mean %s? A string literal needs its own quotes, as in '%q'", message, near, whole)
	case unquoted:
		return fmt.Sprintf("%s: a string literal needs its own quotes, as in '%q'", message, whole)
	case near != "":
		return fmt.Sprintf("%s: did you mean %s?", message, near)
	case unknown:
		runes := []rune(text)
		rest := string(runes[min(e.From, len(runes)):])
		return fmt.Sprintf("%s: a string literal needs its own quotes, as in '%q'", message, cmp.Or(dottedName.FindString(rest), name))
	}
	return message
}

package expression

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/expr-lang/expr/ast"
)

// kindOf names the type of a value, for error messages.
func kindOf(v any) string {
	switch v.(type) {
	case nil:
		return "nil"
	case bool:
		return "a boolean"
	case json.Number:
		return "a number"
	case string:
		return "a string"
	case []any:
		return "a list"
	case time.Time:
		return "a time"
	}
	return "an object"
}

func isTrue(at ast.Node, v any) bool {
	b, is := v.(bool)
	if !is {
		panic(failed(at, "expected a boolean, got %s", kindOf(v)))
	}
	return b
}

func textOf(at ast.Node, v any) string {
	text, is := v.(string)
	if !is {
		panic(failed(at, "expected a string, got %s", kindOf(v)))
	}
	return text
}

func numberOf(at ast.Node, v any) json.Number {
	n, is := v.(json.Number)
	if !is {
		panic(failed(at, "expected a number, got %s", kindOf(v)))
	}
	return n
}

func listOf(at ast.Node, v any) []any {
	list, is := v.([]any)
	if !is {
		panic(failed(at, "expected a list, got %s", kindOf(v)))
	}
	return list
}

func indexOf(at ast.Node, v any) int {
	i, is := integer(numberOf(at, v))
	if !is {
		panic(failed(at, "expected an integer list index"))
	}
	return int(i)
}

// toText formats a scalar as a string.
func toText(at ast.Node, v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case bool:
		return strconv.FormatBool(v)
	case json.Number:
		return string(v)
	case string:
		return v
	case time.Time:
		return v.UTC().Format(time.RFC3339Nano)
	}
	panic(failed(at, "cannot convert %s to a string", kindOf(v)))
}

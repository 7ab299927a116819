package expression

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/expr-lang/expr/ast"
)

// call is a function call. The type checker of expr has verified its argument count.
type call struct {
	*evaluation
	at     *ast.BuiltinNode
	values []any
}

func (c *call) text(i int) string {
	text := textOf(c.at.Arguments[i], c.values[i])
	c.work(c.at, len(text))
	return text
}

// limit returns the optional argument i, the maximum number of parts or replacements. It is negative for no limit.
func (c *call) limit(i int) int {
	if i >= len(c.values) {
		return -1
	}
	at := c.at.Arguments[i]
	n := c.truncated(at, numberOf(at, c.values[i]))
	if count, is := integer(n); is {
		return int(count)
	}
	return -1 // negative, or larger than any string
}

// functions are the built-in functions, with the same names and signatures as in expr.
var functions = map[string]func(*call) any{
	"len":     func(c *call) any { return number(length(c)) },
	"lower":   func(c *call) any { return changeCase(c, strings.ToLower) },
	"upper":   func(c *call) any { return changeCase(c, strings.ToUpper) },
	"trim":    trim,
	"replace": replace,
	"split":   split,
	"join":    join,
	"string":  func(c *call) any { return toText(c.at, c.values[0]) },
	"toJSON":  func(c *call) any { return string(c.encode(c.at, nil, c.values[0])) },
	"float":   func(c *call) any { return toNumber(c) },
	"int":     func(c *call) any { return c.truncated(c.at, toNumber(c)) },
	"round":   func(c *call) any { return c.rounded(c.at, numberOf(c.at, c.values[0])) },
	"keys":    keys,
}

func (b *builder) function(n *ast.BuiltinNode) evalFunc {
	if loops[n.Name] != nil {
		return b.loop(n)
	}
	f, arguments := functions[n.Name], b.all(n.Arguments)
	return func(e *evaluation) any {
		c := call{e, n, make([]any, len(arguments))}
		for i, a := range arguments {
			c.values[i] = a(e)
		}
		return f(&c)
	}
}

func length(c *call) int {
	switch v := c.values[0].(type) {
	case string:
		return utf8.RuneCountInString(c.text(0))
	case []any:
		return len(v)
	case map[string]any:
		return len(v)
	case map[string]string:
		return len(v)
	}
	panic(failed(c.at, "%s has no length", kindOf(c.values[0])))
}

// changeCase applies a case mapping to the argument. The result may be a few bytes longer.
func changeCase(c *call, f func(string) string) any {
	text := c.text(0)
	c.alloc(c.at, 2*len(text))
	c.replaced = c.replaced || !utf8.ValidString(text)
	return f(text)
}

func trim(c *call) any {
	text := c.text(0)
	if len(c.values) == 1 {
		return strings.TrimSpace(text)
	}
	set := c.text(1)
	return strings.TrimFunc(text, func(r rune) bool {
		c.work(c.at, len(set))
		return strings.ContainsRune(set, r)
	})
}

func replace(c *call) any {
	text, old, with := c.text(0), c.text(1), c.text(2)
	n := atMost(strings.Count(text, old), c.limit(3))
	c.alloc(c.at, len(text)+n*len(with))
	return strings.Replace(text, old, with, n)
}

func split(c *call) any {
	text, by := c.text(0), c.text(1)
	n := atMost(1+strings.Count(text, by), c.limit(2))
	c.alloc(c.at, 4*itemBytes*n)
	return listFrom(strings.SplitN(text, by, n))
}

func atMost(n, limit int) int {
	if limit < 0 {
		return n
	}
	return min(n, limit)
}

func listFrom(texts []string) []any {
	out := make([]any, len(texts))
	for i, text := range texts {
		out[i] = text
	}
	return out
}

func join(c *call) any {
	by := ""
	if len(c.values) > 1 {
		by = c.text(1)
	}
	var out strings.Builder
	for i, v := range listOf(c.at, c.values[0]) {
		text := textOf(c.at, v)
		c.alloc(c.at, len(text)+len(by)+1)
		if i > 0 {
			out.WriteString(by)
		}
		out.WriteString(text)
	}
	return out.String()
}

func keys(c *call) any {
	switch of := c.values[0].(type) {
	case map[string]any:
		return listFrom(sorted(c.evaluation, c.at, of))
	case map[string]string:
		return listFrom(sorted(c.evaluation, c.at, of))
	}
	panic(failed(c.at, "%s has no keys", kindOf(c.values[0])))
}

// sorted returns the member names of an object in sorted order.
func sorted[T any](e *evaluation, at ast.Node, of map[string]T) []string {
	e.alloc(at, 2*itemBytes*len(of))
	for name := range of {
		e.work(at, len(name))
	}
	return slices.Sorted(maps.Keys(of))
}

// toNumber converts the argument, a number or a string, to a number.
func toNumber(c *call) json.Number {
	if _, is := c.values[0].(string); !is {
		return numberOf(c.at, c.values[0])
	}
	text := c.text(0)
	c.work(c.at, parseWork*len(text))
	text = strings.TrimSpace(text)
	if strings.Trim(text, "0123456789+-.eE") != "" || !json.Valid([]byte(text)) {
		panic(failed(c.at, "the string is not a number"))
	}
	return json.Number(text)
}

// timeMethods are the methods of a time value, which is in UTC.
var timeMethods = map[string]func(time.Time) int{
	"Unix":      func(t time.Time) int { return int(t.Unix()) },
	"UnixMilli": func(t time.Time) int { return int(t.UnixMilli()) },
	"Year":      time.Time.Year,
	"Month":     func(t time.Time) int { return int(t.Month()) },
	"Day":       time.Time.Day,
	"Hour":      time.Time.Hour,
}

func (b *builder) method(n *ast.CallNode) evalFunc {
	callee, is := n.Callee.(*ast.MemberNode)
	if !is {
		return b.refuse(n, "only functions can be called")
	}
	name, of := callee.Property.(*ast.StringNode).Value, b.build(callee.Node)
	at := func(e *evaluation) time.Time {
		t, is := of(e).(time.Time)
		if !is {
			panic(failed(n, "%s() requires a time value", name))
		}
		return t.UTC()
	}
	if f := timeMethods[name]; f != nil && len(n.Arguments) == 0 {
		return func(e *evaluation) any { return number(f(at(e))) }
	}
	if name != "Format" || len(n.Arguments) != 1 {
		return b.refuse(n, "unsupported method call %s()", name)
	}
	layout, is := n.Arguments[0].(*ast.StringNode)
	if !is {
		return b.refuse(n, "the layout of Format must be a string literal")
	}
	return func(e *evaluation) any { return at(e).Format(layout.Value) }
}

package expression

import (
	"encoding/json"
	"regexp"
	"strings"

	"github.com/expr-lang/expr/ast"
)

func (b *builder) unary(n *ast.UnaryNode) evalFunc {
	of := b.build(n.Node)
	switch n.Operator {
	case "!", "not":
		return func(e *evaluation) any { return !isTrue(n.Node, of(e)) }
	case "-":
		return func(e *evaluation) any { return e.calculate(n, "-", zero, numberOf(n.Node, of(e))) }
	case "+":
		return func(e *evaluation) any { return numberOf(n.Node, of(e)) }
	}
	return b.refuse(n, "operator %s is not supported", n.Operator)
}

// textOperators are the boolean operators on two strings.
var textOperators = map[string]func(a, b string) bool{
	"contains":   strings.Contains,
	"startsWith": strings.HasPrefix,
	"endsWith":   strings.HasSuffix,
}

func (b *builder) binary(n *ast.BinaryNode) evalFunc {
	if n.Operator == "matches" {
		return b.matches(n)
	}
	left, right := b.build(n.Left), b.build(n.Right)
	if holds := textOperators[n.Operator]; holds != nil {
		return func(e *evaluation) any {
			x, y := textOf(n.Left, left(e)), textOf(n.Right, right(e))
			e.work(n, len(x)+len(y))
			return holds(x, y)
		}
	}
	switch n.Operator {
	case "&&", "and":
		return func(e *evaluation) any { return isTrue(n.Left, left(e)) && isTrue(n.Right, right(e)) }
	case "||", "or":
		return func(e *evaluation) any { return isTrue(n.Left, left(e)) || isTrue(n.Right, right(e)) }
	case "??":
		return func(e *evaluation) any {
			if v := left(e); v != nil {
				return v
			}
			return right(e)
		}
	case "==":
		return func(e *evaluation) any { return e.equal(n, left(e), right(e)) }
	case "!=":
		return func(e *evaluation) any { return !e.equal(n, left(e), right(e)) }
	case "in":
		return func(e *evaluation) any { return e.in(n, left(e), right(e)) }
	case "<", "<=", ">", ">=":
		return func(e *evaluation) any { return e.compare(n, left(e), right(e)) }
	case "+":
		return func(e *evaluation) any { return e.add(n, left(e), right(e)) }
	case "-", "*", "/", "%":
		return func(e *evaluation) any {
			return e.calculate(n, n.Operator, numberOf(n.Left, left(e)), numberOf(n.Right, right(e)))
		}
	}
	return b.refuse(n, "operator %s is not supported", n.Operator)
}

// matches compiles the regular expression operator "matches". It accepts only a literal pattern, because a pattern from a message
// could be very slow.
func (b *builder) matches(n *ast.BinaryNode) evalFunc {
	of := b.build(n.Left)
	pattern, is := n.Right.(*ast.StringNode)
	if !is {
		return b.refuse(n.Right, "the pattern of matches must be a string literal")
	}
	compiled, err := regexp.Compile(pattern.Value)
	if err != nil {
		return b.refuse(n.Right, "%s", err)
	}
	b.nodes += matchWork
	return func(e *evaluation) any {
		text := textOf(n.Left, of(e))
		e.work(n, matchWork*len(text))
		return compiled.MatchString(text)
	}
}

func (e *evaluation) add(n *ast.BinaryNode, a, b any) any {
	x, isText := a.(string)
	y, areTexts := b.(string)
	if isText && areTexts {
		e.alloc(n, len(x)+len(y))
		return x + y
	}
	if isText || areTexts {
		panic(failed(n, "cannot add %s and %s: use float() to add numbers, or string() to concatenate strings", kindOf(a), kindOf(b)))
	}
	return e.calculate(n, "+", numberOf(n.Left, a), numberOf(n.Right, b))
}

func (e *evaluation) compare(n *ast.BinaryNode, a, b any) bool {
	order := 0
	switch x := a.(type) {
	case string:
		y, is := b.(string)
		if !is {
			panic(failed(n, "cannot compare %s and %s", kindOf(a), kindOf(b)))
		}
		e.work(n, min(len(x), len(y)))
		order = strings.Compare(x, y)
	default:
		order = e.compareNumbers(n, numberOf(n.Left, a), numberOf(n.Right, b))
	}
	switch n.Operator {
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	}
	return order >= 0
}

// equal compares two values deeply. Values of different types are not equal.
func (e *evaluation) equal(n ast.Node, a, b any) bool {
	e.work(n, 1)
	switch x := a.(type) {
	case string:
		y, is := b.(string)
		e.work(n, min(len(x), len(y)))
		return is && x == y
	case json.Number:
		y, is := b.(json.Number)
		return is && e.compareNumbers(n, x, y) == 0
	case []any:
		y, is := b.([]any)
		if !is || len(x) != len(y) {
			return false
		}
		for i := range x {
			if !e.equal(n, x[i], y[i]) {
				return false
			}
		}
		return true
	case map[string]any:
		y, is := b.(map[string]any)
		if !is || len(x) != len(y) {
			return false
		}
		for name := range x {
			e.work(n, len(name))
			if other, has := y[name]; !has || !e.equal(n, x[name], other) {
				return false
			}
		}
		return true
	case bool, nil:
		return a == b
	}
	panic(failed(n, "cannot compare %s", kindOf(a)))
}

// in reports whether a list contains a value, or an object has a member of that name.
func (e *evaluation) in(n *ast.BinaryNode, a, b any) bool {
	switch of := b.(type) {
	case []any:
		for _, v := range of {
			if e.equal(n, a, v) {
				return true
			}
		}
		return false
	case map[string]any:
		_, is := of[e.name(n.Left, a)]
		return is
	case map[string]string:
		_, is := of[e.name(n.Left, a)]
		return is
	case nil:
		return false
	}
	panic(failed(n.Right, "cannot search in %s", kindOf(b)))
}

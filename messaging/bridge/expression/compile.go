package expression

import (
	"errors"
	"fmt"
	"time"

	"github.com/expr-lang/expr/ast"
	"github.com/expr-lang/expr/checker"
	"github.com/expr-lang/expr/conf"
	"github.com/expr-lang/expr/file"
)

// Expression is a compiled expression. It is safe for concurrent use.
type Expression struct {
	text  string
	root  evalFunc
	fixed string // the result, if the expression is a string literal
	nodes int    // number of AST nodes; the evaluation budget grows with it
}

// evalFunc is a compiled subexpression. On error it panics with a failure.
type evalFunc func(*evaluation) any

// names declares the variables of an expression, for the type checker of expr.
type names struct {
	ID      string            `expr:"id"`
	Topic   string            `expr:"topic"`
	Key     string            `expr:"key"`
	Text    string            `expr:"text"`
	JSON    any               `expr:"json"`
	Headers map[string]string `expr:"headers"`
	Time    time.Time         `expr:"time"`
}

// variables maps the name of each expression variable to the function that returns its value.
var variables = map[string]func(*evaluation, ast.Node) any{
	"id":      func(e *evaluation, _ ast.Node) any { return e.ID },
	"topic":   func(e *evaluation, _ ast.Node) any { return e.Topic },
	"key":     func(e *evaluation, _ ast.Node) any { return e.Key },
	"text":    (*evaluation).text,
	"json":    (*evaluation).json,
	"headers": func(e *evaluation, _ ast.Node) any { return e.Headers },
	"time":    func(e *evaluation, _ ast.Node) any { return e.Time },
}

// Error is an error in an expression.
type Error struct {
	Column int // position in the expression, starting at 1
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("column %d: %s", e.Column, e.Reason) }

// maxNodes limits the size of an expression. Each operator, name and value counts as one node.
const maxNodes = 1000

// Compile compiles an expression. The error is an *Error.
func Compile(text string) (*Expression, error) {
	c := conf.New(names{})
	c.MaxNodes = maxNodes
	for name := range c.Builtins {
		if functions[name] == nil && loops[name] == nil {
			c.Disabled[name] = true
			delete(c.Builtins, name)
		}
	}
	c.Disabled["$env"] = true
	tree, err := checker.ParseCheck(text, c)
	if e := new(file.Error); errors.As(err, &e) {
		return nil, &Error{e.From + 1, explain(e, text)}
	}
	if err != nil {
		return nil, &Error{1, err.Error()}
	}
	var b builder
	root := b.build(tree.Node)
	if b.err != nil {
		return nil, b.err
	}
	x := &Expression{text: text, root: root, nodes: b.nodes}
	if only, is := tree.Node.(*ast.StringNode); is {
		x.fixed = only.Value
	}
	return x, nil
}

// Constant returns the value of an expression that is a single string literal.
func (ex *Expression) Constant() (text string, is bool) {
	if ex == nil {
		return "", false
	}
	return ex.fixed, ex.fixed != ""
}

// Same reports whether two expressions have the same source text. Either may be nil.
func (ex *Expression) Same(y *Expression) bool {
	if ex == nil || y == nil {
		return ex == y
	}
	return ex.text == y.text
}

// builder compiles the nodes of an expression into closures.
type builder struct {
	nodes int
	err   *Error // the first error
}

func (b *builder) refuse(n ast.Node, format string, args ...any) evalFunc {
	if b.err == nil {
		b.err = &Error{n.Location().From + 1, fmt.Sprintf(format, args...)}
	}
	return nil
}

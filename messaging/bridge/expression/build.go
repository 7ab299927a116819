package expression

import (
	"encoding/json"
	"strconv"

	"github.com/expr-lang/expr/ast"
)

// build compiles an AST node into a function. After a compile error it returns nil, and the result is never called.
func (b *builder) build(n ast.Node) evalFunc {
	b.nodes++
	switch n := n.(type) {
	case *ast.NilNode:
		return constant(nil)
	case *ast.BoolNode:
		return constant(n.Value)
	case *ast.StringNode:
		return constant(n.Value)
	case *ast.IntegerNode:
		return constant(json.Number(strconv.Itoa(n.Value)))
	case *ast.FloatNode:
		return constant(json.Number(strconv.FormatFloat(n.Value, 'f', -1, 64)))
	case *ast.IdentifierNode:
		return b.variable(n)
	case *ast.PointerNode:
		if n.Name == "" {
			return func(e *evaluation) any { return e.item }
		}
		return b.refuse(n, "#%s is not supported", n.Name)
	case *ast.UnaryNode:
		return b.unary(n)
	case *ast.BinaryNode:
		return b.binary(n)
	case *ast.ConditionalNode:
		condition, yes, no := b.build(n.Cond), b.build(n.Exp1), b.build(n.Exp2)
		return func(e *evaluation) any {
			if isTrue(n.Cond, condition(e)) {
				return yes(e)
			}
			return no(e)
		}
	case *ast.ChainNode:
		return b.chain(n)
	case *ast.MemberNode:
		return b.member(n)
	case *ast.BuiltinNode:
		return b.function(n)
	case *ast.CallNode:
		return b.method(n)
	case *ast.ArrayNode:
		return b.list(n)
	case *ast.MapNode:
		return b.object(n)
	case *ast.SliceNode:
		return b.refuse(n, "slices such as [0:2] are not supported")
	case *ast.VariableDeclaratorNode:
		return b.refuse(n, "variables (let) are not supported")
	case *ast.SequenceNode:
		return b.refuse(n, "sequences of expressions (;) are not supported")
	}
	return b.refuse(n, "%s is not supported", n)
}

func constant(v any) evalFunc { return func(*evaluation) any { return v } }

func (b *builder) all(nodes []ast.Node) []evalFunc {
	steps := make([]evalFunc, len(nodes))
	for i, n := range nodes {
		steps[i] = b.build(n)
	}
	return steps
}

func (b *builder) variable(n *ast.IdentifierNode) evalFunc {
	if v := variables[n.Value]; v != nil {
		return func(e *evaluation) any { return v(e, n) }
	}
	return b.refuse(n, "%s is a function: it needs parentheses", n.Value)
}

func (b *builder) list(n *ast.ArrayNode) evalFunc {
	steps := b.all(n.Nodes)
	return func(e *evaluation) any {
		e.alloc(n, itemBytes*len(steps))
		out := make([]any, len(steps))
		for i, s := range steps {
			out[i] = s(e)
		}
		return out
	}
}

func (b *builder) object(n *ast.MapNode) evalFunc {
	var names, values []evalFunc
	for _, pair := range n.Pairs {
		p := pair.(*ast.PairNode)
		names, values = append(names, b.build(p.Key)), append(values, b.build(p.Value))
	}
	return func(e *evaluation) any {
		e.alloc(n, objectBytes+nameBytes*len(names))
		out := make(map[string]any, len(names))
		for i := range names {
			out[e.name(n, names[i](e))] = values[i](e)
		}
		return out
	}
}

// name converts a value to an object member name, and charges the cost of hashing the name to the evaluation's budget.
func (e *evaluation) name(at ast.Node, v any) string {
	name := textOf(at, v)
	e.work(at, len(name))
	return name
}

// missing is the panic value of ?. when its left operand is nil. It skips the rest of the chain.
type missing struct{}

func (b *builder) chain(n *ast.ChainNode) evalFunc {
	inner := b.build(n.Node)
	return func(e *evaluation) (out any) {
		defer func() {
			if v := recover(); v != nil && v != (missing{}) {
				panic(v)
			}
		}()
		return inner(e)
	}
}

// member compiles a member access such as json.total, headers["region"] or json.items[0]. A missing member is nil, or "" in headers.
func (b *builder) member(n *ast.MemberNode) evalFunc {
	of, property := b.build(n.Node), b.build(n.Property)
	return func(e *evaluation) any {
		from := of(e)
		if from == nil && n.Optional {
			panic(missing{})
		}
		switch from := from.(type) {
		case map[string]any:
			return from[e.name(n.Property, property(e))]
		case map[string]string:
			return from[e.name(n.Property, property(e))]
		case []any:
			at := indexOf(n.Property, property(e))
			if at < 0 {
				at += len(from)
			}
			if at < 0 || at >= len(from) {
				return nil
			}
			return from[at]
		}
		panic(failed(n, "cannot access a field or element of %s", kindOf(from)))
	}
}

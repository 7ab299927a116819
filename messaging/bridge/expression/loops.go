package expression

import (
	"encoding/json"

	"github.com/expr-lang/expr/ast"
)

// loops are the functions that iterate over a list.
var loops = map[string]func(*loopCall) any{
	"all":    func(l *loopCall) any { return l.first(false) < 0 },
	"any":    func(l *loopCall) any { return l.first(true) >= 0 },
	"none":   func(l *loopCall) any { return l.first(true) < 0 },
	"find":   find,
	"filter": filter,
	"map":    mapped,
	"count":  func(l *loopCall) any { return number(len(filter(l).([]any))) },
	"sum":    sum,
}

// loopCall is a call of a loop function: the list, and the body to evaluate for each element.
type loopCall struct {
	*evaluation
	at   *ast.BuiltinNode
	list []any
	body evalFunc // if nil, the element itself is used
	cost int      // cost of body per element
}

// stepWork is the approximate cost of one node per iteration, in ns.
const stepWork = 50

func (b *builder) loop(n *ast.BuiltinNode) evalFunc {
	of, before := b.build(n.Arguments[0]), b.nodes
	var body evalFunc
	if len(n.Arguments) > 1 {
		p, is := n.Arguments[1].(*ast.PredicateNode)
		if !is || len(n.Arguments) > 2 {
			return b.refuse(n, "%s() takes a list and one expression", n.Name)
		}
		body = b.build(p.Node)
	}
	f, cost := loops[n.Name], stepWork*(1+b.nodes-before)
	return func(e *evaluation) any {
		list := listOf(n.Arguments[0], of(e))
		outer := e.item
		defer func() { e.item = outer }()
		return f(&loopCall{e, n, list, body, cost})
	}
}

// value evaluates the body for element i.
func (l *loopCall) value(i int) any {
	l.work(l.at, l.cost)
	l.item = l.list[i]
	if l.body == nil {
		return l.item
	}
	return l.body(l.evaluation)
}

// first returns the index of the first element for which the condition evaluates to the given value, or -1 if there is none.
func (l *loopCall) first(is bool) int {
	for i := range l.list {
		if isTrue(l.at, l.value(i)) == is {
			return i
		}
	}
	return -1
}

func find(l *loopCall) any {
	if i := l.first(true); i >= 0 {
		return l.list[i]
	}
	return nil
}

func filter(l *loopCall) any {
	out := []any{}
	for i, v := range l.list {
		if isTrue(l.at, l.value(i)) {
			l.alloc(l.at, 2*itemBytes)
			out = append(out, v)
		}
	}
	return out
}

func mapped(l *loopCall) any {
	l.alloc(l.at, itemBytes*len(l.list))
	out := make([]any, len(l.list))
	for i := range l.list {
		out[i] = l.value(i)
	}
	return out
}

func sum(l *loopCall) any {
	total := json.Number("0")
	for i := range l.list {
		total = l.calculate(l.at, "+", total, numberOf(l.at, l.value(i)))
	}
	return total
}

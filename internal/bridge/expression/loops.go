package expression

import (
	"encoding/json"

	"github.com/expr-lang/expr/ast"
)

// loops are the functions that look at each element of a list.
var loops = map[string]func(*looping) any{
	"all":    func(l *looping) any { return l.first(false) < 0 },
	"any":    func(l *looping) any { return l.first(true) >= 0 },
	"none":   func(l *looping) any { return l.first(true) < 0 },
	"find":   find,
	"filter": filter,
	"map":    mapped,
	"count":  func(l *looping) any { return number(len(filter(l).([]any))) },
	"sum":    sum,
}

// looping is a list, and what a loop does with its elements.
type looping struct {
	*evaluation
	at   *ast.BuiltinNode
	list []any
	body step // nil: the element itself
	cost int  // of body, for one element
}

// stepWork is about how long a step of a loop takes, in ns.
const stepWork = 50

func (b *builder) loop(n *ast.BuiltinNode) step {
	of, before := b.build(n.Arguments[0]), b.nodes
	var body step
	if len(n.Arguments) > 1 {
		p, is := n.Arguments[1].(*ast.PredicateNode)
		if !is || len(n.Arguments) > 2 {
			return b.refuse(n, "%s() takes a list and one expression here", n.Name)
		}
		body = b.build(p.Node)
	}
	f, cost := loops[n.Name], stepWork*(1+b.nodes-before)
	return func(e *evaluation) any {
		list := listOf(n.Arguments[0], of(e))
		outer := e.item
		defer func() { e.item = outer }()
		return f(&looping{e, n, list, body, cost})
	}
}

// value returns what the expression says of an element.
func (l *looping) value(i int) any {
	l.work(l.at, l.cost)
	l.item = l.list[i]
	if l.body == nil {
		return l.item
	}
	return l.body(l.evaluation)
}

// first returns the place of the first element for which the condition is so, -1 for none.
func (l *looping) first(is bool) int {
	for i := range l.list {
		if isTrue(l.at, l.value(i)) == is {
			return i
		}
	}
	return -1
}

func find(l *looping) any {
	if i := l.first(true); i >= 0 {
		return l.list[i]
	}
	return nil
}

func filter(l *looping) any {
	out := []any{}
	for i, v := range l.list {
		if isTrue(l.at, l.value(i)) {
			l.make(l.at, 2*itemBytes)
			out = append(out, v)
		}
	}
	return out
}

func mapped(l *looping) any {
	l.make(l.at, itemBytes*len(l.list))
	out := make([]any, len(l.list))
	for i := range l.list {
		out[i] = l.value(i)
	}
	return out
}

func sum(l *looping) any {
	total := json.Number("0")
	for i := range l.list {
		total = l.calculate(l.at, "+", total, numberOf(l.at, l.value(i)))
	}
	return total
}

package expression

import (
	"fmt"

	"github.com/expr-lang/expr/ast"
)

// The time and memory budgets of an evaluation. Both grow with the sizes of the message and the expression. An expression stays within
// budget even if each of its parts scans the whole message or a whole list. Nested loops over a long list exceed the budget.
const (
	baseWork     = 10_000_000 // about 10 ms
	baseBytes    = 4 << 20
	workPerByte  = 100
	bytesPerByte = 40 // enough for the decoded JSON of a message
	// maxValue is the size of the largest value that expressions read.
	maxValue = 8 << 20
)

// Approximate memory costs of the parts of a value, and time costs per byte of matching, number parsing and arithmetic.
const (
	itemBytes   = 16
	objectBytes = 300
	nameBytes   = 40
	matchWork   = 50
	parseWork   = 5
	digitWork   = 50
)

// evaluation is the state of evaluating one expression on one message.
type evaluation struct {
	*Message
	item any // the current element of a loop

	readJSON bool // the expression has read the variable json
	replaced bool // invalid UTF-8 was replaced with U+FFFD

	workLeft, bytesLeft int
}

func (ex *Expression) on(m *Message) *evaluation {
	size := len(m.Value)
	return &evaluation{Message: m, workLeft: baseWork + (workPerByte+ex.nodes)*size, bytesLeft: baseBytes + (bytesPerByte+ex.nodes)*size}
}

// work charges about n nanoseconds to the time budget. Call it before doing the work.
func (e *evaluation) work(at ast.Node, n int) {
	e.workLeft -= n
	if e.workLeft < 0 {
		panic(failed(at, "the expression exceeded its computation limit for this message"))
	}
}

// alloc charges n bytes to the memory budget. Call it before allocating.
func (e *evaluation) alloc(at ast.Node, n int) {
	e.work(at, n/4)
	e.bytesLeft -= n
	if e.bytesLeft < 0 {
		panic(failed(at, "the expression exceeded its memory limit for this message"))
	}
}

// failure is the panic value of a failed evaluation.
type failure struct{ *Error }

func failed(at ast.Node, format string, args ...any) failure {
	return failure{&Error{at.Location().From + 1, fmt.Sprintf(format, args...)}}
}

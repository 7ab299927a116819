package messaging

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/millrace-io/millrace/internal/clip"
)

// describedError is a handler's error, with the text for logs, job status and dead letters.
type describedError struct {
	text string
	err  error
}

func (e *describedError) Error() string { return e.text }
func (e *describedError) Unwrap() error { return e.err }

// panicError is the panic of a handler. It does not wrap the value, whose class must not apply.
type panicError struct {
	value any
	stack []byte
}

// newPanicError must be called by the deferred function that has recovered the value.
func newPanicError(value any) error { return &panicError{value, debug.Stack()} }

func (e *panicError) Error() string { return fmt.Sprintf("panic: %v", e.value) }

// examine returns the class and the description of a handler's error. The error's methods can panic,
// as those of a nil *os.PathError do. It is then replaced, so that nothing calls them again.
func (s *session) examine(err error) (class Class, described error) {
	defer func() {
		if v := recover(); v != nil {
			described = fmt.Errorf("the handler's error of type %T is or wraps an invalid value, such as a nil pointer: %v", err, v)
		}
	}()
	class = s.Classify(err)
	_, _ = errors.Is(err, ErrDeliveries), errors.As(err, new(*delayedError)) // call the methods Is and As
	return class, describe(err)
}

// describe gives err a text of at most maxCause bytes, which includes its root causes even if
// err omits them, or is too long. The stack of a panic comes last, because displays cut the end.
func describe(err error) error {
	const maxRoot = 256
	text := fmt.Sprint(err) // unlike err.Error, this accepts a nil pointer
	kept := clip.Text(text, maxCause/2)
	var causes string
	for _, root := range rootCauses(err) {
		cause := clip.Text(fmt.Sprint(root), maxRoot)
		if !strings.Contains(kept, cause) && len(causes) < maxCause/4 {
			causes += "\ncaused by: " + cause
		}
	}
	text = clip.Text(text, maxCause-len(causes)) + causes

	if panicked, is := errors.AsType[*panicError](err); is {
		text = clip.Text(text+"\n"+string(panicked.stack), maxCause)
	}
	return &describedError{strings.Clone(text), err}
}

// rootCauses returns the errors in the tree of err that wrap no other.
func rootCauses(err error) (roots []error) {
	switch e := err.(type) {
	case *panicError:
		value, _ := e.value.(error)
		roots = rootCauses(value)
	case interface{ Unwrap() error }:
		roots = rootCauses(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			roots = append(roots, rootCauses(inner)...)
		}
	}
	if roots == nil && err != nil {
		return []error{err}
	}
	return roots
}

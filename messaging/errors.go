package messaging

import (
	"errors"
	"io"
	"net"
	"syscall"
	"time"
)

// Class determines how a message is treated after an error.
type Class int

// The error classes.
const (
	Failed    Class = iota // retry; the attempt counts
	Hopeless               // a retry would not help: dead-letter the message at once
	Blameless              // a service is down, regardless of the message: retry; the attempt does not count
)

var (
	// ErrUnconfirmed means that Publish returned before the broker had confirmed all messages. Some may have been stored.
	ErrUnconfirmed = errors.New("not all messages were confirmed")
	// ErrUnordered is wrapped by the permanent error for a message with a Key, if its topic is sharded
	// without a KEY. The topic is at fault, and not the message.
	ErrUnordered = errors.New("the topic cannot keep the order of a Key")
	// ErrLeaseLost is the cause with which a handler's context is cancelled when its message was redelivered to another member.
	ErrLeaseLost = errors.New("lease lost: the message was redelivered to another consumer")
	// ErrDrain is the cause with which a handler's context is cancelled when it has not returned within Consumer.Drain after a
	// shutdown.
	ErrDrain = errors.New("the consumer stopped before all handlers had returned")
	// ErrCancelled is the cause with which a handler's context is cancelled after Queue.Abort.
	ErrCancelled = errors.New("the job was cancelled")
	// ErrTimeout is wrapped by the cause with which a handler's context is cancelled after Consumer.Timeout.
	ErrTimeout = errors.New("timed out")
	// ErrStuck is returned by Consumer.Run if handlers that ignore Timeout prevent all work.
	ErrStuck = errors.New("all handlers have ignored their timeout: restart the process")
	// ErrDeliveries is the dead-letter cause for a message whose handlers never returned because their processes crashed.
	ErrDeliveries = errors.New("delivered too often, and never finished")
	// ErrNoRoute is returned by a Router for a message that no pattern matches.
	ErrNoRoute = errors.New("no handler for this message")
	// ErrNoEvent is returned for a message that is not a CloudEvent.
	ErrNoEvent = errors.New("the message is not a CloudEvent")
	// ErrRunning is returned by Managed.Start if it is already running.
	ErrRunning = errors.New("already running")
)

// PartialError is the error of a Publish that has stored some of its messages, for example until a
// topic was full. Stored[i] is true if message i is confirmed; the others may have been stored too.
type PartialError struct {
	// Broker has confirmed the messages, and must be comparable. A Producer ignores Stored if it called
	// another broker, because a wrapper may have changed the list, or have further destinations.
	Broker Broker
	Stored []bool
	Err    error
}

// Error returns the text of Err.
func (e *PartialError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *PartialError) Unwrap() error { return e.Err }

// UncertainError is the error of an attempt that may have stored messages. The broker recognizes them
// as duplicates only for the duration Window.
type UncertainError struct {
	Window time.Duration
	Err    error
}

// Error returns the text of Err.
func (e *UncertainError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *UncertainError) Unwrap() error { return e.Err }

// classifiedError is an error with an explicit class.
type classifiedError struct {
	error
	class Class
}

func (c *classifiedError) Unwrap() error { return c.error }

// Permanent marks err as permanent (class Hopeless), so that it is not retried. Broker implementations use it for errors that an
// operator must fix, such as missing permissions.
func Permanent(err error) error { return withClass(err, Hopeless) }

// Unavailable marks err as caused by an outage (class Blameless): the message is retried, and the attempt does not count.
func Unavailable(err error) error { return withClass(err, Blameless) }

func withClass(err error, class Class) error {
	if err == nil {
		return nil
	}
	return &classifiedError{err, class}
}

// Classify returns the class set by the outermost Permanent or Unavailable in err's chain. Without either, a refused or lost
// connection is Blameless (retried without counting the attempt), and any other error is Failed (retried, and counted).
func Classify(err error) Class {
	if c, is := errors.AsType[*classifiedError](err); is {
		return c.class
	}
	if op := new(net.OpError); errors.As(err, &op) && !op.Timeout() {
		return Blameless
	}
	for _, lost := range []error{syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EPIPE, io.ErrUnexpectedEOF} {
		if errors.Is(err, lost) {
			return Blameless
		}
	}
	return Failed
}

// ClassifyMarked is like Classify, but treats a refused or lost connection as Failed. As
// Consumer.Classify, it keeps one unreachable service from pausing the messages for all others.
func ClassifyMarked(err error) Class {
	if c, is := errors.AsType[*classifiedError](err); is {
		return c.class
	}
	return Failed
}

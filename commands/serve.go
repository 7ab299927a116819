package commands

import (
	"time"
)

// ServeCall is one run of an Own, Deferred or Barrier command. Such a command concerns the
// connection or the node, not the state of a partition.
type ServeCall struct {
	Command *Command
	Args    [][]byte
	Session Session
	Node    Node
	Table   *Table
	// Out is the buffer to which the command appends its reply. A command that appends
	// nothing has no reply, like CLIENT REPLY OFF.
	Out []byte
	// Later is for a command whose reply comes from another goroutine. Serve calls it and
	// appends nothing. The function that Later returns must be called with the reply, once,
	// from any goroutine. After a Barrier command, the session runs no other command before
	// that. The ServeCall is valid only until Serve returns, so the goroutine must not use
	// it.
	Later func() func(reply []byte)
	// Parts takes the beginning of a reply that is too long for memory. The goroutine may keep it, and use it until it passes the end
	// to the function of Later. An empty end closes the connection.
	Parts interface {
		// FillPart waits until the part before has been sent. It returns false when the client is gone.
		FillPart(part []byte) bool
	}
	// InExec says that the command runs in a transaction.
	InExec bool
	// Asleep is how long the command will do nothing, in another goroutine. That counts as
	// run time.
	Asleep time.Duration
}

// Background runs a function that may wait in another goroutine, and sends the client its reply or its error. An error without a
// code gets the code ERR.
func (c *ServeCall) Background(run func() ([]byte, error)) {
	fill := c.Later()
	go func() {
		reply, err := run()
		if err != nil {
			reply = AppendError(nil, WithCode(err))
		}
		fill(reply)
	}()
}

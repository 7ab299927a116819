package api

import (
	"context"
	"errors"
	"testing"

	"google.golang.org/grpc"
)

// lostStream is a call whose connection has just failed. Contexts derived from its own are not canceled yet.
type lostStream struct {
	grpc.ServerStream
	ctx *unpropagated
}

var errLost = errors.New("connection lost")

func (s lostStream) Context() context.Context { return s.ctx }

func (s lostStream) SendMsg(any) error { return errLost }

func (s lostStream) RecvMsg(any) error {
	s.ctx.err = context.Canceled
	close(s.ctx.done)
	return errLost
}

// unpropagated is a context that never cancels its children.
type unpropagated struct {
	context.Context
	done chan struct{}
	err  error
}

func (c *unpropagated) Done() <-chan struct{} { return c.done }

func (c *unpropagated) Err() error { return c.err }

func (c *unpropagated) AfterFunc(func()) (stop func() bool) { return func() bool { return true } }

func TestDisconnectIsKnownWhenItsErrorIsReturned(t *testing.T) {
	for name, use := range map[string]func(grpc.ServerStream, any) error{
		"receive": grpc.ServerStream.RecvMsg,
		"send":    grpc.ServerStream.SendMsg,
	} {
		t.Run(name, func(t *testing.T) {
			a := &API{serving: t.Context()}
			lost := lostStream{ctx: &unpropagated{Context: context.Background(), done: make(chan struct{})}}
			_ = a.stream(nil, lost, func(_ any, s grpc.ServerStream) error {
				err := use(s, nil)
				if !endedByClient(s.Context()) {
					t.Errorf("after %q, the call does not count as ended by its client", err)
				}
				return err
			})
		})
	}
}

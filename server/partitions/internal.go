package partitions

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// LogUsers changes users, which are part of partition 0's state. It blocks until the change is applied locally and visible in
// Options.Users.
func (s *Set) LogUsers(changes ...commands.UserChange) error {
	return s.LogUsersCommand(nil, commands.ChangeUsers(changes...))
}

// LogUsersCommand is like LogUsers for any internal command that concerns users. It also returns when
// stop is closed. stop may be nil.
func (s *Set) LogUsersCommand(stop <-chan struct{}, args [][]byte) error {
	err := s.logInternal(stop, s.All()[:1], "changing users", args)
	if err != nil && err.Error() == commands.ErrUserChanged.Error() {
		return commands.ErrUserChanged // the reply carries only the error's text
	}
	return err
}

// logInternal proposes an internal command to the given partitions, and blocks until all have applied it or stop is closed. stop may
// be nil. what names the command in errors.
func (s *Set) logInternal(stop <-chan struct{}, in []*Partition, what string, args [][]byte) error {
	if err := s.Allows(s.o.Table.InternalLevel(args), what); err != nil {
		return err
	}
	done := make(reply, len(in))
	for _, pt := range in {
		pt.SubmitInternal(&replication.Request{Args: args, To: done})
	}
	return s.await(stop, done)
}

// await blocks until it has received cap(done) replies, stop is closed, or the node fails.
func (s *Set) await(stop <-chan struct{}, done reply) error {
	var errs []error
	for range cap(done) {
		_, err := s.receive(stop, done)
		if err == errStopping || err == errFailed {
			return err
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

var (
	errStopping = errors.New("the node is stopping")
	errFailed   = errors.New("the node has failed")
)

// receive is like await for one reply. It returns an error reply as an error.
func (s *Set) receive(stop <-chan struct{}, done reply) ([]byte, error) {
	select {
	case text := <-done:
		if commands.IsError(text) {
			return nil, errors.New(strings.TrimSpace(string(text[1:])))
		}
		return text, nil
	case <-stop:
		return nil, errStopping
	case <-s.o.Broken:
		return nil, errFailed
	}
}

// reply receives the replies of internal commands. It is buffered for all of them, so Fill never blocks.
type reply chan []byte

// Fill implements replication.Replier.
func (r reply) Fill(_ replication.Outcome, b []byte) { r <- bytes.Clone(b) }

// Propose appends internal commands to the log, and blocks until they are applied.
func (pt *Partition) Propose(ctx context.Context, requests ...*replication.Request) error {
	done := make(reply, len(requests))
	for _, r := range requests {
		r.To = done
		pt.SubmitInternal(r)
	}
	return pt.set.await(ctx.Done(), done)
}

// Barrier proposes a no-op, and blocks until the replica has applied it.
func (pt *Partition) Barrier(ctx context.Context) error {
	done := make(reply, 1)
	pt.Submit([]*replication.Request{{SlotsVersion: replication.AnySlots, Exec: []*replication.Request{}, To: done}})
	return pt.set.await(ctx.Done(), done)
}

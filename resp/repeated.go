package resp

import (
	"bytes"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// repeatedReply replaces the error of a cluster client's command if another node has already run the
// same command (see commands.Repetition).
type repeatedReply struct{ *slot }

// Fill implements replication.Replier.
func (r repeatedReply) Fill(o replication.Outcome, reply []byte) {
	switch repetition := r.command.Repeated(r.args, reply); {
	case repetition == nil:
		r.slot.Fill(o, reply)
	case repetition.Sources == nil:
		r.slot.Fill(o, repetition.Success)
	default:
		go libraryCheck{r.slot, repetition, bytes.Clone(reply)}.submit() // the caller may hold a partition's lock
	}
}

// libraryCheck reads the libraries, to decide the reply to a repeated command.
type libraryCheck struct {
	slot       *slot
	repetition *commands.Repetition
	failure    []byte
}

func (c libraryCheck) submit() {
	srv, args := c.slot.session.server, commands.ListLibraries()
	list := &replication.Request{Op: srv.table.Named(args), Args: args, Keys: new(commands.Keys), Kind: replication.Read, Proto: wire.RESP2, To: c}
	if err := srv.router.Route(list); err != nil {
		c.Fill(replication.NotRun, nil)
		srv.Flush()
		return
	}
	srv.router.Submit([]*replication.Request{list})
}

// Fill implements replication.Replier.
func (c libraryCheck) Fill(_ replication.Outcome, list []byte) {
	switch {
	case c.repetition.ConfirmedBy(list):
		c.slot.Fill(replication.Ran, c.repetition.Success)
	case commands.IsError(list):
		c.slot.Fill(replication.NotRun, list)
	default:
		c.slot.Fill(replication.Ran, c.failure)
	}
}

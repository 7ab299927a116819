package resp

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// A partition returns an XADD because of a topic, and the session retries it (unresolved.go). If the topic
// is deleted or its shard recreated in between, a later XADD that was already in flight can succeed. A
// retry would then store the entries out of order, so the returned command fails instead.

var errOvertaken = errors.New("TRYAGAIN the topic was deleted or flushed, and a later XADD of this connection has already run: " +
	"the entry was not added")

// returnedAdds holds the streams with XADDs that wait for their retry. The caller holds the session's lock.
type returnedAdds map[keyspace.StreamName]returnedAdd

type returnedAdd struct {
	count     int
	overtaken bool
}

// appends reports whether a command adds an entry to the stream in its first argument.
func appends(cmd *commands.Command) bool {
	return cmd != nil && cmd.Entries.Depends == commands.OnLastID
}

func (sl *slot) stream() keyspace.StreamName {
	return keyspace.StreamName{DB: sl.req.DB, Name: string(sl.args[1])}
}

// add records a request that a partition has returned.
func (r *returnedAdds) add(sl *slot) {
	if !appends(sl.command) {
		return
	}
	if *r == nil {
		*r = returnedAdds{}
	}
	stream := sl.stream()
	(*r)[stream] = returnedAdd{(*r)[stream].count + 1, (*r)[stream].overtaken}
}

// ran records the reply of a command that follows all returned ones.
func (r returnedAdds) ran(cmd *commands.Command, db int, args [][]byte, reply []byte) {
	if len(r) > 0 && !commands.IsError(reply) && !commands.IsNull(reply) {
		r.stored(cmd, db, args)
	}
}

// stored is ran for a command that has succeeded.
func (r returnedAdds) stored(cmd *commands.Command, db int, args [][]byte) {
	if !appends(cmd) {
		return
	}
	stream := keyspace.StreamName{DB: db, Name: string(args[1])}
	if add, ok := r[stream]; ok {
		r[stream] = returnedAdd{add.count, true}
	}
}

// remove forgets a request that is about to be retried, and reports whether it was overtaken.
func (r returnedAdds) remove(sl *slot) (overtaken bool) {
	if len(r) == 0 || !appends(sl.command) {
		return false
	}
	stream := sl.stream()
	add := r[stream]
	if add.count > 1 {
		r[stream] = returnedAdd{add.count - 1, add.overtaken}
	} else {
		delete(r, stream)
	}
	return add.overtaken
}

// mayBeOvertaken reports whether a returned request must wait for the outcome of later ones. The caller
// holds the session's lock.
func (sl *slot) mayBeOvertaken() bool {
	if !appends(sl.command) {
		return false
	}
	for later := sl.next; later != nil; later = later.next {
		if later.state != slotWaiting {
			continue
		}
		if later.req.Sequence || later.run != nil || later.command.Class == commands.Transact ||
			appends(later.command) && string(later.args[1]) == string(sl.args[1]) {
			return true
		}
	}
	return false
}

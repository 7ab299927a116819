package resp

import (
	"errors"
	"slices"
	"strings"
	"unsafe"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// transaction holds the commands queued since MULTI. Only the session's owner uses it. It is nil
// outside MULTI, which all methods except add accept.
type transaction struct {
	queue []*queued
	size  int  // total size of their arguments, in bytes
	bad   bool // a command was rejected, so EXEC runs nothing
	grows bool // a command may need memory, so EXEC is rejected when out of memory
	// fieldsets is the state of the connection's fieldsets after the queued commands. It is nil if no queued command uses them.
	fieldsets *commands.Fieldsets
}

// queued is one command of a transaction. It later holds the command's reply.
type queued struct {
	slot  // not in the session's queue; Fill is overridden
	reply []byte
	note  []byte // the fields of a HIMPORT SET
	own   bool   // a connection or node command, which runs in the session instead of a partition
	db    int    // the database that is selected after the command
}

// Fill implements replication.Replier. A transaction's replies are buffered until EXEC replies, so the output limit applies to their
// total: a short transaction can request the same large value a thousand times.
func (q *queued) Fill(_ replication.Outcome, reply []byte) {
	s := q.session
	if len(reply) > 0 && reply[0] == '-' {
		q.stats.Failed.Add(1)
		s.server.errors.count(reply)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.replies.gather(len(reply)) {
		q.reply = append(q.reply[:0], reply...)
	}
}

// Multi implements commands.Session.
func (s *Session) Multi() bool {
	if s.tx != nil {
		return false
	}
	s.tx = &transaction{}
	s.updateInfo(func(i *sessionInfo) { i.inMulti = true })
	return true
}

// Discard implements commands.Session.
func (s *Session) Discard() bool {
	if s.tx == nil {
		return false
	}
	s.endTransaction()
	return true
}

func (s *Session) endTransaction() {
	s.tx = nil
	s.updateInfo(func(i *sessionInfo) {
		i.inMulti, i.queued, i.queuedBytes = false, 0, 0
		s.watches.clear()
	})
}

// refusedInMulti marks the transaction as failed after a command was rejected, and returns the error to send. As in Redis, a rejected
// EXEC discards the transaction with its own error, and drops the watches even outside a transaction.
func (s *Session) refusedInMulti(args [][]byte, err error) error {
	s.tx.fail()
	if c := s.server.table.Lookup(args[0]); c == nil || c.Class != commands.Transact {
		return err
	}
	s.endTransaction()
	if _, elsewhere := err.(redirection); elsewhere {
		return err
	}
	return errors.New("EXECABORT Transaction discarded because of: " + strings.TrimPrefix(err.Error(), "ERR "))
}

// needsMemory reports whether a command is rejected when maxmemory is reached. This applies to commands that may need more memory, and
// to EXEC if a queued command may. The queue itself is limited by client-query-buffer-limit.
func (tx *transaction) needsMemory(cmd *commands.Command) bool {
	return cmd.Flags&commands.DenyOOM != 0 || tx != nil && tx.grows && cmd.Class == commands.Transact
}

// enqueueInMulti queues a command of a transaction.
func (s *Session) enqueueInMulti(sl *slot) {
	if sl.command.Flags&commands.NoMulti != 0 {
		s.reject(sl, s.refusedInMulti(sl.args, commands.ErrNotInMulti))
		return
	}
	q := &queued{}
	q.command, q.stats, q.session, q.size = sl.command, sl.stats, s, sl.size
	sl.detach(s.pool)
	q.args, q.keys = sl.args, sl.keys
	sl.args, sl.keys = nil, commands.Keys{} // the slot is reused before EXEC
	s.tx.add(q, &s.fieldsets)
	s.updateInfo(func(i *sessionInfo) { i.queued, i.queuedBytes = len(s.tx.queue), s.tx.size })
	if int64(s.tx.size) > s.server.limits.Load().ClientQueryBuffer {
		s.server.log.Warn("closed client that exceeded client-query-buffer-limit", "code", "client-query-buffer-limit", "client", s.remote)
		s.stats.QueryLimit.Add(1)
		s.endTransaction()
		s.end = aborting
		sl.silent = true // the slot is already in the queue, and must not block it
	}
	s.fresh.answer(sl, wire.AppendSimple(s.pool.scratch[:0], "QUEUED"))
}

// add queues a command. fieldsets are the connection's, which add does not change.
func (tx *transaction) add(q *queued, fieldsets *commands.Fieldsets) {
	q.own = q.command.Class != commands.Log && q.command.Class != commands.Read
	if q.command.Has(commands.UsesFieldsets) {
		if tx.fieldsets == nil {
			tx.fieldsets = fieldsets.Clone()
		}
		q.note = tx.fieldsets.Predict(q.command, q.args)
		tx.size += len(q.note) // the log entry contains the field names once per HIMPORT SET
	}
	tx.queue = append(tx.queue, q)
	tx.grows = tx.grows || q.command.Flags&commands.DenyOOM != 0
	tx.size += q.size + int(unsafe.Sizeof(queued{})) + len(q.args)*int(unsafe.Sizeof([]byte{}))
}

// fail records that a command was rejected.
func (tx *transaction) fail() {
	if tx != nil {
		tx.bad = true
	}
}

// contains reports whether a queued command matches.
func (tx *transaction) contains(match func(*commands.Command) bool) bool {
	return tx != nil && slices.ContainsFunc(tx.queue, func(q *queued) bool { return match(q.command) })
}

// hashSlot returns the hash slot of the queued commands, if any has keys, and whether a replica may
// serve them all. readOnly is set after READONLY.
func (tx *transaction) hashSlot(readOnly bool) (slot uint16, keyed, replica bool, err error) {
	if tx == nil {
		return 0, false, false, nil
	}
	replica = true
	for _, q := range tx.queue {
		at, found, err := commands.SlotOf(q.args, q.keys.Of(q.command, q.args))
		switch {
		case err != nil || found && keyed && at != slot:
			return 0, false, false, redirection{commands.ErrCrossSlot}
		case found:
			slot, keyed = at, true
			replica = replica && replicaServes(q.command, readOnly)
		}
	}
	return slot, keyed, replica, nil
}

package resp

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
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

	// Memory for further commands, so that a long transaction needs few allocations.
	spareCommands []queued
	spareArgs     [][]byte
	spareBytes    []byte
}

// maxSpare limits the bytes of each kind of spare memory.
const maxSpare = 16 << 10

// newQueued returns a command with a copy of the arguments.
func (tx *transaction) newQueued(args [][]byte) *queued {
	expected, size := len(tx.queue), 0 // as many commands again
	for _, a := range args {
		size += len(a)
	}
	q, own := &carve(&tx.spareCommands, 1, expected)[0], carve(&tx.spareBytes, size, expected)
	q.args = carve(&tx.spareArgs, len(args), expected)
	for i, a := range args {
		n := copy(own, a)
		q.args[i], own = own[:n:n], own[n:]
	}
	return q
}

// carve removes n elements from spare. If it has fewer, carve first allocates them, and some more times as many.
func carve[T any](spare *[]T, n, more int) []T {
	if len(*spare) < n {
		*spare = make([]T, n+min(n*more, maxSpare/int(unsafe.Sizeof(*new(T)))))
	}
	taken := (*spare)[:n:n]
	*spare = (*spare)[n:]
	return taken
}

// needsMemory reports whether a command is rejected when maxmemory is reached. This applies to commands that may need more memory, and
// to EXEC if a queued command may. The queue itself is limited by client-query-buffer-limit.
func (tx *transaction) needsMemory(cmd *commands.Command, args [][]byte) bool {
	return cmd.NeedsMemory(args) || tx != nil && tx.grows && cmd.Class == commands.Transact
}

// add queues a command. fieldsets are the connection's, which add does not change.
func (tx *transaction) add(q *queued, fieldsets *commands.Fieldsets) {
	q.own = !q.command.NeedsPartition()
	if q.command.Has(commands.UsesFieldsets) {
		if tx.fieldsets == nil {
			tx.fieldsets = fieldsets.Clone()
		}
		q.note = tx.fieldsets.Predict(q.command, q.args)
		tx.size += len(q.note) // the log entry contains the field names once per HIMPORT SET
	}
	tx.queue = append(tx.queue, q)
	tx.grows = tx.grows || q.command.NeedsMemory(q.args)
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
	var common slotOfKeys
	replica = true
	for _, q := range tx.queue {
		found, err := common.add(&q.slot)
		if err != nil {
			return 0, false, false, err
		}
		replica = replica && (!found || replicaServes(q.command, readOnly))
	}
	return common.slot, common.known, replica, nil
}

// slotOfKeys is the hash slot that all keys of a transaction must have if its client is redirected.
type slotOfKeys struct {
	slot  uint16
	known bool
}

// add checks the keys of a command, and reports whether it has any.
func (k *slotOfKeys) add(sl *slot) (found bool, err error) {
	at, found, err := commands.SlotOf(sl.args, sl.keys.Of(sl.command, sl.args))
	if err != nil || found && k.known && at != k.slot {
		return false, redirection{commands.ErrCrossSlot}
	}
	if found {
		k.slot, k.known = at, true
	}
	return found, nil
}

// watchSet holds the versions of the watched keys. It changes under the session's lock. No command
// runs while a WATCH is unanswered, so EXEC may read it without the lock.
type watchSet struct {
	keys  []replication.Watched
	has   map[watchedAt]bool // one entry for each of keys
	bytes int                // approximate memory
}

func (ws *watchSet) clear() { *ws = watchSet{} }

// add adds a watched key. If a key is watched twice, the first version is kept.
func (ws *watchSet) add(w replication.Watched) {
	at := watchedAt{w.DB, string(w.Key)}
	if ws.has[at] {
		return
	}
	if ws.has == nil {
		ws.has = make(map[watchedAt]bool)
	}
	ws.has[at] = true
	ws.keys = append(ws.keys, w)
	ws.bytes += 2*len(w.Key) + perWatchedKey
}

// watchedAt identifies a watched key by database and name.
type watchedAt struct {
	db  int
	key string
}

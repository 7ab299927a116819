package redisimport

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/rdb"
)

// Restoring the postponed expiry times (deadlines) of a million keys takes seconds, which must not add to the write pause at the
// switchover. Deadlines that lie well after the switchover are therefore restored ahead of it. The other deadlines, and those of keys
// written in the meantime, are restored after the last command.

// The switchover must finish within this time after the first expiry times are restored. Otherwise keys could expire on the node too
// early.
const (
	switchTimeout       = 2 * time.Minute
	switchTimeoutPerKey = 100 * time.Microsecond // added for each key
)

var errTooSlow = errors.New("the cutover took too long: keys that still exist on the source may have expired on the node")

// postponed tracks the keys whose expiry times may have been shifted into the far future, and must be restored at the end of the
// import.
type postponed struct {
	owns         func(name string) bool // selects this loader's keys; other loaders restore the rest
	keys, fields bool                   // a key deadline, or a field deadline, has been postponed
	distant      bool                   // a field expires too late to be postponed, so postponing may have changed the order of deadlines
	candidates   map[dbKey]bool         // keys that may have a postponed deadline; nil means all keys
	// until is the time, in Unix ms by the node's clock, before which no restored deadline expires. It is 0 until the first restore.
	until int64
}

func ownsAll(string) bool { return true }

// recordDeadline records whether an expiry time returned by postpone was shifted, and so must be restored later.
func (p *postponed) recordDeadline(deadline int64, ofField bool) {
	p.keys = p.keys || keyWindow.contains(deadline)
	p.fields = p.fields || ofField && fieldWindow.contains(deadline)
	p.distant = p.distant || ofField && deadline != 0 && !fieldWindow.contains(deadline)
}

func (p *postponed) addCandidate(k dbKey) {
	if p.candidates != nil {
		p.candidates[k] = true
	}
}

// key records a key that is about to be written, and returns its postponed deadline.
func (p *postponed) key(k *rdb.FileKey) (int64, error) {
	if err := checkDeadlines(k); err != nil {
		return 0, err
	}
	p.addCandidate(dbKey{k.Database, string(k.Name)})
	if k.Deadline == 0 {
		return 0, nil
	}
	p.keys = true
	return keyWindow.postpone(k.Deadline)
}

// field returns the deadline to write for a hash field. The hash must have been accepted by p.key. p may be nil.
func (p *postponed) field(deadline int64) int64 {
	if p == nil {
		return min(deadline, maxFieldDeadline)
	}
	deadline, _ = fieldWindow.postpone(deadline)
	p.recordDeadline(deadline, true)
	return deadline
}

// recordCommand records the keys and the databases that a command writes.
func (l *Loader) recordCommand(c command, keys []keyRef) {
	for _, database := range c.otherDatabases() {
		l.databases[database] = true // Limits has checked it
	}
	if c.name == "SWAPDB" {
		l.postponed.candidates = nil
	}
	for _, k := range keys {
		l.postponed.addCandidate(k.dbKey)
	}
}

// restoreLateDeadlines restores the real expiry times that lie well after the expected end of the switchover. A repeated call has less
// to do: it checks only the keys that were skipped or written since the last call.
func (l *Loader) restoreLateDeadlines() error {
	if l.postponed.until == 0 {
		keys, err := l.keyCount()
		if err != nil {
			return err
		}
		now, err := l.now()
		if err != nil {
			return err
		}
		l.postponed.until = now + (switchTimeout + time.Duration(keys)*switchTimeoutPerKey).Milliseconds()
	}
	return l.restoreDeadlines(l.postponed.until)
}

// restoreAllDeadlines restores all remaining deadlines. No command with a deadline may follow.
func (l *Loader) restoreAllDeadlines() error {
	if l.postponed.until != 0 {
		now, err := l.now()
		if err != nil {
			return err
		}
		if now >= l.postponed.until {
			return errTooSlow
		}
	}
	return l.restoreDeadlines(0)
}

// now returns the node's time in Unix ms after it has run all commands that were sent.
func (l *Loader) now() (int64, error) {
	if err := l.wait(); err != nil { // TIME does not wait for the commands before it
		return 0, err
	}
	return millisecondsOf(l.do("TIME"))
}

// millisecondsOf converts the reply of TIME.
func millisecondsOf(reply *redis.Cmd) (int64, error) {
	parts, err := reply.Int64Slice()
	if err != nil {
		return 0, err
	}
	if len(parts) != 2 {
		return 0, fmt.Errorf("unexpected reply to TIME: %v", parts)
	}
	return parts[0]*1000 + parts[1]/1000, nil
}

// deadlineBatch is how many key or field deadlines are read per round trip.
const deadlineBatch = 10_000

// restoreDeadlines restores the real expiry times that are later than the given time, in Unix ms.
func (l *Loader) restoreDeadlines(after int64) error {
	candidates := l.postponed.candidates
	l.postponed.candidates = map[dbKey]bool{}
	restore := func(database int, names []string) error { return l.restoreKeyDeadlines(database, names, after) }
	var err error
	switch {
	case !l.postponed.keys && !l.postponed.fields:
	case candidates == nil:
		err = l.scan(l.postponed.owns, deadlineBatch, restore)
	default:
		err = inBatches(candidates, deadlineBatch, restore)
	}
	if err != nil {
		return fmt.Errorf("restore expiration times on the node: %w", err)
	}
	return l.wait()
}

// inBatches calls f with batches of the keys currently in the set, grouped by database.
func inBatches(keys map[dbKey]bool, size int, f func(database int, names []string) error) error {
	byDatabase := map[int][]string{}
	for k := range keys {
		byDatabase[k.database] = append(byDatabase[k.database], k.name)
	}
	for _, database := range slices.Sorted(maps.Keys(byDatabase)) {
		for names := range slices.Chunk(byDatabase[database], size) {
			if err := f(database, names); err != nil {
				return err
			}
		}
	}
	return nil
}

// forEachName returns one call for each key.
func forEachName(names []string, command string, args ...any) []call {
	calls := make([]call, len(names))
	for i, name := range names {
		calls[i] = append(call{command, name}, args...)
	}
	return calls
}

func (l *Loader) restoreKeyDeadlines(database int, names []string, after int64) error {
	if l.postponed.fields {
		if err := l.restoreHashDeadlines(database, names, after); err != nil {
			return err
		}
	}
	replies, err := l.batch(database, forEachName(names, "PEXPIRETIME"))
	if err != nil {
		return err
	}
	for i, name := range names {
		deadline, err := redisconn.Value(replies[i]).Int64()
		if err != nil {
			return err
		}
		if original, due := l.postponed.due(dbKey{database, name}, keyWindow, deadline, after); due {
			if err := l.send(call{"PEXPIREAT", name, original}, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// due returns the real expiry time for a postponed one, and whether to restore it now. If the real time is not later than the argument
// after, the key is remembered for a later pass.
func (p *postponed) due(k dbKey, w window, deadline, after int64) (original int64, due bool) {
	if !w.contains(deadline) {
		return 0, false
	}
	original = w.original(deadline)
	if original <= after {
		p.addCandidate(k)
	}
	return original, original > after
}

// restoreHashDeadlines restores the field deadlines of those keys that are hashes. Each iteration scans the next fields of all
// unfinished hashes.
func (l *Loader) restoreHashDeadlines(database int, names []string, after int64) error {
	const fieldsPerStep = 100
	scans := forEachName(names, "HSCAN", "0", "COUNT", fieldsPerStep, "NOVALUES")
	for len(scans) > 0 {
		replies, err := l.batch(database, scans)
		if err != nil {
			return err
		}
		var next, reads []call
		for i, reply := range replies {
			if hasCode(reply, errcode.WrongType) {
				continue
			}
			cursor, fields, err := scanResult(reply)
			if err != nil {
				return err
			}
			if cursor != "0" {
				next = append(next, call{"HSCAN", scans[i][1], cursor, "COUNT", max(fieldsPerStep, deadlineBatch/len(scans)), "NOVALUES"})
			}
			if len(fields) > 0 {
				reads = append(reads, fieldDeadlines(scans[i][1].(string), fields))
			}
		}
		if err := l.restoreFieldDeadlines(database, reads, after); err != nil {
			return err
		}
		scans = next
	}
	return nil
}

// fieldDeadlines returns the call that reads the deadlines of fields. The field names start at index firstField of the call.
func fieldDeadlines(name string, fields []string) call {
	return append(call{"HPEXPIRETIME", name, "FIELDS", strconv.Itoa(len(fields))}, toAny(fields)...)
}

const firstField = 4

func (l *Loader) restoreFieldDeadlines(database int, reads []call, after int64) error {
	replies, err := l.batch(database, reads)
	if err != nil {
		return err
	}
	for i, read := range reads {
		deadlines, err := redisconn.Value(replies[i]).Int64Slice()
		if err != nil {
			return err
		}
		k := dbKey{database, read[1].(string)}
		for j, deadline := range deadlines {
			if original, due := l.postponed.due(k, fieldWindow, deadline, after); due {
				if err := l.send(call{"HPEXPIREAT", k.name, original, "FIELDS", 1, read[firstField+j]}, nil); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

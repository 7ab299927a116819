package redisimport

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/rdb"
)

// shard imports one Redis master. Its phases (load, follow, drain) run on one goroutine at a time; fields that other goroutines read
// are atomic or have a lock.
type shard struct {
	follower *Follower
	master   *master
	source   *client
	replica  *replica
	node     *session

	reader    commandReader
	sequencer sequencer
	player    player
	verifier  verifier

	hasExpireTime, hasFieldDeadlines bool              // the master supports PEXPIRETIME, HPEXPIRETIME
	fenced                           bool              // the master rejects writes, and all its earlier writes have been replayed
	quiet                            bool              // the master wrote nothing during the last readBoth
	databases                        map[int]keyCounts // the master's key counts after its writes were stopped

	keys    atomic.Int64 // snapshot keys loaded so far
	loaded  atomic.Bool  // the node has stored the whole snapshot
	leftOut leftOut
}

func newShard(f *Follower, m *master, node *session) *shard {
	s := &shard{follower: f, master: m, node: node, source: &client{server: m.server, retryForever: true}}
	s.replica = &replica{master: m.server, notify: f.notify, to: newSpool()}
	s.reader.from = bufio.NewReaderSize(s.replica.to, readBuffer)
	s.player = player{node: node.Loader, rejected: s.rejected, onCrossSlot: f.recordCrossSlot, repairs: s.allSmall}
	s.verifier.shard, s.verifier.changes = s, newChanges()
	s.verifier.copies, s.verifier.suspects = map[dbKey]int{}, map[dbKey]bool{}
	return s
}

func (s *shard) close() {
	s.source.close()
	_ = s.replica.to.Close() // its files are temporary
}

// load writes the master's snapshot to the node, and compares all keys.
func (s *shard) load(ctx context.Context, memory *atomic.Int64) error {
	err := eachKey(s.reader.from, visitor{
		key: func(k *rdb.FileKey) error { return s.loadKey(k, memory) },
		afterKeys: func(file *rdb.FileReader) error {
			for _, warning := range skippedOf(file) {
				s.follower.notify(warning)
			}
			return s.follower.node.loadCode(s.node.Loader, file)
		},
	})
	if err == nil {
		err = s.node.wait()
	}
	if err != nil {
		return err
	}
	s.loaded.Store(true)
	replies, err := s.source.batch(ctx, 0, []call{{"PEXPIRETIME", probeKey}, fieldDeadlines(probeKey, []string{"f"})})
	if err != nil {
		return err
	}
	s.hasExpireTime, s.hasFieldDeadlines = !isUnavailable(replies[0]), !isUnavailable(replies[1])
	return s.verifier.round(ctx)
}

func (s *shard) loadKey(k *rdb.FileKey, memory *atomic.Int64) error {
	if !s.master.owns(string(k.Name)) {
		return fmt.Errorf("key %.200q belongs to a slot of another master: %w", k.Name, errResharding)
	}
	a, err := s.node.limits.admit(k)
	if err != nil {
		return err
	}
	if a.unsupported != "" {
		_, err := s.leaveOut(dbKey{k.Database, string(k.Name)}, a.unsupported)
		return err
	}
	if err := s.node.limits.checkMemory(memory.Add(a.memory)); err != nil {
		return err
	}
	s.keys.Add(1)
	return s.node.putKey(k, a.measured)
}

// roundEvery is the pause between comparison rounds while following, so that many writes to one key cost one comparison.
const roundEvery = time.Second

// follow replays and compares until done is closed.
func (s *shard) follow(ctx context.Context, done <-chan struct{}) error {
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for compared := time.Now(); ; {
		select {
		case <-done:
			return nil
		case <-poll.C:
		}
		if err := s.catchUp(ctx); err != nil {
			return err
		}
		if time.Since(compared) < roundEvery {
			continue
		}
		if _, err := s.synchronize(ctx, "replication"); err != nil { // detects a failover even if nothing is written
			return err
		}
		if err := s.verifier.round(ctx); err != nil {
			return err
		}
		compared = time.Now()
	}
}

// drain replays the last writes of a master that rejects new ones, and compares keys until all are verified.
func (s *shard) drain(ctx context.Context) error {
	if _, err := s.synchronize(ctx, "replication"); err != nil {
		return err
	}
	s.fenced = true
	clear(s.verifier.copies)
	for more := true; more; more = s.verifier.pending() {
		if err := s.verifier.round(ctx); err != nil {
			return err
		}
	}
	// Keys can still expire, so the key counts are read in the same INFO reply as the replication offset.
	state, err := s.synchronize(ctx, "default")
	if err != nil {
		return err
	}
	s.databases = state.databases()
	return s.node.wait()
}

// confirm checks that the master still rejects writes, and that nothing was written to it since its writes were stopped.
func (s *shard) confirm(ctx context.Context) error {
	q, err := s.source.writeQuorum(ctx)
	if err != nil {
		return err
	}
	if !q.fenced() {
		return fmt.Errorf("the source accepts writes again because %s was changed during the cutover", q.replicasName)
	}
	if _, err := s.synchronize(ctx, "replication"); err != nil {
		return err
	}
	if err := s.master.confirm(ctx, s.source); err != nil {
		return err
	}
	return s.node.wait()
}

// synchronize reads a section of the master's INFO, replays commands up to the replication offset that it reports, and returns the
// section.
func (s *shard) synchronize(ctx context.Context, section string) (info, error) {
	state, err := infoOf(s.source.do(ctx, "INFO", section))
	if err != nil {
		return nil, err
	}
	s.master.recordReplicas(state)
	return state, s.replayTo(ctx, state)
}

// replayTo replays up to the offset in the master's INFO replication.
func (s *shard) replayTo(ctx context.Context, replication info) error {
	if replication["role"] == "slave" {
		return fmt.Errorf("%w because a failover made %s the master", errRestart, replication.masterAddr())
	}
	if id := replication["master_replid"]; id != "" && id != s.replica.id {
		return fmt.Errorf("%w because the source restarted or was temporarily a replica", errRestart)
	}
	offset, err := replication.replicationOffset()
	if err != nil {
		return err
	}
	return s.replay(ctx, offset-s.replica.began)
}

// catchUp replays the commands that have arrived.
func (s *shard) catchUp(ctx context.Context) error {
	if err := s.replica.to.failure(); err != nil {
		return err
	}
	return s.replay(ctx, s.replica.received.Load())
}

// replay replays commands up to the given byte offset after the snapshot. It blocks until they have arrived.
func (s *shard) replay(ctx context.Context, bytes int64) error {
	const reportBytes = 256 << 10
	apply := func(c command) error { return s.apply(ctx, c) }
	for reported := s.reader.complete; s.reader.complete < bytes; {
		args, err := s.reader.next()
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err == nil {
			err = s.sequencer.next(args, apply)
		}
		if err == nil && (s.reader.complete >= bytes || s.reader.complete-reported > reportBytes) {
			reported = s.reader.complete
			err = s.reportApplied()
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// reportApplied updates the replica's applied offset once the node has stored everything replayed so far.
func (s *shard) reportApplied() error {
	if s.sequencer.inMulti {
		return nil
	}
	position := s.reader.complete
	return s.node.after(func() { s.replica.applied.Store(position) })
}

// apply records what a command changes, and replays it.
func (s *shard) apply(ctx context.Context, c command) error {
	if err := s.check(c); err != nil {
		return err
	}
	if kind := s.node.limits.unsupported(c); kind != "" {
		return s.skip(ctx, c, kind)
	}
	keys := c.keys()
	for _, k := range keys {
		if !s.master.owns(k.name) {
			return fmt.Errorf("%w because a slot is migrating between masters", errRestart)
		}
	}
	if c.name == "FLUSHALL" || c.name == "FLUSHDB" || c.name == "SWAPDB" {
		s.leftOut.clearKeys() // the next full scan finds the skipped keys that still exist
	}
	s.verifier.markCommand(c, keys)
	return s.player.play(c, keys)
}

// check returns an error for a command that must not be replayed.
func (s *shard) check(c command) error {
	switch c.name {
	case "DEL", "UNLINK", "HDEL", "SCRIPT": // expiry and eviction continue while the master rejects writes
	case "FLUSHALL", "FLUSHDB", "CLUSTER", "TRIMSLOTS":
		if s.master.slots != nil { // on the node it would affect the keys of the other masters
			return fmt.Errorf("%w because a master was flushed or is migrating slots", errRestart)
		}
		fallthrough
	default:
		if s.fenced {
			return fmt.Errorf("the source accepted %s after it was fenced: stop the clients that are still writing", c.name)
		}
	}
	return s.node.limits.checkDatabasesOf(c)
}

// skip handles a command that the node can't run. Its keys are marked for comparison, which recopies them or finds that their type is
// unsupported.
func (s *shard) skip(ctx context.Context, c command, kind string) error {
	if keys := c.keys(); len(keys) > 0 {
		for _, k := range keys {
			s.verifier.markWholeKey(k.dbKey)
		}
		return nil
	}
	names, err := s.source.do(ctx, append(call{"COMMAND", "GETKEYS"}, c.call()...)...).StringSlice()
	switch {
	case hasCode(err, errcode.NoPerm, errcode.UnknownCommand):
		s.verifier.markAll()
		return nil
	case err != nil && !redisconn.IsReply(err):
		return err
	case len(names) == 0 && !s.follower.leaveOut:
		return fmt.Errorf("the source ran %s, which cannot be imported: use --leave-out to import the rest", c.name)
	case len(names) == 0:
		s.leftOut.addCommand(kind)
	}
	for _, name := range names {
		s.verifier.markWholeKey(dbKey{c.database, name})
	}
	return nil
}

// allSmall reports whether none of the keys is known to be large.
func (s *shard) allSmall(keys []keyRef) bool {
	return !slices.ContainsFunc(keys, func(k keyRef) bool { return s.verifier.large[k.dbKey] != nil })
}

// rejected decides whether an error reply from the node aborts the import. Most rejected commands with keys are ignored, because the
// comparison finds the difference and copies the key again.
func (s *shard) rejected(c command, err error) error {
	deletedByOtherMaster := s.master.slots != nil && c.name == "FUNCTION" && c.word(1) == "DELETE"
	lasting := hasCode(err, errcode.OOM, errcode.Misconf, errcode.NoPerm, errcode.ReadOnly) // copying the key again would be rejected too
	if !lasting && len(c.keys()) > 0 || deletedByOtherMaster {
		return nil
	}
	return fmt.Errorf("the node rejected %s: %w", c.name, err)
}

// leaveOut records a key that can't be imported, and returns the command that removes its former value from the node.
func (s *shard) leaveOut(k dbKey, kind string) ([]call, error) {
	if !s.follower.leaveOut {
		return nil, fmt.Errorf("cannot import %s, such as key %.200q: --dry-run lists all such keys, and --leave-out skips them", kind, k.name)
	}
	s.leftOut.addKey(k, kind)
	return []call{{"DEL", k.name}}, nil
}

package keyspace

import (
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/streams"
)

// Settings are the configuration values that affect the replicated state. They are therefore changed through the Raft log, and stored
// in snapshots.
type Settings struct {
	StreamNodeMaxBytes   int         // maximum bytes per chunk; 0 means no limit
	StreamNodeMaxEntries int         // maximum entries per chunk; 0 means no limit
	IDMP                 idmp.Limits // idempotency limits of a new stream
}

// State is the replicated state of a partition. It is owned by the goroutine that applies the log. Other goroutines may read it while
// the owner is not modifying it.
type State struct {
	databaseModes
	dbs                       []*DB
	settings                  Settings
	ownership                 Ownership
	broadcast                 *Broadcast
	maxBacklog                int
	level                     uint32 // see SetEntry; snapshots store neither this nor now
	now                       int64
	users                     userTree
	userHistory               userTree
	scripts                   scriptTree
	libraries                 *Libraries
	evalScripts               int     // number of scripts cached by EVAL rather than by SCRIPT LOAD
	version                   Version // version of the command being applied
	epoch                     uint64  // copy-on-write generation; each view increments it
	changed                   bool    // modified since Begin
	memory                    int64   // memory used by all databases, excluding pending changes
	changes                   []change
	sums                      StreamSums     // tiered storage totals of all databases
	cold                      []*StreamValue // changed streams that may become idle at End
	coldSlots                 *ColdSlots
	topicKeys                 int // definitions and shards in all databases
	topicClock, topicRemovals uint64
	newPacks                  []NewPack // packs added since the last TakePacks
	generation                *Generation
	expiring                  []*DB // databases that have keys with a deadline, unordered
	maintained                []*DB // databases with a non-empty maintenance queue, unordered
	next                      int64 // earliest deadline of all; 0 if none
	onExpired                 func(db int, name string, what Expiry, fields int)
	onCreated                 func(db int, name string)
	jobs                      *JobObserver // may be nil
	observer                  Observer     // may be nil
}

// MaxDatabases bounds the number of databases.
const MaxDatabases = 1 << 16

// New returns an empty state.
func New(databases int) *State {
	st := &State{coldSlots: new(ColdSlots), libraries: new(Libraries), settings: Settings{streams.DefaultLimits.MaxBytes, streams.DefaultLimits.MaxEntries, idmp.DefaultLimits}}
	st.Grow(max(databases, 1))
	return st
}

// Grow adds databases until there are at least that many, up to MaxDatabases.
func (st *State) Grow(databases int) {
	for i := len(st.dbs); i < min(databases, MaxDatabases); i++ {
		st.dbs = append(st.dbs, &DB{state: st, index: i})
	}
}

// Databases returns the number of databases.
func (st *State) Databases() int { return len(st.dbs) }

// DB returns database i, or nil when it does not exist.
func (st *State) DB(i int) *DB {
	if i < 0 || i >= len(st.dbs) {
		return nil
	}
	return st.dbs[i]
}

// SetEntry sets the feature level and the time of the following commands, the latter in Unix ms.
func (st *State) SetEntry(level uint32, now int64) {
	beginsTracking := st.level < feature.WholeWorkflows && level >= feature.WholeWorkflows
	st.level, st.now = level, now
	if beginsTracking {
		st.maintainSoon(func(s *StreamValue) bool { return s.workflows.NumUntracked() > 0 })
	}
}

// AwaitsEntryAt reports whether SetEntry may find work, because the level has risen since the last command.
func (st *State) AwaitsEntryAt(level uint32) bool {
	return st.level != 0 && st.level < feature.WholeWorkflows && level >= feature.WholeWorkflows && len(st.maintained) > 0
}

// Begin starts the command with the given ordinal in the log entry with the given index. Keys, streams and groups that were previously
// returned for writing must no longer be modified.
func (st *State) Begin(index uint64, ordinal uint32) {
	st.flushChanges()
	st.version = Version{index, ordinal}
	st.changed = false
}

// End ends a command, including each command that a script calls. If a consumer has lost its last pending entry, End schedules
// maintenance of its stream for the time at which the idle consumer may be deleted. The argument soon (Unix ms) is the earliest time
// that it schedules. End also limits the records of jobs, and schedules their expiry.
func (st *State) End(soon int64) {
	for _, c := range st.changes {
		if c.group == nil || c.group.removed || c.stream.removed {
			continue
		}
		if at := c.group.group.TakeFree(); at != 0 {
			c.stream.RequestMaintenance(max(at, soon))
		}
		limits := c.stream.RecordLimits()
		c.group.group.LimitRecords(limits)
		if at := c.group.group.NextRecordExpiry(limits); at != 0 {
			c.stream.RequestMaintenance(max(at, soon))
		}
	}
	st.flushChanges()
	deactivateCold(st)
}

// Version returns the log position of the command being applied.
func (st *State) Version() Version { return st.version }

// Changed reports whether anything was modified, or returned for writing, since Begin.
func (st *State) Changed() bool { return st.changed }

// OnExpired sets the function to call for each key that GetForWrite deletes. fields is the number of expired hash fields.
func (st *State) OnExpired(fn func(db int, name string, what Expiry, fields int)) { st.onExpired = fn }

func (st *State) expired(db int, name string, what Expiry, fields int) {
	if st.onExpired != nil {
		st.onExpired(db, name, what, fields)
	}
}

// OnCreated sets the function to call for each key that a command creates under an unused name. A rename, copy or restore counts even
// if the name was in use.
func (st *State) OnCreated(fn func(db int, name string)) { st.onCreated = fn }

func (st *State) created(db int, name string) {
	if st.onCreated != nil {
		st.onCreated(db, name)
	}
}

// Settings returns the replicated settings.
func (st *State) Settings() Settings { return st.settings }

// SetSettings changes the replicated settings.
func (st *State) SetSettings(s Settings) {
	st.settings = s
	st.changed = true
}

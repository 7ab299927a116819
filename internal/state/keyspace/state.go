package keyspace

import (
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/streams"
)

// Settings are the settings that the state depends on. So the log changes them, and
// snapshots hold them.
type Settings struct {
	StreamNodeMaxBytes   int         // limit for the entries of a chunk, 0: none
	StreamNodeMaxEntries int         // limit for a chunk, 0: none
	IDMP                 idmp.Limits // limits of a new stream
}

// State is the replicated state of a partition. It belongs to the goroutine that applies the log. Other goroutines may
// read it while that goroutine changes nothing.
type State struct {
	dbs       []*DB
	settings  Settings
	holding   Holding
	users     userTree
	scripts   scriptTree
	libraries *Libraries
	passing   int     // scripts that were cached by EVAL and not by SCRIPT LOAD
	version   Version // of the command being applied
	epoch     uint64  // number of views taken
	changed   bool    // since Begin
	memory    int64   // of all databases, without the effect of changes
	changes   []change
	sums      StreamSums // of all databases
	newPacks  []NewPack  // see TakePacks
	expiring  []*DB      // databases that have keys with a deadline, in no order
	looking   []*DB      // databases with planned looks, in no order
	next      int64      // earliest deadline of all, 0: none
	onExpired func(db int, name string, what Expiry, fields int)
	onCreated func(db int, name string)
	observer  Observer // nil: none
}

// MaxDatabases bounds the number of databases.
const MaxDatabases = 1 << 16

// New returns an empty state.
func New(databases int) *State {
	st := &State{libraries: new(Libraries), settings: Settings{streams.DefaultLimits.MaxBytes, streams.DefaultLimits.MaxEntries, idmp.DefaultLimits}}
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

// Begin starts the command with the given number in the log entry with that index. Keys, streams and groups that were
// handed out for writing must not be changed from then on.
func (st *State) Begin(index uint64, ordinal uint32) {
	st.settle()
	st.version = Version{index, ordinal}
	st.changed = false
}

// End ends a command, also each command that a script calls. A consumer that has lost its last pending entry may be
// deleted once it was away for long. So End plans a look at its stream for that time, but not before soon (Unix ms).
func (st *State) End(soon int64) {
	for _, c := range st.changes {
		if c.group == nil || c.group.gone || c.stream.gone {
			continue
		}
		if at := c.group.group.TakeFree(); at != 0 {
			c.stream.Plan(max(at, soon))
		}
	}
	st.settle()
}

// Version returns where in the log the command is that is being applied.
func (st *State) Version() Version { return st.version }

// Changed reports whether anything was changed, or handed out for writing, since Begin.
func (st *State) Changed() bool { return st.changed }

// OnExpired sets the function that is called for each key which GetForWrite deletes. fields is how many fields of a hash
// have expired.
func (st *State) OnExpired(fn func(db int, name string, what Expiry, fields int)) { st.onExpired = fn }

func (st *State) expired(db int, name string, what Expiry, fields int) {
	if st.onExpired != nil {
		st.onExpired(db, name, what, fields)
	}
}

// OnCreated sets the function that is called for each key that a command creates under a free name. A rename, a copy
// and a restore count even when the name was taken.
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

package keyspace

import "github.com/millrace-io/millrace/internal/state/trees"

// View is an immutable point-in-time copy of a State. Any number of goroutines may read it while the state is being modified.
type View struct {
	databaseModes
	dbs       []*DB
	settings  Settings
	ownership Ownership
	broadcast *Broadcast
	users     *userTree
	scripts   *scriptTree
	libraries *Libraries
	packs     bool // at least one stream has a pack
	blocks    bool // at least one pack is shared

	maxBacklog  int
	userHistory *trees.Map[string]

	topicClock uint64
	generation *Generation
}

// A Generation is referenced only by the views that were taken between two calls of EndGeneration.
// So a weak pointer to it shows whether any of them is still in use.
type Generation struct {
	_ *byte // the runtime would combine a small object without pointers with others
}

// Generation returns what a reader must keep reachable if it keeps only parts of the view.
func (v *View) Generation() *Generation { return v.generation }

// EndGeneration returns the generation of the views since the last call, or nil if there were none.
// It has the same concurrency rules as View.
func (st *State) EndGeneration() *Generation {
	ended := st.generation
	st.generation = nil
	return ended
}

// View returns a point-in-time view of the state. Its cost depends only on the number of databases, and of topics after
// one was added or removed. Only the goroutine that modifies the state may call it,
// and no other goroutine may read the state during the call.
func (st *State) View() *View {
	st.flushChanges()
	st.epoch++
	v := &View{dbs: make([]*DB, len(st.dbs)), settings: st.settings, ownership: st.ownership, users: trees.CopyMap(&st.users), scripts: trees.CopyMap(&st.scripts), libraries: st.libraries, packs: st.sums.Packs > 0}
	v.blocks, v.sharding = st.sums.Blocks > 0, st.sharding
	v.topicClock, v.broadcast, v.maxBacklog = st.topicClock, st.broadcast, st.maxBacklog
	v.userHistory = trees.CopyMap(&st.userHistory)
	if st.generation == nil {
		st.generation = new(Generation)
	}
	v.generation = st.generation
	empty := &DB{}
	for i, d := range st.dbs {
		v.dbs[i] = empty
		if d.Len() > 0 {
			v.dbs[i] = &DB{index: i, keys: d.keys.copy(), expires: d.expires, topics: d.topics.forView()}
		}
	}
	return v
}

// Databases returns the number of databases.
func (v *View) Databases() int { return len(v.dbs) }

// DB returns database i, or nil when it does not exist.
func (v *View) DB(i int) *DB {
	if i < 0 || i >= len(v.dbs) {
		return nil
	}
	return v.dbs[i]
}

// Settings returns the replicated settings.
func (v *View) Settings() Settings { return v.settings }

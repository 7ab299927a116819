package keyspace

import "github.com/millrace-io/millrace/internal/state/trees"

// View is an immutable point-in-time copy of a State. Any number of goroutines may read it while the state is being modified.
type View struct {
	databaseModes
	dbs       []*DB
	settings  Settings
	ownership Ownership
	users     *userTree
	scripts   *scriptTree
	libraries *Libraries
	packs     bool // at least one stream has a pack
	blocks    bool // at least one pack is shared

	topicClock uint64
}

// View returns a point-in-time view of the state. Its cost depends only on the number of databases, and of topics after
// one was added or removed. Only the goroutine that modifies the state may call it,
// and no other goroutine may read the state during the call.
func (st *State) View() *View {
	st.flushChanges()
	st.epoch++
	v := &View{dbs: make([]*DB, len(st.dbs)), settings: st.settings, ownership: st.ownership, users: trees.CopyMap(&st.users), scripts: trees.CopyMap(&st.scripts), libraries: st.libraries, packs: st.sums.Packs > 0}
	v.blocks, v.sharding = st.sums.Blocks > 0, st.sharding
	v.topicClock = st.topicClock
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

package keyspace

import "github.com/millrace-io/millrace/internal/state/trees"

// View is the state as it was when the view was taken. Any number of goroutines may read it
// while the state goes on changing.
type View struct {
	dbs       []*DB
	settings  Settings
	holding   Holding
	users     *userTree
	scripts   *scriptTree
	libraries *Libraries
	packs     bool // a stream has one
}

// View takes a view. Its cost depends only on the number of databases. The state's owner
// must call it while no other goroutine reads the state.
func (st *State) View() *View {
	st.settle()
	st.epoch++
	v := &View{dbs: make([]*DB, len(st.dbs)), settings: st.settings, holding: st.holding, users: trees.CopyMap(&st.users), scripts: trees.CopyMap(&st.scripts), libraries: st.libraries, packs: st.sums.Packs > 0}
	empty := &DB{}
	for i, d := range st.dbs {
		v.dbs[i] = empty
		if d.Len() > 0 {
			v.dbs[i] = &DB{index: i, keys: d.keys.copy(), expires: d.expires}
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

package keyspace

import "github.com/millrace-io/millrace/internal/state/trees"

// Redistribute spreads the keys of several partitions over n new partitions, and returns the contents of each new partition as a View.
// The callback to maps the index of a source and a slot to the target partition, or to -1 to omit the slot's keys. The first view gets
// the users, and all views get the scripts, libraries and modes. The sources must not be modified afterwards.
func Redistribute(from []*State, n int, to func(from int, slot uint16) int) []*View {
	databases, libraries := 0, from[0].libraries
	var sharding *Sharding
	for _, st := range from {
		sharding = sharding.Merge(st.sharding)
		databases = max(databases, len(st.dbs))
		if trees.OfMap(&libraries.sources).Len() == 0 { // a partition without slots has no libraries
			libraries = st.libraries
		}
	}
	scripts := new(scriptTree)
	for _, st := range from {
		trees.OfMap(&st.scripts).Scan(func(hash string, s script) bool {
			if had, ok := trees.OfMap(scripts).Get(hash); !ok || had.used > 0 {
				trees.OfMap(scripts).Set(hash, s)
			}
			return true
		})
	}
	views := make([]*View, n)
	for i := range views {
		views[i] = &View{dbs: make([]*DB, databases), settings: from[0].settings, users: new(userTree), scripts: scripts, libraries: libraries}
		views[i].userHistory = new(trees.Map[string])
		views[i].sharding = sharding.withoutChanges()
		for j := range databases {
			views[i].dbs[j] = &DB{index: j}
		}
	}
	views[0].users = &from[0].users
	views[0].userHistory = &from[0].userHistory
	for number, st := range from {
		for i, d := range st.dbs {
			d.Each(func(k *Key) bool {
				p := k.item()
				at := to(number, sharding.Of(i).slotAt(p.pos))
				if at < 0 {
					return true
				}
				v := views[at]
				v.dbs[i].keys.set(p)
				k.active().indexRole(v.dbs[i], 1)
				v.packs = v.packs || k.packed().Packs > 0
				v.blocks = v.blocks || k.packed().Blocks > 0
				return true
			})
		}
	}
	return views
}

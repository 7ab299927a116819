package keyspace

// Deal distributes the keys of several partitions' states to n other partitions: to returns the partition of a slot.
// It returns the new states as views. The first of them has the users, and all have the scripts and the libraries. The
// old states must not be changed any more.
func Deal(from []*State, n int, to func(slot uint16) int) []*View {
	databases := 0
	for _, st := range from {
		databases = max(databases, len(st.dbs))
	}
	scripts := new(scriptTree)
	for _, st := range from {
		st.scripts.Scan(func(hash string, s script) bool {
			if had, ok := scripts.Get(hash); !ok || had.used > 0 {
				scripts.Set(hash, s)
			}
			return true
		})
	}
	views := make([]*View, n)
	for i := range views {
		views[i] = &View{dbs: make([]*DB, databases), settings: from[0].settings, users: new(userTree), scripts: scripts, libraries: from[0].libraries}
		for j := range databases {
			views[i].dbs[j] = &DB{index: j}
		}
	}
	views[0].users = &from[0].users
	for _, st := range from {
		for i, d := range st.dbs {
			d.Each(func(k *Key) bool {
				p := k.placed()
				v := views[to(p.pos.slot())]
				v.dbs[i].keys.set(p)
				v.packs = v.packs || k.stream() != nil && k.stream().HasPacks()
				return true
			})
		}
	}
	return views
}

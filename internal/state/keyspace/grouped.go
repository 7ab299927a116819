package keyspace

// StreamsWithGroups returns the streams that have consumer groups, as of the end of the last command, in unspecified order.
func (st *State) StreamsWithGroups() (all []StreamName) {
	for _, d := range st.dbs {
		for name := range d.grouped {
			all = append(all, StreamName{d.index, name})
		}
	}
	return all
}

// StreamsWithGroups returns the streams of the batch that have consumer groups. It must be called before ImportBatch.
func (p *MigrationBatch) StreamsWithGroups() (all []StreamName) {
	for db, keys := range p.keys {
		for _, k := range keys {
			if s := k.active(); s != nil && len(s.groups) > 0 {
				all = append(all, StreamName{db, k.Name()})
			}
		}
	}
	return all
}

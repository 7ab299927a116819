package keyspace

// Observer is called at each change that WATCH must notice: a key is created, is deleted,
// expires or gets a new version. It must not read the state. It may be called several times
// for one command, which may change a key in several steps.
type Observer interface {
	// KeyChanged names a key that has changed, in any database.
	KeyChanged(name string)
	// ManyChanged says that a database was emptied, or swapped with another.
	ManyChanged()
}

// Observe sets the observer; nil removes it. Views have none.
func (st *State) Observe(o Observer) { st.observer = o }

func (st *State) keyChanged(k *Key) {
	if st.observer != nil {
		st.observer.KeyChanged(k.Name())
	}
}

func (st *State) manyChanged() {
	if st.observer != nil {
		st.observer.ManyChanged()
	}
}

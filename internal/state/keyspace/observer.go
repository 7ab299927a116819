package keyspace

import "github.com/millrace-io/millrace/internal/state/topic"

// Observer is notified of each change that WATCH must detect: a key is created, deleted, expired or given a new version. It must not
// read the state. It may be called several times for one command, which may modify a key in several steps.
type Observer interface {
	// KeyChanged reports that a key with this name has changed, in any database.
	KeyChanged(name string)
	// ManyChanged reports that a database was emptied, or swapped with another.
	ManyChanged()
}

// Observe sets the observer; nil removes it. Views have no observer.
func (st *State) Observe(o Observer) { st.observer = o }

func (st *State) keyChanged(k *Key) {
	if st.observer != nil {
		st.observer.KeyChanged(topic.NameOf(k.Name()))
	}
}

func (st *State) manyChanged() {
	if st.observer != nil {
		st.observer.ManyChanged()
	}
}

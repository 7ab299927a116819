package keyspace

import "github.com/millrace-io/millrace/internal/state/trees"

// Libraries has the source of each library of functions under the library's name. It never changes: a change makes a
// new one. So anything computed from it is valid as long as the state has it.
type Libraries struct{ sources trees.Map[string] }

// With returns the libraries with the given sources added or replaced. A library whose source is "" is removed.
func (l *Libraries) With(sources map[string]string) *Libraries {
	made := new(Libraries)
	l.Each(func(name, source string) { trees.OfMap(&made.sources).Set(name, source) })
	for name, source := range sources {
		if source == "" {
			trees.OfMap(&made.sources).Delete(name)
		} else {
			trees.OfMap(&made.sources).Set(name, source)
		}
	}
	return made
}

// Has reports whether there is a library of that name.
func (l *Libraries) Has(name string) bool {
	_, ok := trees.OfMap(&l.sources).Get(name)
	return ok
}

// Each calls fn for each library in the order of the names.
func (l *Libraries) Each(fn func(name, source string)) {
	trees.OfMap(&l.sources).Scan(func(name, source string) bool {
		fn(name, source)
		return true
	})
}

// Libraries returns the libraries of functions.
func (st *State) Libraries() *Libraries { return st.libraries }

// Libraries returns the libraries of functions as they were when the view was taken.
func (v *View) Libraries() *Libraries { return v.libraries }

// SetLibraries replaces the libraries.
func (st *State) SetLibraries(l *Libraries) {
	st.libraries = l
	st.changed = true
}

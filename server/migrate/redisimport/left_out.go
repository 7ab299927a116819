package redisimport

import "sync"

// leftOut records a master's keys and commands that --leave-out has skipped. It is safe for concurrent use.
type leftOut struct {
	mu       sync.Mutex // guards the fields below
	keys     map[dbKey]string
	commands map[string]int
}

// emptyCollection marks a skipped key that holds no data. Such a key is not reported, but is included in the master's key count.
const emptyCollection = "empty"

func (l *leftOut) addKey(k dbKey, kind string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.keys == nil {
		l.keys = map[dbKey]string{}
	}
	l.keys[k] = kind
}

func (l *leftOut) addCommand(kind string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.commands == nil {
		l.commands = map[string]int{}
	}
	l.commands[kind]++
}

func (l *leftOut) remove(k dbKey) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.keys, k)
}

func (l *leftOut) clearKeys() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.keys)
}

// addTo adds all skipped items to b, and returns the number of skipped keys in each database.
func (l *leftOut) addTo(b Skipped) map[int]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	databases := map[int]int{}
	for k, kind := range l.keys {
		if kind != emptyCollection {
			b.add(kind, []byte(k.name))
		}
		databases[k.database]++
	}
	for kind, n := range l.commands {
		b.add(kind, nil)
		b[kind].Count += n - 1
	}
	return databases
}

package scheduled

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Entry is an entry that will be added later.
type Entry struct {
	Name string
	At   int64 // Unix ms
	// Every is the time after which it is added again, in ms; 0: it is added once.
	Every  int64
	Fields [][]byte // names and values in turn
}

// overhead is the memory of an entry beside its texts, including its items in the trees.
const overhead = 150

func (e *Entry) bytes() int64 {
	n := int64(overhead + len(e.Name))
	for _, f := range e.Fields {
		n += int64(len(f)) + 24
	}
	return n
}

// After returns the entry with its next time after now. Missed times are skipped.
func (e *Entry) After(now int64) *Entry {
	next := *e
	next.At += (max(now-e.At, 0)/e.Every + 1) * e.Every
	return &next
}

// Entries are the scheduled entries of a stream. The zero value is empty. One goroutine may use it at a time; see
// Clone.
type Entries struct {
	byName *trees.Tree[*Entry] // nil until there is an entry
	byTime *trees.Tree[*Entry]
	bytes  int64
}

func earlier(a, b *Entry) bool { return a.At < b.At || a.At == b.At && a.Name < b.Name }

// Clone returns a copy. One goroutine may read a clone that nobody changes while another one changes the original. Only
// the goroutine that changes the original may call it.
func (l *Entries) Clone() Entries {
	c := *l
	if l.byName != nil {
		c.byName, c.byTime = trees.Copy(l.byName), trees.Copy(l.byTime)
	}
	return c
}

// Len returns the number of entries.
func (l *Entries) Len() int {
	if l.byName == nil {
		return 0
	}
	return trees.Of(l.byName).Len()
}

// Bytes returns the memory that the entries take.
func (l *Entries) Bytes() int64 { return l.bytes }

// Get returns the entry of that name, or nil.
func (l *Entries) Get(name string) *Entry {
	if l.byName == nil {
		return nil
	}
	e, _ := trees.Of(l.byName).Get(&Entry{Name: name})
	return e
}

// Set adds an entry, in place of any with its name. The entry must not be changed after that.
func (l *Entries) Set(e *Entry) {
	if l.byName == nil {
		l.byName = trees.New(func(a, b *Entry) bool { return a.Name < b.Name })
		l.byTime = trees.New(earlier)
	}
	l.Remove(e.Name)
	trees.Of(l.byName).Set(e)
	trees.Of(l.byTime).Set(e)
	l.bytes += e.bytes()
}

// Remove removes the entry of that name. It returns false when there is none.
func (l *Entries) Remove(name string) bool {
	e := l.Get(name)
	if e == nil {
		return false
	}
	trees.Of(l.byName).Delete(e)
	trees.Of(l.byTime).Delete(e)
	l.bytes -= e.bytes()
	return true
}

// First returns the entry with the earliest time, or nil.
func (l *Entries) First() *Entry {
	if l.byTime == nil {
		return nil
	}
	e, _ := trees.Of(l.byTime).Min()
	return e
}

// Due returns how many entries have the given time or an earlier one.
func (l *Entries) Due(now int64) (n int) {
	l.Ascend(math.MinInt64, "", func(e *Entry) bool {
		if e.At > now {
			return false
		}
		n++
		return true
	})
	return n
}

// Ascend calls fn with the entries by time, then by name, until fn returns false. It begins with the given time and, at
// that time, with the given name.
func (l *Entries) Ascend(from int64, name string, fn func(*Entry) bool) {
	if l.byTime != nil {
		trees.Of(l.byTime).Ascend(&Entry{At: from, Name: name}, fn)
	}
}

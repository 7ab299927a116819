package scheduled

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Entry is an entry that will be added later.
type Entry struct {
	Name string
	At   int64 // Unix ms
	// Every is the repeat interval in ms, or 0.
	Every  int64
	Cron   *Cron    // nil unless the entry repeats by a cron rule; Every is then 0
	Fields [][]byte // alternating names and values
	// Dedup makes the stream remember the name for its deduplication window, once the entry is added.
	// Such an entry does not repeat.
	Dedup bool
}

// overhead is the memory used by an entry in addition to its strings, including its items in the trees.
const overhead = 150

func (e *Entry) bytes() int64 {
	n := int64(overhead + len(e.Name))
	if e.Cron != nil {
		n += int64(cronOverhead + len(e.Cron.Rule) + len(e.Cron.Zone))
	}
	for _, f := range e.Fields {
		n += int64(len(f)) + 24
	}
	return n
}

// After returns a copy of a repeating entry, scheduled for its first occurrence after now. Missed occurrences are skipped.
func (e *Entry) After(now int64) *Entry {
	next := *e
	next.At += (max(now-e.At, 0)/e.Every + 1) * e.Every
	return &next
}

// Entries holds the scheduled entries of a stream. The zero value is empty. It is not safe for concurrent use; see Clone.
type Entries struct {
	byName *trees.Tree[*Entry] // nil until there is an entry
	byTime *trees.Tree[*Entry]
	bytes  int64
	crons  int // entries with a Cron
	dedups int // entries with Dedup
}

func earlier(a, b *Entry) bool { return a.At < b.At || a.At == b.At && a.Name < b.Name }

// Clone returns a copy-on-write copy. One goroutine may read an unmodified clone while another modifies the original. Only the
// goroutine that modifies the original may call Clone.
func (en *Entries) Clone() Entries {
	c := *en
	if en.byName != nil {
		c.byName, c.byTime = trees.Copy(en.byName), trees.Copy(en.byTime)
	}
	return c
}

// Len returns the number of entries.
func (en *Entries) Len() int {
	if en.byName == nil {
		return 0
	}
	return trees.Of(en.byName).Len()
}

// Bytes returns the memory used by the entries.
func (en *Entries) Bytes() int64 { return en.bytes }

// HasCron reports whether any entry has a cron rule.
func (en *Entries) HasCron() bool { return en.crons > 0 }

// HasDedup reports whether any entry has Dedup.
func (en *Entries) HasDedup() bool { return en.dedups > 0 }

// Get returns the entry of that name, or nil.
func (en *Entries) Get(name string) *Entry {
	if en.byName == nil {
		return nil
	}
	e, _ := trees.Of(en.byName).Get(&Entry{Name: name})
	return e
}

// Set adds an entry, replacing any with the same name. The entry must not be modified afterwards.
func (en *Entries) Set(e *Entry) {
	if en.byName == nil {
		en.byName = trees.New(func(a, b *Entry) bool { return a.Name < b.Name })
		en.byTime = trees.New(earlier)
	}
	en.Remove(e.Name)
	trees.Of(en.byName).Set(e)
	trees.Of(en.byTime).Set(e)
	en.bytes += e.bytes()
	if e.Cron != nil {
		en.crons++
	}
	if e.Dedup {
		en.dedups++
	}
}

// Remove removes the entry with this name. It returns false if there is none.
func (en *Entries) Remove(name string) bool {
	e := en.Get(name)
	if e == nil {
		return false
	}
	trees.Of(en.byName).Delete(e)
	trees.Of(en.byTime).Delete(e)
	en.bytes -= e.bytes()
	if e.Cron != nil {
		en.crons--
	}
	if e.Dedup {
		en.dedups--
	}
	return true
}

// First returns the entry with the earliest time, or nil.
func (en *Entries) First() *Entry {
	if en.byTime == nil {
		return nil
	}
	e, _ := trees.Of(en.byTime).Min()
	return e
}

// Due returns the number of entries scheduled at or before now.
func (en *Entries) Due(now int64) (n int) {
	en.Ascend(math.MinInt64, "", func(e *Entry) bool {
		if e.At > now {
			return false
		}
		n++
		return true
	})
	return n
}

// Ascend calls fn for each entry in order of time and name, starting at (from, name), until fn returns false.
func (en *Entries) Ascend(from int64, name string, fn func(*Entry) bool) {
	if en.byTime != nil {
		trees.Of(en.byTime).Ascend(&Entry{At: from, Name: name}, fn)
	}
}

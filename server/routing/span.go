package routing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// The limits on what a Span shows.
const (
	maxShownKey      = 64
	maxShownCommands = 4
)

// Span describes a request that needs several slots in one partition.
type Span struct {
	Command   string // for a transaction, also its commands
	DB        int
	Keys      string // the quoted names of the keys in Low and High; empty if there are no two such keys
	Low, High uint16
}

// String returns a text such as `MSET on "a" and "b" in database 0`.
func (s *Span) String() string {
	if s.DB == commands.AllDatabases {
		return s.Command
	}
	if s.Keys == "" {
		return fmt.Sprintf("%s in database %d", s.Command, s.DB)
	}
	return fmt.Sprintf("%s on %s in database %d", s.Command, s.Keys, s.DB)
}

// SpanOf describes a request. A partition's slots are contiguous, so if any of the keys are in different partitions, those in
// Span.Keys are.
func SpanOf(sharding *keyspace.Sharding, q *replication.Request) Span {
	s := Span{Command: titleOf(q), DB: q.DB}
	if len(q.Exec) > 0 {
		s.DB = q.Exec[0].DB
	}
	low, high := outerKeys(sharding, q)
	s.Low, s.High = low.slot, high.slot
	if s.Low <= s.High {
		s.DB = high.db
	}
	switch {
	case s.Low >= s.High:
	case low.db != high.db:
		s.Keys = fmt.Sprintf("%s (database %d) and %s", quoted(low.name), low.db, quoted(high.name))
	default:
		s.Keys = quoted(low.name) + " and " + quoted(high.name)
	}
	return s
}

func quoted(name []byte) string {
	if len(name) > maxShownKey {
		return strconv.Quote(string(clip.Text(name, maxShownKey))) + "..."
	}
	return strconv.Quote(string(name))
}

func titleOf(q *replication.Request) string {
	if cmd, _ := q.Op.(*commands.Command); cmd != nil {
		return cmd.Title()
	}
	var titles []string
	if len(q.Watch) > 0 {
		titles = append(titles, "WATCH")
	}
	for _, one := range q.Exec {
		if title := titleOf(one); len(titles) <= maxShownCommands && !slices.Contains(titles, title) {
			titles = append(titles, title)
		}
	}
	if len(titles) > maxShownCommands {
		titles[maxShownCommands] = "..."
	}
	return "a transaction (" + strings.Join(titles, ", ") + ")"
}

// slotSpan returns the lowest and the highest slot that a request needs in one partition. low >= high if it needs at most one slot.
// highDB is the database of the key in the highest slot.
func slotSpan(sharding *keyspace.Sharding, q *replication.Request) (highDB int, low, high uint16) {
	if cmd, _ := q.Op.(*commands.Command); cmd != nil && (cmd.Spread != nil || len(KeysOf(q)) < 2) {
		return 0, 0, 0
	}
	lowest, highest := outerKeys(sharding, q)
	return highest.db, lowest.slot, highest.slot
}

type slottedKey struct {
	db   int
	name []byte
	slot uint16
}

// outerKeys returns a request's keys with the lowest and the highest slot. Without keys, low.slot > high.slot.
func outerKeys(sharding *keyspace.Sharding, q *replication.Request) (low, high slottedKey) {
	low.slot = keyspace.Slots
	eachKey(q, func(db int, name []byte) {
		key := slottedKey{db, name, sharding.Of(db).Slot(name)}
		if key.slot < low.slot {
			low = key
		}
		if key.slot >= high.slot {
			high = key
		}
	})
	return low, high
}

// eachKey calls fn for the keys of a command, or for those that a transaction uses or watches.
func eachKey(q *replication.Request, fn func(db int, name []byte)) {
	if q.Exec == nil {
		for _, k := range KeysOf(q) {
			fn(q.DB, q.Args[k.Index])
		}
	}
	for _, one := range q.Exec {
		eachKey(one, fn)
	}
	for _, w := range q.Watch {
		fn(w.DB, w.Key)
	}
}

// CoversAll returns the name of a command that needs all partitions although it is in a transaction, or "" if there is none.
func CoversAll(sharding *keyspace.Sharding, q *replication.Request) string {
	for _, one := range q.Exec {
		if cmd, _ := one.Op.(*commands.Command); spansAll(one) && !(cmd.CoversDatabase && sharding.Of(one.DB).Unsharded) {
			return cmd.Title()
		}
	}
	return ""
}

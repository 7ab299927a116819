package commands

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// EntryUse describes what a command does with the entries of its streams. Blocked clients
// (machine_usage.go) and a replay without cold entries (replay_gaps.go) depend on it. The zero
// value assumes that the command may read and delete any entry, but moves none to another key.
type EntryUse struct {
	Depends Dependence
	// Keeps, if non-nil, returns how many of a stream's newest entries the command neither deletes,
	// nor depends on the delivery of. s is nil if the stream is missing or unknown.
	Keeps func(args [][]byte, s *keyspace.StreamValue) int
	// Transfer is required for a write that can involve several streams or databases.
	Transfer Transfer
	// Destination returns the key that receives a value, if Transfer is WholeValue.
	Destination func(db int, args [][]byte) keyspace.StreamName
}

// Dependence is the part of a stream that determines a command's effect and reply.
type Dependence uint8

// The values of Dependence.
const (
	OnEntries Dependence = iota
	OnGroups             // the positions and pending entries of the groups
	OnLastID
)

// Transfer is how entries pass from one key to another.
type Transfer uint8

// The values of Transfer.
const (
	NoTransfer     Transfer = iota + 1
	WholeValue              // the value of the first key, with its groups
	ToSecondKey             // entries of the first key
	FromSecondKey           // to the first key
	WholeDatabases          // all keys, under the same names
)

func keepsAlways([][]byte, *keyspace.StreamValue) int { return blocking.All }

// secondKey implements EntryUse.Destination for a command that stays in its database.
func secondKey(db int, args [][]byte) keyspace.StreamName {
	return keyspace.StreamName{DB: db, Name: string(args[2])}
}

// KeepsEntries reports whether a command keeps all the entries that a pipeline can have just added.
func (c *Command) KeepsEntries(args [][]byte) bool {
	return c.Entries.Keeps != nil && c.Entries.Keeps(args, nil) >= blocking.MaxUnserved
}

// rearranges reports whether a command has the trait Rearranges without declaring it: it can replace
// a value of any type, or add more elements to a list or sorted set than its Wakes predicts.
func rearranges(c *Command) bool {
	if c.Class != Log || len(c.Keys) == 0 || c.Scripts {
		return false
	}
	adds := slices.ContainsFunc(c.Keys, func(k KeySpec) bool {
		return slices.Contains(k.Flags, "insert") || slices.Contains(k.Flags, "update")
	})
	poppable := c.Categories&(CatList|CatSortedSet|CatGeo) != 0
	predicted := c.Wakes != nil && len(c.Keys) == 1
	return c.Categories&CatKeyspace != 0 || c.configures || (adds && poppable && !predicted)
}

package blocking

import "math"

// Usage describes what a command can do to the data that waiters are about to receive.
type Usage struct {
	Keys []Use
	// AllKeys is set for a command on whole databases. Script is set for a script, which may use
	// more keys than it declares.
	AllKeys, Script bool
	// Changes is set for a write, other than the read of a group.
	Changes bool
	// Feeds is set if the command can cause a Wake, and Adds if it does nothing else, and cannot fail to.
	Feeds, Adds bool
	// Takes is set if the command can discard data that its client has not seen. A pop or read that
	// can block does not count: it is one more consumer.
	Takes bool
}

// Use is a key of a command.
type Use struct {
	DB   int
	Name []byte
	// Keeps is how many of the key's newest elements the command neither deletes nor depends on.
	Keeps int
}

// All is the value of Use.Keeps for any number of elements.
const All = math.MaxInt

// Key returns the key as waiters name it.
func (u Use) Key() Key { return Key{u.DB, string(u.Name)} }

// MaxUnserved is the most entries that one connection adds to a stream before blocked reads are served.
const MaxUnserved = 1024

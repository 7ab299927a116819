package commands

import "github.com/millrace-io/millrace/resp/wire"

// MEMORY USAGE key [SAMPLES count]: the memory used by a key, in bytes. Every write keeps the size up to date, so no sampling is
// needed.
var MemoryUsage = Command{
	Name: "usage", Syntax: "MEMORY USAGE key [SAMPLES count]",
	Summary: "Estimates the memory usage of a key.",
	Since:   "4.0.0", Group: "server", Complexity: "O(G) with G the number of consumer groups.",
	// SAMPLES has no effect, because the size of all elements is known. A script gets an estimate based only on the value, because
	// actual memory usage may differ between replicas.
	Arguments: []Argument{KeyArgument, {Name: "count", Type: "integer", Token: "SAMPLES", Optional: true}},
	Arity:     -3, Flags: ReadOnly, Categories: CatRead | CatSlow,
	Keys:  OneKey(2, "RO"),
	Class: Read,
	Check: checkMemoryUsage,
	Run: func(c *Call) error {
		if err := checkMemoryUsage(c.Args); err != nil {
			return err
		}
		k, err := c.KeyToChange(c.DB, c.Args[2])
		switch {
		case err != nil:
			return err
		case k == nil:
			c.Out = wire.AppendNull(c.Out, c.Proto)
		default:
			c.Out = wire.AppendInt(c.Out, k.Memory())
		}
		return nil
	},
}

func checkMemoryUsage(args [][]byte) error {
	for i := 3; i < len(args); i += 2 {
		if !EqualFold(args[i], "samples") || i+1 == len(args) {
			return ErrSyntax
		}
		n, err := ParseInteger(args[i+1])
		switch {
		case err != nil:
			return err
		case n < 0:
			return ErrSyntax
		}
	}
	return nil
}

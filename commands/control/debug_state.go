package control

import (
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// debugDigest implements DEBUG DIGEST. It reads all keys, so it runs in its own goroutine. So do the other subcommands that read a
// whole value, which may be on disk.
func debugDigest(c *ServeCall) error {
	view := c.Node.View()
	c.Background(func() ([]byte, error) {
		digest, err := view.Digest()
		return wire.AppendSimple(nil, digest), err
	})
	return nil
}

func debugDigestValue(c *ServeCall) error {
	view, db := c.Node.View(), c.Session.DB()
	var names []string
	for _, name := range c.Args[2:] {
		names = append(names, string(name))
	}
	c.Background(func() ([]byte, error) {
		out := wire.AppendArray(nil, len(names))
		for _, name := range names {
			digest, err := view.DigestValue(db, []byte(name))
			if err != nil {
				return nil, err
			}
			out = wire.AppendSimple(out, digest)
		}
		return out, nil
	})
	return nil
}

// debugObject describes a value as Redis does. The address is 0, because it is meaningless in Go. The LRU fields are also 0, because
// Millrace does not track access times.
func debugObject(c *ServeCall) error {
	view, db, name := c.Node.View(), c.Session.DB(), slices.Clone(c.Args[2])
	c.Background(func() ([]byte, error) {
		o, err := view.Object(db, name)
		return wire.AppendSimple(nil, fmt.Sprintf("Value at:0x0 refcount:%d encoding:%s serializedlength:%d lru:0 lru_seconds_idle:0",
			o.References, o.Encoding, o.Size)), err
	})
	return nil
}

func debugPack(c *ServeCall) error {
	tails := len(c.Args) == 3
	if tails && !commands.EqualFold(c.Args[2], "all") {
		return commands.ErrSyntax
	}
	return inBackground(c, func(n commands.Node) error { return n.PackAll(tails) })
}

func debugTables(c *ServeCall) error {
	i, err := commands.ParseInteger(c.Args[2])
	if err != nil {
		return err
	}
	keys, expires, found := c.Node.View().Count(int(i))
	if !found {
		return commands.ErrDBIndex
	}
	c.Out = wire.AppendVerbatim(c.Out, c.Session.Proto(),
		fmt.Sprintf("[Dictionary HT]\n number of elements: %d\n[Expires HT]\n number of elements: %d\n", keys, expires))
	return nil
}

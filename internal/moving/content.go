package moving

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Content says what a source has.
type Content struct {
	Keys      int       // that can come along
	Expired   int       // keys past their deadline, which don't count elsewhere
	Commands  int       // that change the keys, as an AOF has them
	Dropped   int64     // bytes of a command that was not written to its end
	Libraries int       // of functions
	Written   time.Time // when the source was written; zero: it does not say so
	Behind    Behind
}

// Behind is what can't come along, by its kind.
type Behind map[string]*Group

// Group is some keys or commands of one kind.
type Group struct {
	Count    int
	Examples []string // names of keys
}

// add counts a key. A nil key is no example.
func (b Behind) add(kind string, key []byte) {
	const maxExamples = 3
	g := b[kind]
	if g == nil {
		g = new(Group)
		b[kind] = g
	}
	g.Count++
	if key != nil && len(g.Examples) < maxExamples && !slices.Contains(g.Examples, string(key)) {
		g.Examples = append(g.Examples, string(key))
	}
}

// String has a line for each kind.
func (b Behind) String() string {
	var text strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(b)) {
		g := b[kind]
		fmt.Fprintf(&text, "  %d %s", g.Count, kind)
		if len(g.Examples) > 0 {
			fmt.Fprintf(&text, ", as of %q", g.Examples)
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// String says it for people.
func (c *Content) String() string {
	var text strings.Builder
	line := func(name string, n any) { fmt.Fprintf(&text, "%-10s  %v\n", name, n) }
	line("keys", c.Keys)
	if c.Expired > 0 {
		line("expired", c.Expired)
	}
	line("libraries", c.Libraries)
	if c.Commands > 0 {
		line("commands", c.Commands)
	}
	if c.Dropped > 0 {
		line("cut off", fmt.Sprintf("the last command, after %d bytes: it is left out, as Redis does", c.Dropped))
	}
	if len(c.Behind) == 0 {
		return text.String() + "Everything can come along.\n"
	}
	return text.String() + "What can't come along:\n" + c.Behind.String()
}

package redisimport

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Content summarizes the data found in the Redis or the files to import.
type Content struct {
	Keys      int       // keys that can be imported
	Expired   int       // expired keys, which are not counted elsewhere
	Commands  int       // write commands, as in an AOF
	Dropped   int64     // size of a truncated last command
	Written   time.Time // when the source was written; zero if unknown
	Skipped   Skipped
	Warnings  []string // problems that don't prevent the import
	libraries libraries

	Sentinels Monitoring // set only for a running source
}

// Empty reports whether there is nothing to import.
func (c *Content) Empty() bool { return c.Commands+c.Keys+len(c.libraries)+len(c.Skipped) == 0 }

// Skipped is the data that can't be imported, grouped by kind.
type Skipped map[string]*Group

// Group counts keys or commands of one kind.
type Group struct {
	Count    int
	Examples []string // names of keys
}

// add counts a skipped key or command under the given kind, and keeps key as an example unless key is nil.
func (s Skipped) add(kind string, key []byte) {
	if s[kind] == nil {
		s[kind] = new(Group)
	}
	s[kind].add(key)
}

const maxExamples = 3

func (g *Group) add(key []byte) {
	g.Count++
	if key != nil && len(g.Examples) < maxExamples && !slices.Contains(g.Examples, string(key)) {
		g.Examples = append(g.Examples, string(key))
	}
}

func (s Skipped) addCommand(c command) { s.add(c.name+" commands", c.firstKey()) }

// String returns one line per kind.
func (s Skipped) String() string {
	var text strings.Builder
	for _, kind := range slices.Sorted(maps.Keys(s)) {
		g := s[kind]
		fmt.Fprintf(&text, "  %d %s", g.Count, kind)
		if len(g.Examples) > 0 {
			fmt.Fprintf(&text, ", such as %q", g.Examples)
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// String formats the content for the dry run.
func (c *Content) String() string {
	var text strings.Builder
	line := func(name string, n any) { fmt.Fprintf(&text, "%-10s  %v\n", name, n) }
	line("keys", c.Keys)
	if c.Expired > 0 {
		line("expired", c.Expired)
	}
	line("libraries", len(c.libraries))
	if c.Commands > 0 {
		line("commands", c.Commands)
	}
	if len(c.Skipped) > 0 {
		text.WriteString("Cannot be imported:\n" + c.Skipped.String())
	}
	return text.String()
}

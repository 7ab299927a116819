package commands_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/commands/datatypes"
)

// eachCommand calls fn for all commands, containers, and subcommands.
func eachCommand(fn func(c *commands.Command)) {
	for _, c := range commandstest.Table().Commands() {
		fn(c)
		for _, sub := range c.Sub {
			fn(sub)
		}
	}
}

func TestNamesAreUniqueAndLower(t *testing.T) {
	seen := map[string]bool{}
	eachCommand(func(c *commands.Command) {
		name := c.FullName()
		if seen[name] || name != strings.ToLower(name) || strings.ContainsAny(c.Name, "| ") || c.Name == "" {
			t.Errorf("%q: a name twice, not in lower case, or with a blank", name)
		}
		seen[name] = true
	})
}

func TestEveryCommandIsFound(t *testing.T) {
	table := commandstest.Table()
	for _, c := range table.Commands() {
		if got := table.Lookup([]byte(strings.ToUpper(c.Name))); got != c {
			t.Errorf("%s: Lookup finds %v", c.Name, got)
		}
	}
}

func TestEveryCommandIsDocumented(t *testing.T) {
	groups := []string{"stream", "queue", "generic", "string", "bitmap", "hyperloglog", "geo", "list", "hash", "set", "sorted-set", "transactions", "pubsub", "connection", "server", "cluster", "scripting"}
	eachCommand(func(c *commands.Command) {
		name := strings.ToUpper(strings.ReplaceAll(c.FullName(), "|", " "))
		switch {
		case !strings.HasSuffix(c.Summary, "."):
			t.Errorf("%s: Summary %q is not a sentence", name, c.Summary)
		case strings.Count(c.Since, ".") != 2:
			t.Errorf("%s: Since %q is not a version", name, c.Since)
		case !slices.Contains(groups, c.Group):
			t.Errorf("%s: Group %q is not a chapter of the page", name, c.Group)
		case c.Complexity == "":
			t.Errorf("%s: no Complexity", name)
		case c.Syntax != name && !strings.HasPrefix(c.Syntax, name+" "):
			t.Errorf("%s: Syntax %q does not begin with its name", name, c.Syntax)
		case len(c.Sub) == 0 && (c.Syntax == name) != (len(c.Arguments) == 0):
			t.Errorf("%s: Syntax %q and Arguments do not agree", name, c.Syntax)
		case (c.DeprecatedSince == "") != (c.ReplacedBy == ""):
			t.Errorf("%s: deprecated without what replaces it", name)
		}
		for _, h := range c.History {
			if strings.Count(h[0], ".") != 2 || h[1] == "" {
				t.Errorf("%s: History %q", name, h)
			}
		}
		checkArguments(t, c, c.Arguments)
	})
}

func checkArguments(t *testing.T, c *commands.Command, list []commands.Argument) {
	types := []string{"string", "integer", "double", "key", "pattern", "unix-time", "pure-token", "oneof", "block"}
	for _, a := range list {
		nested := a.Type == "oneof" || a.Type == "block"
		switch {
		case a.Name == "" || !slices.Contains(types, a.Type):
			t.Errorf("%s: argument %q of type %q", c.FullName(), a.Name, a.Type)
		case nested != (len(a.Args) > 0):
			t.Errorf("%s: argument %q of type %s has %d inner ones", c.FullName(), a.Name, a.Type, len(a.Args))
		case a.Type == "pure-token" && a.Token == "":
			t.Errorf("%s: argument %q has no token", c.FullName(), a.Name)
		case a.Type != "pattern" && (a.Type == "key") != (a.KeySpec > 0) || a.KeySpec > len(c.Keys):
			t.Errorf("%s: argument %q of type %s names key specification %d of %d", c.FullName(), a.Name, a.Type, a.KeySpec, len(c.Keys))
		}
		checkArguments(t, c, a.Args)
	}
}

// A command sets exactly the functions that its class uses.
func TestEveryCommandHasItsCode(t *testing.T) {
	eachCommand(func(c *commands.Command) {
		run, serve := c.Run != nil, c.Serve != nil
		if len(c.Sub) > 0 {
			if run || serve != (c.Arity == -1) {
				t.Errorf("%s: a container has no Run, and Serve only when it can be called alone", c.FullName())
			}
			return
		}
		switch c.Class {
		case commands.Log, commands.Read:
			if !run || serve {
				t.Errorf("%s: a command on keys has Run: %v, Serve: %v", c.FullName(), run, serve)
			}
		case commands.Own, commands.Deferred, commands.Barrier:
			if run || !serve {
				t.Errorf("%s: a command of the connection has Run: %v, Serve: %v", c.FullName(), run, serve)
			}
		}
		if c.Class != commands.Log && (c.Quiet != nil || c.Wakes != nil) {
			t.Errorf("%s: Quiet or Wakes, and not logged", c.FullName())
		}
	})
}

// Flags, categories and keys must agree. adminWithoutFlag are in @admin without the flag
// admin, as in Redis.
var adminWithoutFlag = map[string]bool{"role": true, "lastsave": true}

func TestFlagsAgree(t *testing.T) {
	eachCommand(func(c *commands.Command) {
		for _, row := range []struct {
			why       string
			one, that bool
		}{
			{"Write, and in @write", c.Flags&commands.Write != 0, c.Categories&commands.CatWrite != 0},
			{"ReadOnly, and in @read", c.Flags&commands.ReadOnly != 0, c.Categories&commands.CatRead != 0 || c.Scripts && c.Flags&commands.ReadOnly != 0},
			{"Fast, and in @fast", c.Flags&commands.Fast != 0, c.Categories&commands.CatFast != 0},
			{"not Fast, and in @slow", c.Flags&commands.Fast == 0, c.Categories&commands.CatSlow != 0},
			{"Blocking, and in @blocking", c.Flags&commands.Blocking != 0, c.Categories&commands.CatBlocking != 0},
			{"Blocking, and has MayBlock", c.Flags&commands.Blocking != 0, c.MayBlock != nil},
			{"Admin, and in @admin", c.Flags&commands.Admin != 0 || adminWithoutFlag[c.Name], c.Categories&commands.CatAdmin != 0},
			{"of class Log but for scripts, and Write", c.Run != nil && c.Class == commands.Log && (c.Categories&commands.CatScripting == 0 || c.Flags&commands.Write != 0), c.Run != nil && c.Flags&commands.Write != 0},
		} {
			if row.one != row.that {
				t.Errorf("%s: one of these and not the other: %s", c.FullName(), row.why)
			}
		}
		if c.Class == commands.Read && c.Flags&(commands.Write|commands.DenyOOM) != 0 {
			t.Errorf("%s: of class Read, and flagged as a write", c.FullName())
		}
		if c.Flags&commands.Admin != 0 && c.Categories&commands.CatDangerous == 0 {
			t.Errorf("%s: Admin and not in @dangerous", c.FullName())
		}
	})
}

// The keys are within the arguments of the shortest valid command.
func TestKeySpecsAreInRange(t *testing.T) {
	flags := []string{"RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "variable_flags", "not_key"}
	eachCommand(func(c *commands.Command) {
		minArgs := max(c.Arity, -c.Arity)
		for _, k := range c.Keys {
			if k.Begin == minArgs && (k.Keyword != "" || k.Last < 0 && (slices.Contains(k.Flags, "not_key") || c.Name == "pfmerge")) {
				continue // STORE is optional; SUNSUBSCRIBE accepts zero channels, and PFMERGE zero sources
			}
			if k.Find == nil && (k.Begin < 1 || k.Begin >= minArgs || k.Step < 1 || k.Last >= 0 && k.Begin+k.Last >= minArgs) {
				t.Errorf("%s: keys from %d, last %d, step %d of at least %d words", c.FullName(), k.Begin, k.Last, k.Step, minArgs)
			}
			if len(k.Flags) == 0 {
				t.Errorf("%s: a key without flags", c.FullName())
			}
			for _, f := range k.Flags {
				if !slices.Contains(flags, f) {
					t.Errorf("%s: key flag %q", c.FullName(), f)
				}
			}
		}
		if c.FindKeys != nil && len(c.Keys) == 0 {
			t.Errorf("%s: FindKeys without a specification that says what is done to the keys", c.FullName())
		}
	})
}

// For any arguments, the pre-execution checks do not panic, and all key indexes are in range.
func TestCheckTakesAnything(t *testing.T) {
	words := [][]byte{nil, []byte("streams"), []byte("group"), []byte("block"), []byte("count"), []byte("-1"), []byte("0"), []byte("limit"), []byte("maxlen")}
	eachCommand(func(c *commands.Command) {
		for n := max(c.Arity, -c.Arity); n < max(c.Arity, -c.Arity)+6; n++ {
			if c.Arity > 0 && n > c.Arity {
				break
			}
			for shift := range words {
				args := make([][]byte, n)
				for i := range args {
					args[i] = words[(i*(shift+1)+shift)%len(words)]
				}
				if c.Check != nil {
					_ = c.Check(args)
				}
				if c.MayBlock != nil {
					_ = c.MayBlock(args)
				}
				if c.FindKeys == nil {
					continue
				}
				for _, i := range c.FindKeys(args) {
					if i < 1 || i >= n {
						t.Fatalf("%s: key at %d of %q", c.FullName(), i, args)
					}
				}
			}
		}
	})
}

// A command is in the file named after it, or in a file with its group's prefix, so that it is easy to find.
func TestFileOfACommandCanBeGuessed(t *testing.T) {
	families := map[string]string{
		"bitmap": "datatypes/bitmap_", "hyperloglog": "datatypes/hyperloglog", "geo": "datatypes/geo_", "string": "datatypes/string_",
		"hash": "datatypes/hash_", "list": "datatypes/list_", "set": "datatypes/set_", "sorted-set": "datatypes/zset_",
		"generic": "key_", "scripting": "script", "transactions": "transaction", "server": "key_", // FLUSHALL and SWAPDB
	}
	sources, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	dataTypes, err := fs.Glob(os.DirFS("."), "datatypes/*.go")
	if err != nil {
		t.Fatal(err)
	}
	sources = append(sources, dataTypes...)
	for _, c := range commands.List(datatypes.List()) {
		own := strings.ReplaceAll(c.Name, ".", "_") + ".go"
		family := families[c.Group]
		if c.Name == "command" {
			family = "command_"
		}
		if !slices.ContainsFunc(sources, func(file string) bool {
			return file == own || family != "" && strings.HasPrefix(file, family) && hasCommand(t, file, c.Name)
		}) {
			t.Errorf("%s, of group %s, is neither in %s nor in a file %s*.go that names it", c.Name, c.Group, own, family)
		}
	}
}

func hasCommand(t *testing.T, file, command string) bool {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	with := func(name string) bool { return strings.Contains(string(text), `"`+name+`"`) }
	return with(command) || with(strings.TrimSuffix(command, "store")) // SDIFFSTORE is derived from SDIFF
}

const (
	write, fast   = commands.CatWrite | commands.CatStream, commands.CatFast
	reads, slow   = commands.CatRead | commands.CatStream, commands.CatSlow
	blockingSlow  = commands.CatBlocking | slow
	streamAlone   = commands.CatStream | slow
	writes        = commands.Write
	denied        = commands.Write | commands.DenyOOM
	helps         = commands.Loading | commands.Stale
	nondetermined = "nondeterministic_output"
)

// COMMAND INFO and the ACL categories of the stream commands.
func TestStreamCommandsAreDescribed(t *testing.T) {
	table := commandstest.Table()
	for _, row := range []struct {
		name       string
		arity      int
		flags      commands.Flags
		categories commands.Categories
		tip        string
		key        int // index of the first key; 0 for none, -1 for movable keys
		keyFlags   []string
	}{
		{"xadd", -5, denied | commands.Fast, write | fast, nondetermined, 1, []string{"RW", "update"}},
		{"xlen", 2, commands.ReadOnly | commands.Fast, reads | fast, "", 1, []string{"RO"}},
		{"xrange", -4, commands.ReadOnly, reads | slow, "", 1, []string{"RO", "access"}},
		{"xrevrange", -4, commands.ReadOnly, reads | slow, "", 1, []string{"RO", "access"}},
		{"xdel", -3, writes | commands.Fast, write | fast, "", 1, []string{"RW", "delete"}},
		{"xtrim", -4, writes, write | slow, nondetermined, 1, []string{"RW", "delete"}},
		{"xread", -4, commands.ReadOnly | commands.Blocking | commands.MovableKeys, reads | blockingSlow, "", -1, []string{"RO", "access"}},
		{"xreadgroup", -7, writes | commands.Blocking | commands.MovableKeys, write | blockingSlow, "", -1, []string{"RO", "access"}},
		{"xack", -4, writes | commands.Fast, write | fast, "", 1, []string{"RW", "update"}},
		{"xpending", -3, commands.ReadOnly, reads | slow, nondetermined, 1, []string{"RO", "access"}},
		{"xclaim", -6, writes | commands.Fast, write | fast, nondetermined, 1, []string{"RW", "update"}},
		{"xautoclaim", -6, writes | commands.Fast, write | fast, nondetermined, 1, []string{"RW", "delete"}},
		{"xsetid", -3, denied | commands.Fast, write | fast, "", 1, []string{"RW", "update"}},
		{"xgroup", -2, 0, slow, "", 0, nil},
		{"xgroup|create", -5, denied, write | slow, "", 2, []string{"RW", "insert"}},
		{"xgroup|createconsumer", 5, denied, write | slow, "", 2, []string{"RW", "insert"}},
		{"xgroup|setid", -5, writes, write | slow, "", 2, []string{"RW", "update"}},
		{"xgroup|destroy", 4, writes, write | slow, "", 2, []string{"RW", "delete"}},
		{"xgroup|delconsumer", 5, writes, write | slow, "", 2, []string{"RW", "delete"}},
		{"xgroup|help", 2, helps, streamAlone, "", 0, nil},
		{"xinfo", -2, 0, slow, "", 0, nil},
		{"xinfo|stream", -3, commands.ReadOnly, reads | slow, "", 2, []string{"RO", "access"}},
		{"xinfo|groups", 3, commands.ReadOnly, reads | slow, "", 2, []string{"RO", "access"}},
		{"xinfo|consumers", 4, commands.ReadOnly, reads | slow, nondetermined, 2, []string{"RO", "access"}},
		{"xinfo|help", 2, helps, streamAlone, "", 0, nil},
	} {
		c := find(table, row.name)
		if c == nil {
			t.Errorf("%s: not in the table", row.name)
			continue
		}
		if c.Arity != row.arity || c.Flags != row.flags || c.Categories != row.categories {
			t.Errorf("%s: arity %d, flags %b, categories %b", row.name, c.Arity, c.Flags, c.Categories)
		}
		if slices.Concat(c.Tips, []string{""})[0] != row.tip {
			t.Errorf("%s: tips %q", row.name, c.Tips)
		}
		if c.Summary == "" || c.Since == "" || c.Group != "stream" || c.Complexity == "" {
			t.Errorf("%s: documentation is missing", row.name)
		}
		checkKeys(t, c, row.name, row.key, row.keyFlags)
	}
}

func checkKeys(t *testing.T, c *commands.Command, name string, key int, flags []string) {
	t.Helper()
	if key == 0 {
		if len(c.Keys) != 0 {
			t.Errorf("%s: has keys", name)
		}
		return
	}
	if len(c.Keys) != 1 || !slices.Equal(c.Keys[0].Flags, flags) {
		t.Errorf("%s: keys %+v", name, c.Keys)
		return
	}
	spec := c.Keys[0]
	if key > 0 && (spec.Begin != key || spec.Keyword != "" || spec.Last != 0 || spec.Step != 1) {
		t.Errorf("%s: keys %+v", name, spec)
	}
	if key < 0 && (spec.Keyword != "STREAMS" || spec.Last != -1 || spec.Step != 1 || spec.Limit != 2 || c.FindKeys == nil) {
		t.Errorf("%s: keys %+v", name, spec)
	}
}

func find(table *commands.Table, name string) *commands.Command {
	for _, c := range table.Commands() {
		if c.FullName() == name {
			return c
		}
		for _, sub := range c.Sub {
			if sub.FullName() == name {
				return sub
			}
		}
	}
	return nil
}

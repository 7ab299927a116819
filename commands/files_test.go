package commands_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/datatypes"
)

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

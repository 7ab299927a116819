package main

import (
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// An unreleased command or option must not enter the log until all nodes support it, because an older node would skip it. So each new
// one must declare the level that enables it.
func TestWhatIsNewHasALevel(t *testing.T) {
	text, err := os.ReadFile(promised)
	if err != nil {
		t.Fatal(err)
	}
	released := uint32(0) // the highest level that a release supports
	for level := uint32(1); level <= feature.Newest; level++ {
		if strings.Contains(string(text), "\n== "+feature.VersionOf(level)+"\n") {
			released = level
		}
	}
	if released == 0 {
		t.Fatal("no release in the list knows a level")
	}
	known := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		known[strings.TrimSuffix(line, "\n")] = true
	}
	for _, line := range commandNames(t) {
		if known[line] {
			continue
		}
		full, _, isOption := strings.Cut(strings.TrimPrefix(line, "command "), " argument ")
		full, _, _ = strings.Cut(full, ":")
		name, sub, _ := strings.Cut(full, "|")
		c := control.NewTable().Named([][]byte{[]byte(name), []byte(sub)})
		if c == nil || c.Class != commands.Log || c.Level > released {
			continue
		}
		if !isOption || !hasForm(c, released) {
			t.Errorf("%q is in no release: the command needs a Level above %d, or the option a Form (commands/machine_level.go)", line, released)
		}
	}
}

func hasForm(c *commands.Command, released uint32) bool {
	for _, f := range c.Forms {
		if f.Level > released {
			return true
		}
	}
	return false
}

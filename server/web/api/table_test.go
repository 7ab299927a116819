package api_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// manual returns docs/reference/api.md with the current list of calls.
func manual(t *testing.T, services []service) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", "reference", "api.md"))
	if err != nil {
		t.Fatal(err)
	}
	const heading = "\n## Calls\n\n"
	before, after, found := strings.Cut(string(text), heading)
	_, after, ends := strings.Cut(after, "\n## ")
	if !found || !ends {
		t.Fatal("docs/reference/api.md has no list of calls")
	}
	var list strings.Builder
	for _, s := range services {
		var names []string
		for _, c := range s.Calls {
			name := string(c.Name())
			if c.Address() == "" {
				name = "*" + name + "*"
			}
			names = append(names, name)
		}
		fmt.Fprintf(&list, "- `%s`: %s\n", s.Name(), strings.Join(names, ", "))
	}
	return []byte(before + heading + list.String() + "\n## " + after)
}

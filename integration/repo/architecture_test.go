package repo_test

import (
	"os"
	"regexp"
	"testing"
)

// step is a row of contributing/architecture.md that names a file and a function or method in it.
var step = regexp.MustCompile("(?m)^\\|[^|]*\\| `([\\w/]+\\.go)` \\| `(?:(\\w+)\\.)?(\\w+)` \\|")

func TestStepsOfACommandAreWhereThePageSays(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("contributing/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := step.FindAllStringSubmatch(string(page), -1)
	if len(steps) < 20 {
		t.Fatalf("the page has %d steps", len(steps))
	}
	for _, s := range steps {
		file, receiver, name := s[1], s[2], s[3]
		code, err := os.ReadFile(file)
		if err != nil {
			t.Error(err)
			continue
		}
		of := ""
		if receiver != "" {
			of = `\(\w+ \*?` + receiver + `\) `
		}
		if !regexp.MustCompile(`(?m)^func ` + of + name + `\(`).Match(code) {
			t.Errorf("%s has no function %s %s", file, receiver, name)
		}
	}
}

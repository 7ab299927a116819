package repo_test

import (
	"regexp"
	"strings"
	"testing"
)

// The example is a module of its own, whose trial runs this code.
func TestCodeOfSQLOutboxPageIsInTheExample(t *testing.T) {
	t.Chdir(root)
	indentation := regexp.MustCompile(`(?m)^\t+`)
	var example strings.Builder
	for _, file := range filesBelow(t, "examples/sqloutbox", ".go") {
		example.WriteString(indentation.ReplaceAllString(textOf(t, "examples/sqloutbox/"+file), ""))
	}
	parts := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(textOf(t, "examples/sqloutbox/README.md"), -1)
	if len(parts) == 0 {
		t.Error("the page has no code")
	}
	for _, part := range parts {
		if !strings.Contains(example.String(), indentation.ReplaceAllString(part[1], "")) {
			t.Errorf("examples/sqloutbox lacks this code:\n%s", part[1])
		}
	}
}

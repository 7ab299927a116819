package repo_test

import (
	"regexp"
	"strings"
	"testing"
)

// Each code block of the tutorial consists of whole lines of examples/exports, with the same relative
// indentation. TestTutorial in integration/manual runs that example.
func TestCodeOfTutorialIsInItsExample(t *testing.T) {
	t.Chdir(root)
	page := textOf(t, "docs/build/tutorial.md")
	for language, extension := range map[string]string{"python": ".py", "js": ".html"} {
		var example strings.Builder
		for _, file := range filesBelow(t, "examples/exports", extension) {
			example.WriteString("\n" + textOf(t, "examples/exports/"+file))
		}
		blocks := regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1)
		if len(blocks) == 0 {
			t.Errorf("the tutorial has no %s code", language)
		}
		for _, block := range blocks {
			if !containsIndented(example.String(), block[1]) {
				t.Errorf("no %s file in examples/exports has this code:\n%s", extension, block[1])
			}
		}
	}
}

// containsIndented reports whether text contains the lines of block, at any indentation.
func containsIndented(text, block string) bool {
	const maxIndent = 16
	line := regexp.MustCompile(`(?m)^.+`)
	for indent := range maxIndent + 1 {
		if strings.Contains(text, "\n"+line.ReplaceAllString(block, strings.Repeat(" ", indent)+"$0")) {
			return true
		}
	}
	return false
}

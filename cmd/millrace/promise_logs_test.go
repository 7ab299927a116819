package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// logCodeNames lists the codes of log warnings. A test in integration/repo checks that the page has exactly those in the code.
func logCodeNames(t *testing.T) (lines []string) {
	t.Helper()
	page, err := os.ReadFile("../../docs/run/trouble.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^|]+)` \\|").FindAllStringSubmatch(string(page), -1) {
		for name := range strings.SplitSeq(row[1], "`, `") {
			if name == strings.ToLower(name) {
				lines = append(lines, "log code "+name)
			}
		}
	}
	return lines
}

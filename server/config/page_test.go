package config_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

var update = flag.Bool("update", false, "rewrite docs/reference/settings.md")

func TestPageIsNotStale(t *testing.T) {
	path := filepath.Join("..", "..", "docs", "reference", "settings.md")
	if *update {
		must.OK(t, os.WriteFile(path, []byte(config.Page()), 0o644))
	}
	got, err := os.ReadFile(path)
	must.OK(t, err)
	if string(got) != config.Page() {
		t.Errorf("%s is stale; write it again: go generate ./server/config", path)
	}
}

// Descriptions appear in tables, help texts and the sample file. Longer explanations get their own section on the page.
func TestRowsOfThePageAreShort(t *testing.T) {
	const maxLen = 200 // characters, about two lines
	page, links := config.Page(), regexp.MustCompile(`\]\([^)]*\)`)
	for row := range strings.Lines(page) {
		if !strings.HasPrefix(row, "|") {
			continue
		}
		for cell := range strings.SplitSeq(links.ReplaceAllString(row, ""), "|") {
			if len(cell) > maxLen {
				t.Errorf("%d characters, at most %d: %s", len(cell), maxLen, cell)
			}
		}
	}
	for _, s := range config.Settings() {
		if !strings.Contains(page, "`"+s.Name+"`") {
			t.Errorf("the page has no row for %s", s.Name)
		}
	}
	if strings.Contains(page, "{{") {
		t.Error("the page has a place that nothing fills")
	}
}

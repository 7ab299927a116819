package repo_test

import (
	"regexp"
	"strings"
	"testing"
)

func TestFeatureLevelsAreDefinedOnce(t *testing.T) {
	t.Chdir(root)
	bare := regexp.MustCompile(`([lL]evel(\(\))? ([<>]=?|[=!]=) |BelowLevel\(|Allows\()([2-9]|\d\d)\b|\b([lL]evel[A-Z]\w*|\w+Level) += ([2-9]|\d\d)\b`)
	var code strings.Builder
	for _, top := range []string{"cmd", "commands", "internal/state/keyed", "messaging", "replication", "resp", "server"} {
		for _, file := range filesBelow(t, top, ".go") {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			text := textOf(t, top+"/"+file)
			code.WriteString(text)
			if found := bare.FindString(text); found != "" {
				t.Errorf("%s/%s: %q needs a constant in package feature", top, file, found)
			}
		}
	}
	_, table, _ := strings.Cut(textOf(t, "internal/state/feature/levels.go"), "// The gated behaviors")
	rows := regexp.MustCompile(`(\w+) += \d+(.*)`).FindAllStringSubmatch(table, -1)
	if len(rows) == 0 {
		t.Error("found no feature levels")
	}
	for _, row := range rows {
		if !strings.Contains(code.String(), "feature."+row[1]) || !strings.HasSuffix(row[2], ".") {
			t.Errorf("feature.%s is unused, or lacks its sentence", row[1])
		}
	}
}

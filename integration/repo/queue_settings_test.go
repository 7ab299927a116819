package repo_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/queueopts"
)

// The columns of the table of queue settings.
const (
	tokenColumn = iota
	defaultColumn
	flagColumn
	apiColumn
	nodeColumn
	pythonColumn
	goColumn
	settingColumns
)

const queueSettingsPage = "docs/build/queues.md"

// settingRows returns the cells of each row in the table of queue settings, by the token of XQ.SET.
func settingRows(t *testing.T) map[string][]string {
	t.Helper()
	rows := map[string][]string{}
	for line := range strings.Lines(textOf(t, queueSettingsPage)) {
		cells := strings.Split(strings.Trim(line, "|\n"), "|")
		if len(cells) == settingColumns && strings.HasPrefix(line, "| `") {
			rows[strings.Trim(cells[tokenColumn], "` ")] = cells
		}
	}
	return rows
}

func TestQueueSettingsPageHasEverySetting(t *testing.T) {
	t.Chdir(root)
	rows := settingRows(t)
	for o, i := range queueopts.All.Values {
		switch v, cells := o.Values[i], rows[o.Token]; {
		case cells == nil:
			t.Errorf("%s has no row for %s", queueSettingsPage, o.Token)
		case strings.TrimSpace(cells[defaultColumn]) == "":
			t.Errorf("the row of %s has no default", o.Token)
		case v.Flag != "" && !strings.Contains(cells[flagColumn], "`--"+v.Flag+"`"):
			t.Errorf("the row of %s lacks the flag --%s", o.Token, v.Flag)
		case v.API != "" && !strings.Contains(cells[apiColumn], "`"+v.API+"`"):
			t.Errorf("the row of %s lacks the API field %s", o.Token, v.API)
		}
	}
	for token := range rows {
		if queueopts.All.Find(token) == nil {
			t.Errorf("%s lists %s, which XQ.SET does not accept", queueSettingsPage, token)
		}
	}
}

func TestQueueSettingsPageNamesOptionsThatExist(t *testing.T) {
	t.Chdir(root)
	quoted := regexp.MustCompile("`(?:\\w+\\.)?(\\w+)`")
	for _, library := range []struct {
		column      int
		declaration string
		files       []string
	}{
		{nodeColumn, `(?m)^  NAME\?: `, []string{"clients/node/src/settings.ts"}},
		{pythonColumn, `(?m)^ +NAME: `, []string{"clients/python/src/millrace/_worker.py", "clients/python/src/millrace/_settings.py"}},
		{goColumn, `(?m)^\t(\w+, )*NAME[, ]`, []string{"messaging/consumer.go", "messaging/policy.go", "messaging/rules.go", "messaging/millrace/topic.go"}},
	} {
		var text strings.Builder
		for _, file := range library.files {
			text.WriteString(textOf(t, file))
		}
		for token, cells := range settingRows(t) {
			for _, m := range quoted.FindAllStringSubmatch(cells[library.column], -1) {
				if !regexp.MustCompile(strings.Replace(library.declaration, "NAME", m[1], 1)).MatchString(text.String()) {
					t.Errorf("the row of %s names %s, which is not declared in %v", token, m[0], library.files)
				}
			}
		}
	}
}

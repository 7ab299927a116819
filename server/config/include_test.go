package config_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

// writeFiles writes files under dir. files alternates paths and contents.
func writeFiles(t *testing.T, dir string, files ...string) {
	t.Helper()
	for i := 0; i < len(files); i += 2 {
		path := filepath.Join(dir, files[i])
		must.OK(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.OK(t, os.WriteFile(path, []byte(files[i+1]), 0o600))
	}
}

func TestIncludedFilesCount(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	writeFiles(t, dir,
		"local.conf", "requirepass local\nuser ann on\ntimeout 5", "data/local.conf", "requirepass data",
		"conf.d/10.conf", "requirepass ten", "conf.d/20.conf", "requirepass twenty\ninclude local.conf", "conf.d/.30.conf.swp", "nosuch",
		"conf.d/old/40.conf", "nosuch", "empty/x.txt", "",
	)
	for _, row := range []struct{ lines, password string }{
		{"include " + dir + "/local.conf", "local"},
		{"include local.conf", "local"},
		{"include local.conf\nrequirepass mine", "mine"},
		{"requirepass mine\ninclude local.conf", "local"},
		{"dir data\ninclude local.conf", "data"},
		{"include conf.d/10*.conf", "ten"},
		{"include 'conf.d/*'", "local"},
		{"requirepass mine\ninclude empty/*.conf", "mine"},
	} {
		c := load(t, "--config", writeFile(t, "port 6380\n"+row.lines))
		if c.RequirePass != row.password || c.Missing() != "" {
			t.Errorf("%q: the password is %q, want %q; without effect: %s", row.lines, c.RequirePass, row.password, c.Missing())
		}
	}
	if c := load(t, "--config", writeFile(t, "include local.conf")); c.FirstUsers() != "user ann on\n" {
		t.Errorf("users: %q", c.FirstUsers())
	}
}

// An unreadable file might contain a password.
func TestIncludeThatCannotBeFollowedEndsTheStart(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	writeFiles(t, dir, "wrong.conf", "\n\nnosuch 1", "a.conf", "include b.conf", "b.conf", "include a.conf", "directory/x", "")
	for line, want := range map[string]string{
		"include none.conf":     "millrace.yaml: line 1: include: open none.conf: no such file or directory",
		"include wrong.conf":    "wrong.conf: line 3: nosuch: unknown setting",
		"include a.conf":        "b.conf: line 1: include: a.conf includes itself",
		"include a.conf b.conf": "millrace.yaml: line 1: include: requires exactly one path",
		"include directory":     "millrace.yaml: line 1: include: read directory: is a directory",
		"include directory/[x":  "syntax error in pattern",
		"rename-command GET":    "millrace.yaml: line 1: rename-command: requires a command and its new name",
	} {
		_, err := config.Load(flagSet(t, "--config", writeFile(t, line)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}

// A value written by CONFIG REWRITE applies at the next startup, even if an included file also sets it.
func TestRewriteWithIncludedFiles(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, "local.conf", "timeout 9")
	for _, body := range []string{"timeout 5\ninclude " + dir + "/local.conf\n", "include " + dir + "/local.conf\ntimeout 5\n", "timeout 5\ntimeout 6\n"} {
		path := writeFile(t, body)
		l := live(t, path)
		must.OK(t, l.Set([][2]string{{"timeout", "7"}}))
		if err := l.Rewrite(); err != nil {
			t.Errorf("%q: %v", body, err)
		} else if got := get(t, live(t, path), "timeout"); got != "7" {
			t.Errorf("%q: after the next start the timeout is %s", body, got)
		}
	}
}

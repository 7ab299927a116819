package redisimport_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
)

func TestFindsTheFilesOfARedis(t *testing.T) {
	const manifest = "file a.1.base.rdb seq 1 type b\nfile a.0.incr.aof seq 0 type h\nfile \"a b.2.incr.aof\" seq 2 type i\n"
	for _, row := range []struct {
		name  string
		files map[string]string
		want  string // the files, or a part of the error
	}{
		{"an AOF of Redis 7", map[string]string{"appendonlydir/a.manifest": manifest, "dump.rdb": "x"}, "appendonlydir/a.1.base.rdb appendonlydir/a b.2.incr.aof"},
		{"its own directory", map[string]string{"a.manifest": manifest}, "a.1.base.rdb a b.2.incr.aof"},
		{"an older AOF", map[string]string{"appendonly.aof": "x", "dump.rdb": "x"}, "appendonly.aof"},
		{"no AOF", map[string]string{"appendonly.aof": "", "dump.rdb": "x"}, "dump.rdb"},
		{"history with offsets, any order", map[string]string{"a.manifest": "type i seq 2 file c startoffset 9\nfile h seq 1 type h startoffset 0\nfile b seq 2 type b\n"}, "b c"},
		{"an unknown type", map[string]string{"a.manifest": "file x seq 1 type z\n"}, "invalid file name or type"},
		{"nothing", nil, "no Redis"},
		{"two", map[string]string{"a/a.manifest": manifest, "b/b.manifest": manifest}, "several"},
		{"a file elsewhere", map[string]string{"a.manifest": "file ../x seq 1 type b\n"}, "invalid file name or type"},
	} {
		dir := t.TempDir()
		for name, text := range row.files {
			path := filepath.Join(dir, name)
			must.OK(t, os.MkdirAll(filepath.Dir(path), 0o700))
			must.OK(t, os.WriteFile(path, []byte(text), 0o600))
		}
		files, err := redisimport.Find(dir)
		got := strings.ReplaceAll(strings.Join(files, " "), dir+"/", "")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, row.want) || err == nil && got != row.want {
			t.Errorf("%s: %s, want %s", row.name, got, row.want)
		}
	}
}

package config_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

const redisConf = `# Redis configuration file example.

bind 127.0.0.1 -::1
port 6380
protected-mode yes
timeout 90
requirepass "two words"
appendonly no
appendfsync everysec
save 3600 1
loglevel warning
maxmemory 100mb
client-output-buffer-limit normal 1mb 1kb 5
client-output-buffer-limit pubsub 32mb 8mb 60
notify-keyspace-events ""
daemonize no
rdbcompression yes
lazyfree-lazy-eviction no
rename-command FLUSHALL ""
rename-command CONFIG s3cret
user default off
user ann on
`

func TestRedisConfTakesEffect(t *testing.T) {
	c := load(t, "--config", writeFile(t, redisConf), "--timeout", "5s")
	if c.Addr != "127.0.0.1:6380" || c.RequirePass != "two words" || c.Fsync != config.FsyncAlways || c.LogLevel != config.LevelWarn ||
		c.MaxMemory != 100<<20 || c.Timeout != 5*time.Second || c.ClientOutputBufferLimit.Normal.Hard != 1<<20 {
		t.Errorf("%+v", c)
	}
	if want := "appendonly, save, the new name of CONFIG, appendfsync"; c.Missing() != want {
		t.Errorf("without effect: %s, want %s", c.Missing(), want)
	}
	if got := strings.Join(c.Withheld(), " "); got != "flushall config" {
		t.Errorf("commands that clients may not call: %s", got)
	}
	if want := "user default off\nuser ann on\n"; c.FirstUsers() != want {
		t.Errorf("users: %q, want %q", c.FirstUsers(), want)
	}
}

// A redis.conf and the YAML file generated from it are equivalent.
func TestRedisConfAsYAML(t *testing.T) {
	path := writeFile(t, redisConf+"maxclients 500\nproc-title-template \"{title}: x\"\n")
	text, err := config.FromRedisConf(path)
	must.OK(t, err)
	for _, want := range []string{"\n#   save\n", "\n#   flushall\n#   config\n", "\n#   user default off\n#   user ann on\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
	if strings.Contains(text, "s3cret") {
		t.Errorf("it has the new name of a command:\n%s", text)
	}
	of, made := reflect.ValueOf(*load(t, "--config", path)), reflect.ValueOf(*load(t, "--config", writeFile(t, text)))
	for i := range of.NumField() {
		if f := of.Type().Field(i); f.IsExported() && !reflect.DeepEqual(of.Field(i).Interface(), made.Field(i).Interface()) {
			t.Errorf("%s: %v in the redis.conf, %v in\n%s", f.Name, of.Field(i), made.Field(i), text)
		}
	}
	if _, err := config.FromRedisConf(writeFile(t, "addr: 127.0.0.1:1\n")); err == nil || !strings.Contains(err.Error(), "not a redis.conf") {
		t.Errorf("a YAML file: %v", err)
	}
	if _, err := config.FromRedisConf(writeFile(t, `requirepass "\xff"`)); err == nil || !strings.Contains(err.Error(), "requirepass cannot be") {
		t.Errorf("a binary password: %v", err)
	}
}

// Editors save files with various encodings and line endings.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	utf16 := func(text string) string {
		var b strings.Builder
		for _, c := range []byte(text) {
			b.WriteString(string([]byte{c, 0}))
		}
		return "\xff\xfe" + b.String()
	}
	for _, lines := range []string{"# mine\nport 6380\nrequirepass \"two words\"\n", "# mine\naddr: 127.0.0.1:6380\nrequirepass: two words\n"} {
		for name, text := range map[string]string{
			"mark": "\ufeff" + lines, "UTF-16": utf16(lines), "Windows": strings.ReplaceAll(lines, "\n", "\r\n"), "old Mac": strings.ReplaceAll(lines, "\n", "\r"),
		} {
			path := writeFile(t, text)
			l := live(t, path)
			if c := l.Config(); c.Addr != "127.0.0.1:6380" || c.RequirePass != "two words" {
				t.Errorf("%s of %q: %s, %q", name, lines, c.Addr, c.RequirePass)
			}
			if err := errors.Join(l.Set([][2]string{{"timeout", "7"}}), l.Rewrite()); err != nil {
				t.Errorf("%s of %q: %v", name, lines, err)
			}
			if got := read(t, path); !strings.HasPrefix(got, lines) {
				t.Errorf("%s of %q: it was written again as %q", name, lines, got)
			}
		}
	}
}

// Redis ignores appendfsync unless appendonly is on.
func TestSyncOfARedisConf(t *testing.T) {
	for lines, want := range map[string]config.Fsync{
		"appendonly no\nappendfsync everysec":               config.FsyncAlways,
		"appendfsync no\nappendonly no":                     config.FsyncAlways,
		"appendonly yes\nappendfsync everysec":              config.FsyncEverySec,
		"appendonly no\nappendfsync no\nappendonly yes":     config.FsyncNo,
		"appendfsync everysec":                              config.FsyncEverySec,
		"appendonly yes":                                    config.FsyncAlways,
		"appendonly no\nappendfsync no\nfsync \"everysec\"": config.FsyncEverySec, // written by CONFIG REWRITE
	} {
		if c := load(t, "--config", writeFile(t, lines)); c.Fsync != want {
			t.Errorf("%q: %s, want %s", lines, c.Fsync, want)
		}
	}
}

// Redis and Valkey still accept these names in a file, and ignore them.
func TestObsoleteParametersOfARedisConfAreIgnored(t *testing.T) {
	for _, line := range []string{
		"list-max-ziplist-entries 512", "list-max-ziplist-value 64", "lua-replicate-commands yes", "io-threads-do-reads yes",
		"dynamic-hz yes", "events-per-io-thread 2", "sanitize-dump-payload no",
	} {
		if c := load(t, "--config", writeFile(t, line)); c.Missing() != "" {
			t.Errorf("%s: a warning names %s", line, c.Missing())
		}
	}
}

// The stock redis.conf lacks these names, but CONFIG REWRITE can add them.
func TestHiddenParametersOfARedisConfAreAccepted(t *testing.T) {
	c := load(t, "--config", writeFile(t, "repl-rdb-channel no\nclient-default-resp 3\n"))
	if want := "client-default-resp"; c.Missing() != want {
		t.Errorf("without effect: %s, want %s", c.Missing(), want)
	}
}

func TestRedisConfBinds(t *testing.T) {
	for _, row := range []struct{ lines, addr, missing string }{
		{"bind 10.0.0.1 10.0.0.2", "10.0.0.1:6379", "bind 10.0.0.2"},
		{"bind * -::*", ":6379", ""},
		{"port 7000\nbind ::1", "[::1]:7000", ""},
		{"port 0\ntls-port 7001\nbind 10.0.0.1", " 10.0.0.1:7001", ""},
		{"tls-port 7001\nport 7000", "127.0.0.1:7000 127.0.0.1:7001", ""},
	} {
		c := load(t, "--config", writeFile(t, row.lines+"\ntls-cert-file a\ntls-key-file b\ntls-auth-clients no"))
		addr, secure, _ := strings.Cut(row.addr, " ")
		if c.Addr != addr || c.TLSAddr != secure || c.Missing() != row.missing {
			t.Errorf("%s: %s and %s, without effect: %s", row.lines, c.Addr, c.TLSAddr, c.Missing())
		}
	}
}

func TestRewriteOfARedisConf(t *testing.T) {
	path := writeFile(t, "port 6380\nappendfsync always\ntimeout 90\n")
	l := live(t, path)
	must.OK(t, l.Set([][2]string{{"timeout", "7"}, {"appendfsync", "no"}, {"requirepass", "a b"}}))
	must.OK(t, l.Rewrite())
	if got, want := read(t, path), "port 6380\nfsync \"no\"\ntimeout \"7\"\nrequirepass \"a b\"\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if c := live(t, path).Config(); c.Timeout != 7*time.Second || c.Fsync != config.FsyncNo || c.RequirePass != "a b" {
		t.Errorf("read back: %+v", c)
	}
}

func TestNamesOfRedisAreExplained(t *testing.T) {
	for name, want := range map[string]string{
		"port": "addr", "BIND": "addr", "appendfsync": "fsync", "loglevel": "log-level", "appendonly": "remove it", "tls-port": "tls-addr", "tls-cluster": "remove it", "fsync": "", "nosuch": "",
	} {
		if got := config.OfRedis(name); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

package config_test

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/config"
)

// asRedis loads space-separated arguments. An underscore stands for a space within an argument, and two apostrophes for an empty
// argument.
func asRedis(line string) (*config.Config, error) {
	args := strings.Fields(line)
	for i := range args {
		if !strings.Contains(args[i], "/") {
			args[i] = strings.NewReplacer("_", " ", "''", "").Replace(args[i])
		}
	}
	return config.LoadRedisServer(args)
}

// checkShown compares settings with a list such as "addr=:1, fsync=no".
func checkShown(t *testing.T, c *config.Config, want string) {
	t.Helper()
	values := map[string]string{}
	for _, s := range config.NewLive(c).Show() {
		values[s.Setting], values[s.Setting+" from"] = s.Value, s.From
	}
	values["requirepass"], values["users"], values["withheld"] = c.RequirePass, c.FirstUsers(), strings.Join(c.Withheld(), " ")
	for pair := range strings.SplitSeq(want, ", ") {
		if name, value, _ := strings.Cut(pair, "="); values[name] != value {
			t.Errorf("%s is %q, want %q", name, values[name], value)
		}
	}
}

func TestArgumentsOfRedisServer(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir,
		"debian.conf", "bind 127.0.0.1 -::1\nport 6379\ndaemonize yes\nlogfile /var/log/redis.log\nalways-show-logo no\noom-score-adj no\ndbfilename dump.rdb\n",
		"chart.conf", "loadmodule /modules/rejson.so\nappendonly yes\nsave \"\"\nbind 0.0.0.0 ::\n",
		"master.conf", "dir /data\nrename-command FLUSHDB \"\"\n",
		"redis8.conf", "array-slice-size 4096\nlookahead 16\nsearch-workers 4\nmine.size 1\nnotify-keyspace-events KEoc$\n",
		"valkey.conf", "dual-channel-replication-enabled no\nlog-format legacy\nprimaryauth x\ncommandlog-execution-slower-than 5\navailability-zone a\n",
		"quotes.conf", `requirepass "a\$b\x41\"c"`)
	for _, row := range []struct{ args, want, missing string }{
		{"", "addr=127.0.0.1:6379, fsync=always, aclfile-load=always", ""},
		{"--appendonly yes --requirepass x --maxmemory 256mb --maxmemory-policy noeviction --save 60 1 --loglevel warning",
			"requirepass=x, maxmemory=256mb, log-level=warn, log-level from=--loglevel, fsync=always", "save"},
		{"--save '' --appendonly no --appendfsync no", "fsync=always", "appendonly, appendfsync"},
		{"--save --port 7000", "addr=127.0.0.1:7000, addr from=--port", ""},
		{"--save 60_1 --save", "fsync=always", ""},
		{"--maxmemory_1gb --PORT=7000 --requirepass --x", "maxmemory=1gb, addr=127.0.0.1:7000, requirepass=--x", ""},
		{"--bind 10.0.0.1_-::1 --requirepass two_words", "addr=10.0.0.1:6379, requirepass=two words", ""},
		{"--user ann on >pw ~* -@all +get --user default off", "users=user ann on >pw ~* -@all +get\nuser default off\n", ""},
		{"--http-addr :9000 --aclfile-load first --client-output-buffer-limit pubsub 0 0 0", "http-addr=:9000, aclfile-load=first", ""},
		{"--aclfile users.acl --dir /data --unixsocket /run/s", "aclfile=" + filepath.Join("/data", "users.acl") + ", unixsocket=/run/s", ""},
		{"D/debian.conf --supervised systemd --daemonize no --port 7000", "addr=127.0.0.1:7000, addr from=--port", "logfile"},
		{"--port 7000 --requirepass x --masterauth x --include D/chart.conf --include D/master.conf", "addr=0.0.0.0:7000, dir=/data, withheld=flushdb", "loadmodule"},
		{"D/redis8.conf", "notify-keyspace-events=$KE, notify-keyspace-events from=redis8.conf",
			"search-workers, mine.size, the letter o of notify-keyspace-events, the letter c of notify-keyspace-events"},
		{"D/valkey.conf", "log-format=text, slowlog-log-slower-than=5", "availability-zone"},
		{"D/quotes.conf", `requirepass=a$bA"c`, ""},
	} {
		t.Run(row.args, func(t *testing.T) {
			c, err := asRedis(strings.ReplaceAll(row.args, "D/", dir+"/"))
			must.OK(t, err)
			checkShown(t, c, row.want)
			if c.Missing() != row.missing {
				t.Errorf("without effect: %q, want %q", c.Missing(), row.missing)
			}
		})
	}
}

func TestWrongArgumentsOfRedisServer(t *testing.T) {
	for args, want := range map[string]string{
		"--requirepass":                  "--requirepass: has no value",
		"--requirepass --appendonly yes": "--requirepass: accepts only one value",
		"--requirepass s3cret s3cret":    "--requirepass: accepts only one value",
		"--requirepas=s3cret":            "--requirepas: unknown setting: did you mean requirepass?",
		"--requirepass_\"s3cret":         "--requirepass: has an unterminated quote",
		"--maxmemory much":               "--maxmemory: argument must be a memory value",
		"--port 99999":                   "--port: \"127.0.0.1:99999\" must end in a port",
		"--bind ''":                      "addr: is required", // not all interfaces
		"-":                              "redis-server: expects at most one redis.conf",
	} {
		var mistake *config.Error
		if _, err := asRedis(args); !errors.As(err, &mistake) || !strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, want %s", args, err, want)
		}
	}
	t.Setenv("MILLRACE_CONFIG", "millrace.yaml")
	if _, err := asRedis("--port 7000"); err == nil || !strings.HasPrefix(err.Error(), "MILLRACE_CONFIG: ") {
		t.Errorf("a file that would be passed over: %v", err)
	}
}

// The container image sets variables for settings that a redis.conf may also set.
func TestRedisServerBeatsVariables(t *testing.T) {
	t.Setenv("MILLRACE_ADDR", ":6379")
	t.Setenv("MILLRACE_DIR", "/data")
	t.Setenv("MILLRACE_MAXMEMORY", "1gb")
	c, err := asRedis(writeFile(t, "maxmemory 5mb\n") + " --port 7000")
	must.OK(t, err)
	checkShown(t, c, "addr=:7000, maxmemory=5mb, dir=/data, dir from=MILLRACE_DIR")
	if list := c.Differences(); len(list) != 0 {
		t.Errorf("differences: %q", list)
	}
}

// Redis has no HTTP port, so a firewall that protects a Redis without a password may not cover it.
func TestRedisServerWithoutAPasswordServesHTTPLocally(t *testing.T) {
	const local, everywhere = "127.0.0.1:9000", "[::]:9000"
	for args, want := range map[string]string{
		"":                                local,
		"--protected-mode no":             local,
		"--user ann on >a":                local,
		"--user default on nopass":        local,
		"--aclfile " + writeFile(t, "\n"): local,
		"--http-addr [::]:9000":           everywhere,
		"--requirepass x":                 everywhere,
		"--user default on >x":            everywhere,
		"--aclfile " + writeFile(t, "user default off\n"): everywhere,
	} {
		c, err := asRedis(strings.TrimSpace("--bind * --port 7000 " + args))
		must.OK(t, err)
		if got, _ := c.HTTPAddress("[::]:7000"); got != want {
			t.Errorf("%s: HTTP at %s, want %s", args, got, want)
		}
	}
}

func TestDifferencesFromRedisAreTold(t *testing.T) {
	for args, want := range map[string]string{
		"--port 7000":                               "bind: ",
		"--bind 127.0.0.1":                          "",
		"--addr 127.0.0.1:7000":                     "",
		"--bind * --maxmemory-policy allkeys-lru":   "maxmemory-policy: keys are never evicted",
		"--bind * --slaveof 10.0.0.1 6379":          "replicaof: this node is not a replica",
		"--bind * --replicaof a 1 --slaveof no one": "",
		"--bind * --sentinel":                       "sentinel: ",
	} {
		c, err := asRedis(args)
		must.OK(t, err)
		if got := strings.Join(c.Differences(), "\n"); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", args, got, want)
		}
	}
}

// A file with only comments cannot be recognized as a redis.conf by its content.
func TestRewriteOfAnEmptyRedisConf(t *testing.T) {
	path := writeFile(t, "# mine\n")
	c, err := asRedis(path)
	must.OK(t, err)
	l := config.NewLive(c)
	must.OK(t, errors.Join(l.Set([][2]string{{"requirepass", "a\"b\u00a0\xff"}}), l.Rewrite()))
	c, err = asRedis(path)
	if err != nil || c.RequirePass != "a\"b\u00a0\xff" {
		t.Errorf("%v, from\n%s", err, read(t, path))
	}
}

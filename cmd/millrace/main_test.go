package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
)

func TestMain(m *testing.M) {
	suite.DropSettings()
	goleak.VerifyTestMain(m)
}

// fakes replace the server. Each prints the arguments that it was called with.
func fakes(err error) commandSet {
	return commandSet{
		Serve: func(_ context.Context, c *config.Config, logger *slog.Logger, ready func(string)) error {
			logger.Info("opened", "path", c.Dir)
			ready("127.0.0.1:40001")
			return err
		},
		Check: func(dir string) (*offline.Findings, error) {
			return &offline.Findings{Node: "in " + dir}, err
		},
		DumpLog: func(dir string, o offline.DumpOptions, w io.Writer) error {
			fmt.Fprintln(w, "dumped", dir, o.Group, o.From, o.To)
			return err
		},
	}
}

func TestCommandLine(t *testing.T) {
	failure := errors.New("listen on 127.0.0.1:6379:\n\taddress already in use")
	tests := []struct {
		name, args string
		err        error
		code       int
		stdout     string // a substring of the output
		stderr     string
	}{
		{name: "serve", args: "serve --dir x", stderr: `"msg":"opened","path":"x"`},
		{name: "ready line in JSON", args: "serve", stderr: `"msg":"ready","addr":"127.0.0.1:40001"`},
		{name: "ready line as text", args: "serve --log-format text", stderr: `msg=ready addr=127.0.0.1:40001`},
		{name: "serve fails in one line", args: "serve", err: failure, code: 1, stderr: "millrace: listen on 127.0.0.1:6379: address already in use\n"},
		{name: "serve fails in a record", args: "serve", err: failure, code: 1, stderr: `"level":"ERROR","msg":"node exited with an error","code":"node-exited","err":"listen on 127.0.0.1:6379: address already in use","exit-code":1}`},
		{name: "secret in a record", args: "serve", err: errors.New("open AGE-SECRET-KEY-1SESAME12"), code: 1, stderr: `"err":"open (redacted)"`},
		{name: "address taken", args: "serve", err: fmt.Errorf("listen: %w", syscall.EADDRINUSE), code: 75, stderr: `"exit-code":75}`},
		{name: "setting that shows to be wrong late", args: "serve", err: &config.Error{Origin: "cluster-tls-key-file", Reason: "no such file"}, code: 64},
		{name: "token", args: "token --stream a --http-token-key " + strings.Repeat("k", 32), stdout: "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9."},
		{name: "token without a key", args: "token --stream a", code: 64, stderr: "http-token-key is not set"},
		{name: "token with a short key", args: "token --stream a --http-token-key k", code: 64, stderr: "--http-token-key: must have at least 32 bytes"},
		{name: "token without a stream", args: "token", code: 64, stderr: "--stream or --prefix is required"},
		{name: "token for a job without a group", args: "token --stream a --job 1-0", code: 64, stderr: "--job needs one --stream and --group"},
		{name: "token for a group", args: "token --stream a --group g", code: 64, stderr: "--group needs --job"},
		{name: "token for an empty job", args: "token --stream a --group g --job= --http-token-key " + strings.Repeat("k", 32), code: 64, stderr: "incomplete job"},
		{name: "token for every stream", args: "token --prefix= --http-token-key " + strings.Repeat("k", 32), code: 64, stderr: "empty prefix"},
		{name: "token for a binary name", args: "token --stream \xff --http-token-key " + strings.Repeat("k", 32), code: 64, stderr: "not UTF-8"},
		{name: "bad value of check", args: "check --dir=", code: 64, stderr: "millrace: --dir"},
		{name: "bad value in a record", args: "serve --fsync x", code: 64, stderr: `"msg":"node exited with an error","code":"node-exited","err":"--fsync: \"x\" must be one of`},
		{name: "bad value", args: "serve --fsync x", code: 64, stderr: `millrace: --fsync: "x" must be one of always, everysec, no` + "\n"},
		{name: "unknown flag", args: "serve --fsynk x", code: 64, stderr: "millrace: unknown flag: --fsynk: did you mean --fsync?\n"},
		{name: "flag that Redis has", args: "serve --port 6380", code: 64, stderr: "millrace: unknown flag: --port: use addr instead, as host:port (\"millrace redis-server\" accepts Redis flags)\n"},
		{name: "as Redis", args: "redis-server --save 60 1 --dir x", stderr: `"msg":"opened","path":"x"`},
		{name: "as Valkey", args: "valkey-server --dir x", stderr: `"msg":"opened","path":"x"`},
		{name: "flags of Redis alone", args: "--appendonly yes --dir x", stderr: `"msg":"opened","path":"x"`},
		{name: "redis.conf alone", args: "none.conf --port 7000", code: 64, stderr: "millrace: read settings: open none.conf"},
		{name: "forgotten command starts no node", args: "--dir x", code: 64, stderr: "millrace: unknown flag: --dir"},
		{name: "mistake as Redis", args: "redis-server --requirepass", code: 64, stderr: "millrace: --requirepass: has no value\n"},
		{name: "version as Redis", args: "redis-server --version", stdout: "millrace " + release.Version + " ("},
		{name: "help as Redis", args: "redis-server --help", stdout: "millrace redis-server [redis.conf]"},
		{name: "flag without a value", args: "serve --fsync", code: 64, stderr: "millrace: flag needs an argument: --fsync\n"},
		{name: "unknown command", args: "sevre", code: 64, stderr: `millrace: unknown command "sevre": did you mean serve? (millrace --help lists the commands)` + "\n"},
		{name: "unknown command below log", args: "log x", code: 64, stderr: `millrace: unknown command "x" (millrace log --help lists the commands)` + "\n"},
		{name: "unknown command of completion", args: "completion bsh", code: 64, stderr: `unknown command "bsh": did you mean bash?`},
		{name: "help for an unknown command", args: "help cluster stats", code: 64, stderr: `unknown command "stats": did you mean status?`},
		{name: "help for a command", args: "help serve", stdout: "\nClients:\n"},
		{name: "argument where none belongs", args: "serve x", code: 64, stderr: `millrace: unexpected argument "x" (millrace serve --help`},
		{name: "no command shows the commands", args: "", stdout: "Run a node"},
		{name: "help of serve has groups", args: "serve --help", stdout: "\nClients:\n      --addr text "},
		{name: "check", args: "check --dir x", stdout: "node in x of cluster "},
		{name: "check finds damage and says what it read", args: "check --dir x", err: failure, code: 1, stdout: "node in x of cluster ", stderr: "millrace: listen"},
		{name: "log dump", args: "log dump --dir x", stdout: fmt.Sprintf("dumped x -1 0 %d\n", uint64(math.MaxUint64))},
		{name: "log dump of a part", args: "log dump --dir x --group 1 --from 5 --to 7", stdout: "dumped x 1 5 7\n"},
		{name: "config sample", args: "config sample", stdout: "\n#fsync: always\n"},
		{name: "version", args: "version", stdout: "millrace " + release.Version + " ("},
		{name: "version as JSON", args: "version --output json", stdout: `"version": "` + release.Version + `",`},
		{name: "findings as JSON", args: "check --dir x --output json", err: failure, code: 1, stdout: "{\n  \"node\": \"in x\",\n", stderr: "millrace: listen"},
		{name: "backup that is not there", args: "check monday.backup --output json", code: 1, stderr: "millrace: open monday.backup: no such file"},
		{name: "backup to nowhere", args: "backup", code: 64, stderr: "millrace: --to is required"},
		{name: "backup to a file that is there", args: "backup --to main.go", code: 1, stderr: "millrace: main.go already exists"},
		{name: "unknown form of output", args: "version --output yaml", code: 64, stderr: `must be one of text, json` + "\n"},
		{name: "help lists the names in JSON", args: "check --help", stdout: "\n  snapshots.members: id, voter\n"},
		{name: "version as a flag", args: "--version", stdout: "millrace " + release.Version + " ("},
		{name: "help lists the names for a file", args: "check --help", stdout: "\n\nFields for a backup file:\n  moment, version, "},
		{name: "completion is among the commands", args: "--help", stdout: "\n  completion "},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			code := run(strings.Fields(tt.args), fakes(tt.err), &stdout, &stderr)
			if code != tt.code || !strings.Contains(stdout.String(), tt.stdout) || !strings.Contains(stderr.String(), tt.stderr) {
				t.Errorf("exit code %d, want %d\nstdout: %s\nstderr: %s", code, tt.code, &stdout, &stderr)
			}
			if n := strings.Count(stderr.String(), "millrace: "); code != 0 && n < 1 || code == 0 && n != 0 {
				t.Errorf("%d lines of error, exit code %d: %s", n, code, &stderr)
			}
		})
	}
}

func TestLinkWithTheNameOfRedis(t *testing.T) {
	for line, want := range map[string]string{"/usr/bin/valkey-server a.conf": "redis-server a.conf", "redis-server": "redis-server", "./millrace top": "top"} {
		if got := strings.Join(argumentsOf(strings.Fields(line)), " "); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestUnknownVariableStopsTheStart(t *testing.T) {
	t.Setenv("MILLRACE_FSYNK", "no")
	var stdout, stderr bytes.Buffer
	if code := run([]string{"serve"}, fakes(nil), &stdout, &stderr); code != 64 || !strings.Contains(stderr.String(), "\nmillrace: MILLRACE_FSYNK: unknown setting") {
		t.Errorf("exit code %d, %s", code, &stderr)
	}
}

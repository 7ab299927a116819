package main

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/server/backup/offline"
)

func TestNodeIsNotToldThePasswordOfTheRedis(t *testing.T) {
	for address, want := range map[string][2]string{
		"redis://ann:sesame@old:6379":       {"old", "redis://ann@old:6379"},
		"rediss://:sesame@old:7000/":        {"old:7000", "rediss://old:7000"},
		"redis://old?password=sesame":       {"old", "redis://old"},
		"unix://ann:sesame@/run/redis.sock": {"/run/redis.sock", "unix://ann@/run/redis.sock"},
	} {
		if name, from := shownAddress(address, true); [2]string{name, from} != want {
			t.Errorf("%s is shown as %s at %s", address, name, from)
		}
	}
}

func TestErrorsShowNoPassword(t *testing.T) {
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer closed.Close()
	go func() {
		for conn, err := closed.Accept(); err == nil; conn, err = closed.Accept() {
			conn.Close()
		}
	}()
	host := closed.Addr().String()
	for _, address := range []string{
		"valkey://:sesame@" + host, "REDIS://ann:sesame@" + host, "redis://sesame@" + host, "redis://" + host + "?password=sesame",
		"redis://:sesame@" + host + "/1", "redis://ann:se/sesame@" + host, "redis://:open sesame@" + host, "tcp://:sesame@" + host, ":sesame@" + host,
	} {
		for _, args := range [][]string{
			{"import", "--dry-run", "--from", address}, {"import", "--undo-fence", "--from=" + address}, {"check", address}, {"top", address},
			{"restore", "--from", address, "--dir", t.TempDir()}, {"cluster", "status", "--addr", address},
		} {
			var out bytes.Buffer
			if code := run(args, commandSet{Check: offline.Examine}, &out, &out); code == 0 || strings.Contains(out.String(), "sesame") {
				t.Errorf("%q: exit code %d: %s", args, code, &out)
			}
		}
	}
}

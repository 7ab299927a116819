package compat_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/clients/compat"
	"github.com/millrace-io/millrace/resp/wire"
)

// replies returns abridged replies by command, with the fields of Redis 8 that are named in has.
func replies(p wire.Proto, has string) map[string]string {
	text := func(s string) string { return string(wire.AppendBulkString(nil, s)) }
	object := func(optional, name, value string) string {
		if optional == "" || !strings.Contains(has, optional) {
			return string(wire.AppendMap(nil, p, 1)) + text(name) + value
		}
		return string(wire.AppendMap(nil, p, 2)) + text(optional) + ":0\r\n" + text(name) + value
	}
	line := func(optional string) string {
		if strings.Contains(has, optional) {
			return "name=io-thread=1 lib-ver= io-thread=0 tot-cmds=1"
		}
		return "name=io-thread=1 lib-ver="
	}
	group := object("nacked-count", "name", text("nacked-count"))
	return map[string]string{
		"XINFO STREAM": object("idmp-duration", "groups", "*2\r\n"+group+group),
		"CLIENT INFO":  string(wire.AppendVerbatim(nil, p, line("info")+"\n")),
		"CLIENT LIST":  string(wire.AppendVerbatim(nil, p, strings.Repeat(line("list")+"\n", 2))),
		"ACL LOG":      "*1\r\n" + object("", "client-info", text(line("info"))),
	}
}

func TestClientsGetTheFieldsThatTheyAccept(t *testing.T) {
	const all, goRedis = "list info idmp-duration nacked-count", "go-redis(,go1.22.1)"
	for _, row := range []struct {
		name, version string
		legacy        bool
		want          string
	}{
		{goRedis, "9.2.1", false, "list"},
		{goRedis, "9.11.0", false, "list"},
		{"go-redis", "9.12.0", false, "list info"},
		{goRedis, "9.17.3", true, "list info"},
		{goRedis, "9.18.0-beta.2", false, "list info"},
		{goRedis, "9.18.0", false, "list info idmp-duration"},
		{goRedis, "9.19.0", true, all},
		{goRedis, "10.0.0", false, all},
		{goRedis, "9.", false, all},
		{"go-redis-other", "9.7.3", true, all},
		{"", "", false, all},
		{"", "", true, ""},
		{"other", "", true, ""},
	} {
		var c compat.Client
		c.Observe("CLIENT SETINFO", bytes.Split([]byte("client setinfo LIB-VER "+row.version), []byte(" ")))
		c.Observe("CLIENT SETINFO", bytes.Split([]byte("client setinfo lib-name "+row.name), []byte(" ")))
		for _, p := range []wire.Proto{wire.RESP2, wire.RESP3} {
			for command, reply := range replies(p, all) {
				for from, want := range map[string]string{reply: replies(p, row.want)[command], "-ERR\r\n": "-ERR\r\n", "+OK\r\n": "+OK\r\n", "": ""} {
					if got := c.Filter(command, row.legacy).Apply([]byte(from)); string(got) != want {
						t.Errorf("%v, %s: got %q, want %q", row, command, got, want)
					}
				}
			}
		}
	}
}

package standalone

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
)

// Failed logins appear in ACL LOG, newest first. Identical failures share an entry.
func TestACLLog(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--requirepass", "pw"}, func(t *testing.T, p *node.Server) {
		const wrong = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
		raw := node.DialRaw(t, p.Addr)
		raw.Send("AUTH bad\r\nAUTH joe bad\r\nHELLO 3 AUTH joe bad\r\nAUTH other\r\nAUTH pw\r\n")
		raw.Expect(strings.Repeat(wrong, 4)+"+OK\r\n", false, false)
		playACLLog(t, raw, true)
	})
}

func TestACLLogAgainstRedis(t *testing.T) {
	t.Parallel()
	addr := redistest.Start(t)
	raw := node.DialRaw(t, addr)
	raw.Send("CONFIG SET requirepass pw\r\nAUTH bad\r\nAUTH joe bad\r\nHELLO 3 AUTH joe bad\r\nAUTH other\r\n")
	const wrong = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
	raw.Expect("+OK\r\n"+strings.Repeat(wrong, 4), false, false)
	playACLLog(t, raw, false)
}

// playACLLog reads the log after AUTH bad, AUTH joe, HELLO joe, AUTH bad.
func playACLLog(t *testing.T, raw node.RawConn, newFields bool) {
	t.Helper()
	c := goredis.Patient(&redis.Options{Addr: raw.RemoteAddr().String(), Password: "pw", Protocol: 2, PoolSize: 1})
	defer c.Close()
	log := node.MustDo(t, c, "ACL", "LOG")
	want := []map[string]string{
		{"count": "2", "object": "AUTH", "username": "default"},
		{"count": "1", "object": "HELLO", "username": "joe"},
		{"count": "1", "object": "AUTH", "username": "joe"},
	}
	list, _ := log.([]any)
	if len(list) != len(want) {
		t.Fatalf("%d entries: %v", len(list), log)
	}
	for i, e := range list {
		entry := flat(e)
		for field, value := range want[i] {
			if entry[field] != value {
				t.Errorf("entry %d: %s is %s, want %s", i, field, entry[field], value)
			}
		}
		if entry["reason"] != "auth" || entry["context"] != "toplevel" {
			t.Errorf("entry %d: %v", i, entry)
		}
		if age, err := strconv.ParseFloat(entry["age-seconds"], 64); err != nil || age < 0 || age > 60 {
			t.Errorf("entry %d: age %s", i, entry["age-seconds"])
		}
		if info := entry["client-info"]; !strings.Contains(info, "addr="+raw.LocalAddr().String()+" ") || strings.HasSuffix(info, "\n") {
			t.Errorf("entry %d: client %q", i, info)
		}
		if newFields && (entry["entry-id"] == "" || entry["timestamp-created"] == "" || entry["timestamp-last-updated"] == "") {
			t.Errorf("entry %d: %v", i, entry)
		}
	}
	if got := node.MustDo(t, c, "ACL", "LOG", 1).([]any); len(got) != 1 {
		t.Errorf("ACL LOG 1: %v", got)
	}
	if got := node.MustDo(t, c, "ACL", "LOG", "RESET"); got != "OK" {
		t.Errorf("ACL LOG RESET: %v", got)
	}
	if got := node.MustDo(t, c, "ACL", "LOG").([]any); len(got) != 0 {
		t.Errorf("after a reset: %v", got)
	}
}

// The log records calls that were denied to a script, even if the script caught the error.
func TestACLLogOfScripts(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, nil, func(t *testing.T, p *node.Server) { playDeniedScripts(t, p.Addr) })
}

func TestACLLogOfScriptsAgainstRedis(t *testing.T) {
	t.Parallel()
	playDeniedScripts(t, redistest.Start(t))
}

func playDeniedScripts(t *testing.T, addr string) {
	t.Helper()
	c := goredis.Patient(&redis.Options{Addr: addr, Protocol: 2, PoolSize: 1})
	defer c.Close()
	node.MustDo(t, c, "ACL", "SETUSER", "ann", "on", ">pw", "~mine*", "&mine", "+@all", "-incr")
	ann := goredis.Patient(&redis.Options{Addr: addr, Protocol: 2, PoolSize: 1, Username: "ann", Password: "pw", DisableIdentity: true})
	defer ann.Close()
	node.MustDo(t, ann, "PING")
	node.MustDo(t, c, "ACL", "LOG", "RESET")
	for _, row := range []struct {
		call                   []any
		reason, object, client string
	}{
		{[]any{"EVAL", "return redis.call('get', 'secret')", 0}, "key", "secret", "eval"},
		{[]any{"EVAL", "redis.pcall('incr', 'mine')", 0}, "command", "incr", "eval"},
		{[]any{"EVAL", "pcall(redis.call, 'publish', 'other', 'x')", 0}, "channel", "other", "eval"},
		{[]any{"EVAL_RO", "redis.pcall('get', 'another')", 0}, "key", "another", "eval_ro"},
	} {
		ann.Do(t.Context(), row.call...) // the call may fail
		log, _ := node.MustDo(t, c, "ACL", "LOG", 1).([]any)
		if len(log) != 1 {
			t.Fatalf("%v: %v", row.call, log)
		}
		entry := flat(log[0])
		if entry["reason"] != row.reason || entry["context"] != "lua" || entry["object"] != row.object || entry["username"] != "ann" ||
			!strings.Contains(entry["client-info"], " cmd="+row.client+" ") {
			t.Errorf("%v: %v", row.call, entry)
		}
	}
	// A permission check is not logged as a denied call.
	node.MustDo(t, c, "ACL", "LOG", "RESET")
	node.MustDo(t, ann, "EVAL", "return tostring(redis.acl_check_cmd('get', 'secret'))", 0)
	if log := node.MustDo(t, c, "ACL", "LOG").([]any); len(log) != 0 {
		t.Errorf("after acl_check_cmd: %v", log)
	}
}

// flat converts a RESP2 map of strings and integers to a Go map.
func flat(reply any) map[string]string {
	m := map[string]string{}
	pairs, _ := reply.([]any)
	for i := 0; i+1 < len(pairs); i += 2 {
		switch v := pairs[i+1].(type) {
		case string:
			m[pairs[i].(string)] = v
		case int64:
			m[pairs[i].(string)] = strconv.FormatInt(v, 10)
		}
	}
	return m
}

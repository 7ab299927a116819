package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
)

// importNode runs commands and subcommands on one node.
type importNode struct {
	*inputs
	dir  string
	addr string // of a proxy, if subcommands use one
}

func newImportNode(t *testing.T) importNode {
	n := importNode{inputs: newInputs(t), dir: t.TempDir()}
	must.OK(t, os.WriteFile(filepath.Join(n.dir, "password"), []byte("x"), 0o600))
	return n
}

// send runs commands that are separated by semicolons, and returns the last reply.
func (n importNode) send(lines string) (reply string) {
	n.t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		var args []any
		for _, word := range strings.Fields(line) {
			args = append(args, word)
		}
		value, err := n.conn.Do(n.t.Context(), args...).Result()
		must.OK(n.t, err)
		reply = fmt.Sprint(value)
	}
	return reply
}

// exits runs a subcommand, in which @ is the directory for files, and returns its output.
func (n importNode) exits(want int, line string) string {
	n.t.Helper()
	var out strings.Builder
	args := strings.Fields(strings.ReplaceAll(line, "@", n.dir+"/") + " --addr " + cmp.Or(n.addr, n.config.Addr))
	if code := run(args, commandSet{}, &out, &out); code != want {
		n.t.Errorf("%s: exit code %d, want %d: %s", line, code, want, &out)
	}
	return out.String()
}

// keeps reports whether v has all entries, within a MAXBYTES that the output names. Trimming is
// asynchronous, so the length alone proves nothing.
func (n importNode) keeps(entries int64, out string) bool {
	info := redisconn.FieldsOf(n.conn.Do(n.t.Context(), "XQ.INFO", "v").Val())
	limit, _ := strconv.ParseInt(info.Strings("settings")[1], 10, 64)
	return info.Int("length") == entries && info.Int("bytes") <= limit && strings.Contains(out, fmt.Sprint(" to ", limit))
}

func TestImportKeepsEntriesThatExceedASizeLimit(t *testing.T) {
	// The entries share the field names of the first one, which is trimmed.
	fill := func(name string, entries int) string {
		add := "XADD v * " + name + " 1;"
		return "XGROUP CREATE v g 0 MKSTREAM;" + add + "XADD v * init 1;" + strings.Repeat(add, entries) +
			fmt.Sprintf("XTRIM v MAXLEN %d; XQ.SET v MAXBYTES 1000 REFUSEBYTES 1100 PERSHARD", entries+1)
	}
	name := strings.Repeat("n", 40)
	const topic = "XQ.TOPIC v SHARDS 1;"
	n := newImportNode(t)
	for i, row := range []struct{ name, fill, save, rules string }{
		{"lines", fill(name, 50), "export", ""},
		{"lines without XQ.INFO", fill(name, 50), "export", "-xq.info"},
		{"lines with acknowledged entries", fill(name, 50) + " ACKED; XGROUP SETID v g $", "export", ""},
		{"lines of a topic", topic + fill(name, 50), "export", ""},
		{"topic", topic + fill(name, 50), "backup --fast", ""},
		{"topic without XQ.INFO", topic + fill(name, 50), "backup --fast", "-xq.info"},
	} {
		n.send("FLUSHALL; ACL SETUSER ann reset on >x ~* +@all " + row.rules + ";" + row.fill)
		file := fmt.Sprint("@", i)
		if row.save == "export" {
			file += ".jsonl"
		}
		n.exits(0, row.save+" --to "+file)
		n.send("FLUSHALL")
		line := "import --user ann --password-file @password --from " + file
		if row.save == "export" && !strings.Contains(n.exits(0, line+" --dry-run"), "MAXBYTES from 1000") {
			t.Errorf("%s: the dry run does not report the new limit", row.name)
		}
		if out := n.exits(0, line); !n.keeps(51, out) {
			t.Errorf("%s: %s after %s", row.name, n.send("XQ.INFO v"), out)
		}
		if reply := n.do("XADD", "v", "*", "f", "v"); strings.Contains(reply, "FULL") {
			t.Errorf("%s: %s", row.name, reply)
		}
	}
}

func TestImportRaisesOnlyLimitsThatWouldDelete(t *testing.T) {
	n := newImportNode(t)
	for settings, want := range map[string]string{
		`"maxlen", 1, "REFUSE", 2`:    "[MAXLEN 2 REFUSE 3]",
		`"MAXLEN", 0, "ACKED"`:        "[MAXLEN 0 ACKED]",
		`"MAXLEN", 2, "MAXBYTES", 30`: "[MAXLEN 2 MAXBYTES 30]",
	} {
		n.exits(0, "import --replace --from "+n.file(`{"type": "stream", "key": "v", "last_id": "2-0", "settings": [`+settings+`]}
			{"type": "entry", "key": "v", "id": "1-0", "fields": {"f": "v"}}
			{"type": "entry", "key": "v", "id": "2-0", "fields": {"f": "v"}}
			{"type": "group", "key": "v", "group": "g", "last_delivered_id": "1-0"}
			{"type": "pending", "key": "v", "group": "g", "id": "1-0"}`))
		if info := n.send("XQ.INFO v"); !strings.Contains(info, want) || n.send("XLEN v") != "2" {
			t.Errorf("%s: got %s, want 2 entries and %s", settings, info, want)
		}
	}
}

func TestImportRejectsADeadLetterTopicBeforeItWrites(t *testing.T) {
	n := newImportNode(t)
	n.send("XQ.TOPIC v SHARDS 2; XGROUP CREATE v g 0; XQ.SET v GROUP g ACKWAIT 1000 DEADLETTER 3 {v}.dead")
	n.exits(0, "export --to @v.jsonl")
	const line = "import --from @v.jsonl --match v "
	if out := n.exits(1, line); !strings.Contains(out, "already exist") {
		t.Errorf("with the key on the node: %s", out)
	}
	n.send("DEL v")
	for _, flag := range []string{"--dry-run", "", "--replace"} {
		if out := n.exits(1, line+flag); !strings.Contains(out, "nothing was imported") || n.send("EXISTS v") != "0" {
			t.Errorf("%q: %s", flag, out)
		}
	}
	n.send("DEL v {v}.dead; SET {v}.dead text") // XQ.SET accepts any plain key
	n.exits(0, line)
}

func TestImportInPiecesKeepsEntriesThatExceedASizeLimit(t *testing.T) {
	n := newImportNode(t)
	add := "XADD v * " + strings.Repeat("n", 40) + " 1;"
	n.send("CONFIG SET proto-max-bulk-len 1mb;" + add + "XADD v * init 1;" + strings.Repeat(add, 50) +
		strings.Repeat("XADD v * f "+strings.Repeat("x", 400_000)+";", 3) + "XTRIM v MAXLEN 54")
	size := redisconn.FieldsOf(n.conn.Do(t.Context(), "XQ.INFO", "v").Val()).Int("bytes")
	n.send(fmt.Sprint("XQ.SET v MAXBYTES ", size))
	n.exits(0, "backup --fast --to @backup")
	if out := n.exits(0, "import --replace --from @backup"); !n.keeps(54, out) {
		t.Errorf("%s after %s", n.send("XQ.INFO v"), out)
	}
}

func TestImportConfiguresQueuesBeforeTheirStream(t *testing.T) {
	n := newImportNode(t)
	for stream, deadLetters := range map[string]string{"a": "", "b": " DEADLETTER 3 {b}.dead"} {
		n.send(fmt.Sprintf("XADD %[1]s 1 k v; XADD %[1]s 2 k w; XGROUP CREATE %[1]s g 0; XQ.SET %[1]s GROUP g ACKWAIT 9000 FAIRBY k%[2]s;"+
			"XQ.SET %[1]s MAXAGE 1000 COMPACTBY k", stream, deadLetters))
	}
	n.exits(0, "export --to @all.jsonl")
	n.send("FLUSHALL")
	n.exits(0, "import --from @all.jsonl")
	for _, stream := range []string{"a", "b"} {
		info := n.send("XQ.INFO " + stream)
		if n.send("XLEN "+stream) != "2" || !strings.Contains(info, "[MAXAGE 1000 COMPACTBY k]") || !strings.Contains(info, "FAIRBY k") {
			t.Errorf("stream %s: %s", stream, info)
		}
	}
}

func TestZeroLimitsAreImportedButCannotBeSet(t *testing.T) {
	n := newImportNode(t)
	n.send("XQ.SET v MAXAGE 0 FORCE; XQ.TOPIC t SHARDS 2; XQ.SET t MAXBYTES 0 PERSHARD FORCE; XADD s * f v")
	n.exits(0, "export --to @all.jsonl")
	n.exits(0, "backup --fast --to @all")
	for _, file := range []string{"@all.jsonl", "@all"} {
		n.send("FLUSHALL")
		n.exits(0, "import --from "+file)
		if info := n.send("XQ.INFO v") + n.send("XQ.INFO t"); !strings.Contains(info, "[MAXAGE 0]") || !strings.Contains(info, "[MAXBYTES 0]") {
			t.Errorf("%s: %s", file, info)
		}
	}
	n.exits(0, "stream set v --refuse 5")
	for _, out := range []string{
		n.exits(1, "stream set s --max-bytes 0"),
		n.exits(1, "stream create new --max-bytes 0"),
		n.query("/stream?key=s&entries=&age=")("0"),
		n.body("POST", "/v1/streams/s/retention")(`{"retention": {"max_age_ms": 0}}`),
	} {
		if !strings.Contains(out, " 0 needs ") || n.send("EXISTS new") != "0" {
			t.Errorf("%.300s", out)
		}
	}
}

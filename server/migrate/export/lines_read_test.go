package export_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/migrate/export"
)

const now = 1_700_000_000_000

// node applies commands to the state of one partition.
type node struct {
	testing.TB
	table   *commands.Table
	machine *commands.Machine
	index   uint64
}

func newNode(t testing.TB) *node { return newNodeAt(t, feature.Newest) }

func newNodeAt(t testing.TB, level uint32) *node {
	table := commandstest.Table()
	machine := commands.NewMachine(table, 16, slog.New(slog.DiscardHandler))
	machine.AtLevel(level)
	return &node{TB: t, table: table, machine: machine}
}

func (n *node) do(database int, args ...any) string {
	n.Helper()
	r := commands.Request{DBIndex: database, Proto: wire.RESP2}
	for _, arg := range args {
		r.Args = append(r.Args, fmt.Appendf(nil, "%s", arg))
	}
	r.Command, _ = n.table.Find(r.Args)
	if prepare := r.Command.Prepare; prepare != nil {
		var err error
		if r.Args, err = prepare(r.Args, now); err != nil {
			n.Fatal(err)
		}
	}
	n.index++
	n.machine.Begin(n.index, now)
	reply, _ := n.machine.Apply(r, 0, nil)
	if reply[0] == '-' {
		n.Fatalf("%.80q: %s", args, reply)
	}
	return string(reply)
}

// lines returns the export of the node, and its lines in sorted order. The lines of a list keep their order.
func (n *node) lines() (file string, sorted []string) {
	n.Helper()
	var out strings.Builder
	w := export.NewWriter(&out, export.Options{Match: "*"}, now)
	if err := w.Partition(n.machine.State().View()); err != nil || w.Close() != nil {
		n.Fatal(err)
	}
	sorted = strings.Split(out.String(), "\n")
	slices.SortStableFunc(sorted, func(a, b string) int {
		if strings.HasPrefix(a, `{"type": "list"`) && strings.HasPrefix(b, `{"type": "list"`) {
			return 0
		}
		return strings.Compare(a, b)
	})
	return out.String(), sorted
}

// load converts a file and loads it as an import does.
func (n *node) load(file string) error {
	var converted bytes.Buffer
	var later []func()
	err := export.ConvertLines(&converted, strings.NewReader(file), func(database int, command [][]byte) error {
		var args []any
		for _, arg := range command {
			args = append(args, arg)
		}
		if string(command[0]) == "XQ.PAUSE" {
			until, _ := strconv.ParseInt(string(command[3]), 10, 64)
			args[3] = fmt.Sprint(until - now)
			if until == math.MaxInt64 {
				args = args[:3]
			}
		}
		later = append(later, func() { n.do(database, args...) })
		return nil
	})
	if err != nil {
		return err
	}
	keys, err := rdb.NewFileReader(bufio.NewReader(&converted))
	for err == nil {
		var k *rdb.FileKey
		k, err = keys.Next()
		if err == nil {
			n.do(k.Database, "RESTORE", k.Name, fmt.Sprint(k.Deadline), k.AppendPayload(nil), "ABSTTL")
		}
	}
	if err != io.EOF {
		n.Fatal(err)
	}
	for _, source := range keys.Libraries() {
		n.do(0, "FUNCTION", "LOAD", source)
	}
	for _, run := range later {
		run()
	}
	return nil
}

func filledNode(t testing.TB) *node {
	n := newNode(t)
	for _, command := range []string{
		"SET|text|<\"ü\">\r\n\x00\u2028|PXAT|4102444800000", "SET|\xff|\xfe", "SET||", "RPUSH|list|b|a||b|007", "SADD|set|1|m|\xff",
		"HSET|hash|f|v|g|w||", "HPEXPIREAT|hash|4102444800001|FIELDS|1|f", "HSET|plain|f|v", "ZADD|zset|-inf|low|inf|high|0.1|m|1e300|far|5e-324|near",
		"XADD|jobs|1-1|z|1|a|2||", "XADD|jobs|2-1|f|1|f|2", "XADD|jobs|3-0|\xff|\xfe", "XADD|jobs|4-0|f|v", "XADD|jobs|9-9|f|v",
		"XGROUP|CREATE|jobs|crew|0", "XREADGROUP|GROUP|crew|ann|COUNT|2|STREAMS|jobs|>", "XREADGROUP|GROUP|crew|ben|COUNT|1|STREAMS|jobs|>",
		"XNACK|jobs|crew|FAIL|IDS|1|2-1", "XDEL|jobs|1-1|9-9", "XGROUP|CREATE|jobs|idle|0", "PEXPIREAT|jobs|4102444800000",
		"XQ.SCHEDULE|jobs|later|AT|4102444800000|*|task|bill", "XQ.SCHEDULE|timer|often|IN|5000|EVERY|1000|*|f|v",
		"XQ.SCHEDULE|timer|digest|CRON|0 9 * * mon-fri|TZ|Europe/Berlin|FROM|1600000000000|*|f|v",
		"XGROUP|CREATE|empty|g|$|MKSTREAM", "XADD|last|18446744073709551615-18446744073709551615|f|v",
		"FUNCTION|LOAD|#!lua name=a\nredis.register_function('f', function() return 1 end)",
	} {
		var args []any
		for arg := range strings.SplitSeq(command, "|") {
			args = append(args, arg)
		}
		n.do(0, args...)
	}
	n.do(3, "SET", "text", strings.Repeat("long ", 20_000))
	for i := range 250 {
		n.do(3, "XADD", "jobs", "*", "n", fmt.Sprint(i))
	}
	return n
}

func TestLinesSurviveARoundTrip(t *testing.T) {
	file, want := filledNode(t).lines()
	for name, variant := range map[string]string{
		"as written":        file,
		"saved on Windows":  "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n"),
		"with blank lines":  "\n" + strings.TrimSpace(strings.ReplaceAll(file, "\n", " \n\n")),
		"without the marks": strings.ReplaceAll(file, "\t", ""),
		"rewritten":         strings.ReplaceAll(file, `"db": 3`, `"db": 3.0, "consumer": null`),
	} {
		n := newNode(t)
		if err := n.load(variant); err != nil || !export.IsLines([]byte(variant[:6])) {
			t.Fatalf("%s: %v", name, err)
		}
		if _, got := n.lines(); !slices.Equal(got, want) {
			t.Errorf("%s: got\n%.200q\nwant\n%.200q", name, got, want)
		}
		groups := strings.ReplaceAll(n.do(0, "XINFO", "GROUPS", "jobs"), "\r\n", " ")
		if !strings.Contains(groups, "lag :1 ") || !strings.Contains(groups, "lag :3 ") {
			t.Errorf("%s: %s", name, groups)
		}
	}
}

func TestLinesKeepDedup(t *testing.T) {
	from := newNode(t)
	from.run("XQ.SCHEDULE jobs once DEDUP AT 4102444800000 * f v; XQ.SCHEDULE jobs plain AT 4102444800001 * f v")
	file, _ := from.lines()
	golden, err := os.ReadFile("testdata/dedup.jsonl")
	if err != nil || file != string(golden) {
		t.Errorf("the export differs from the golden file (%v):\n%s", err, file)
	}
	to := newNode(t)
	if err := to.load(file); err != nil {
		t.Fatal(err)
	}
	if got, _ := to.lines(); got != file {
		t.Errorf("imported\n%s", got)
	}
	overdue := newNode(t)
	if err := overdue.load(strings.Replace(file, "4102444800000", fmt.Sprint(now-1), 1)); err != nil {
		t.Fatal(err)
	}
	repeated := overdue.do(0, "XQ.SCHEDULE", "jobs", "once", "DEDUP", "IN", "0", "*", "f", "v")
	if length := overdue.do(0, "XLEN", "jobs"); repeated != ":0\r\n" || length != ":1\r\n" {
		t.Errorf("the repeated schedule returns %q, and XLEN %q", repeated, length)
	}
}

func TestTruncatedLinesAreRejected(t *testing.T) {
	n := newNode(t)
	n.run("SET a 1; RPUSH list a b; XADD s 1 f v; XGROUP CREATE s g 0")
	file, _ := n.lines()
	golden, err := os.ReadFile("testdata/end_markers.jsonl")
	if err != nil || file != string(golden) {
		t.Errorf("the export differs from the golden file (%v):\n%s", err, file)
	}
	for _, whole := range []string{file, strings.ReplaceAll(file, "\n", "\r\n")} {
		for size := 1; size <= len(whole); size++ {
			if !strings.ContainsAny(whole[size-1:size], "{}\t\r\n") {
				continue
			}
			err := export.ConvertLines(io.Discard, strings.NewReader(whole[:size]), dropScheduled)
			if complete := strings.TrimSpace(whole[size:]) == ""; complete != (err == nil) {
				t.Errorf("%d of %d bytes: %v", size, len(whole), err)
			}
		}
	}
}

func TestOtherFilesAreNotLines(t *testing.T) {
	for _, head := range []string{"", "REDIS0011", "*2\r\n", "#TS:1", "MILLRACE"} {
		if export.IsLines([]byte(head)) {
			t.Errorf("%q", head)
		}
	}
}

// wrongLines uses single quotes for double quotes, and | as the line separator.
var wrongLines = map[string]string{
	`{'type':'group','key':'k','group':'g','last_delivered_id':'0-0','paused':true,'paused_until':5}`: `line 1: "paused_until" 5 is not a Unix time`,

	`{'type':'string','key':'k','val`:            "line 1: expected one complete JSON object",
	`|{|'type':'string'|}`:                       "line 2: expected one complete JSON object",
	`{'type':'set','key':'k','member':'m'} {}`:   "line 1: expected the end of the line",
	"\xff\xfe{\x00'\x00":                         "line 1: the file is in UTF-16",
	"{'type':'string','key':'k','value':'\xfc'}": "line 1: invalid UTF-8",
	`{}`:  `line 1: unknown "type"`,
	`[1]`: "line 1: expected a JSON object",
	`{'type':'string','key':'k','value':'v','ttl':5}`:              `line 1: json: unknown field "ttl"`,
	`{'type':'string','key':'k','value':null}`:                     `line 1: a line of type "string" requires "value"`,
	`{'type':'string','key':'k','value':{'a':'b'}}`:                "line 1: expected a string or",
	`{'type':'string','key':'k','value':'v','db':-1}`:              "line 1: expected an integer",
	`{'type':'string','key':'k','value':'v','expires':4102444800}`: "line 1: expiration time 4102444800 is not a Unix time in milliseconds",
	`{'type':'zset','key':'k','member':'m','score':'nan'}`:         "line 1: the score",
	`{'type':'entry','key':'k','id':'1','fields':{'f':'v'}}`:       "line 1: expected an ID",
	`{'type':'entry','key':'k','id':'0-0','fields':{'f':'v'}}`:     "line 1: entry ID 0-0 is not greater than",
	`{'type':'entry','key':'k','id':'1-0','fields':{}}`:            `requires "fields"`,
	`{'type':'entry','key':'k','id':'1-0','fields':[['f']]}`:       "line 1: expected fields",
	`{'type':'stream','key':'k','length':1,'last_id':'1-0'}`:       `line 1: stream "k" has "length" 1 but 0 entries`,
	`{'type':'pending','key':'k','group':'g','id':'1-0'}`:          "line 1: a pending entry must follow",

	`{'type':'scheduled','key':'k','name':'n','cron':'@daily','tz':'Berlin','fields':{'f':'v'}}`:    "line 1: unknown time zone",
	`{'type':'scheduled','key':'k','name':'n','cron':'@daily','every':1000,'fields':{'f':'v'}}`:     `line 1: "cron" cannot be combined`,
	`{'type':'scheduled','key':'k','name':'n','at':1,'tz':'UTC','fields':{'f':'v'}}`:                `line 1: "tz" requires "cron"`,
	`{'type':'scheduled','key':'k','name':'n','at':1,'every':1000,'dedup':true,'fields':{'f':'v'}}`: `line 1: "dedup" requires`,
	`{'type':'scheduled','key':'k','name':'','at':1,'dedup':true,'fields':{'f':'v'}}`:               `line 1: "dedup" requires`,
	`{'type':'scheduled','key':'k','name':'n','at':1,'dedup':1,'fields':{'f':'v'}}`:                 `line 1: "dedup" must be true or false`,

	`{'type':'stream','key':'k','last_id':'1-0','settings':['MAXLEN',-1]}`:                 `line 1: invalid "settings": value is not`,
	`{'type':'stream','key':'k','last_id':'1-0','settings':['GROUP','g']}`:                 `line 1: invalid "settings"`,
	`{'type':'stream','key':'k','last_id':'1-0','settings':['COMPACTAFTER',5]}`:            `line 1: invalid "settings": COMPACTAFTER needs COMPACTBY`,
	`{'type':'stream','key':'k','last_id':'1-0','settings':'ACKED'}`:                       `line 1: expected "settings" as an array`,
	`{'type':'stream','key':'k','last_id':'1-0','paused':true}`:                            `line 1: only a line of type "group"`,
	`{'type':'string','key':'k','value':'v','settings':['ACKED']}`:                         `line 1: only a line of type "stream" or "group"`,
	`{'type':'group','key':'k','group':'g','last_delivered_id':'0-0','settings':['RATE']}`: `line 1: invalid "settings"`,

	`{'type':'string','key':'k','value':'a'}|{'type':'string','key':'k','value':'b'}`:                                   "line 2: key \"k\" already has a value in line 1",
	`{'type':'list','key':'k','value':'a'}|{'type':'set','key':'k','member':'b'}`:                                       `line 2: key "k" is a list in line 1`,
	`{'type':'set','key':'k','member':'a'}|{'type':'set','key':'k','member':'a'}`:                                       `line 2: "a" occurs twice`,
	`{'type':'list','key':'k','value':'a'}|{'type':'list','key':'k','value':'a','expires':4102444800000}`:               `line 2: key "k" has a different "expires"`,
	`{'type':'list','key':'k','value':'a'}|{'type':'list','key':'l','value':'a'}|{'type':'list','key':'k','value':'a'}`: `line 3: key "k" occurred earlier`,
	`{'type':'stream','key':'k','last_id':'1-0'}|{'type':'entry','key':'k','id':'2-0','fields':{'f':'v'}}`:              `line 1: stream "k" has the entry 2-0`,
}

var unquote = strings.NewReplacer("'", `"`, "|", "\n")

func dropScheduled(int, [][]byte) error { return nil }

func TestWrongLinesAreNamed(t *testing.T) {
	for file, want := range wrongLines {
		if err := export.ConvertLines(io.Discard, strings.NewReader(unquote.Replace(file)), dropScheduled); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", file, err, want)
		}
	}
}

// FuzzConvertLines checks that RESTORE accepts each key of a file that converts without an error.
func FuzzConvertLines(f *testing.F) {
	for file := range wrongLines {
		f.Add(unquote.Replace(file))
	}
	f.Add(unquote.Replace(`{'type':'group','key':'k','group':'g','last_delivered_id':'1-0'}|{'type':'pending','key':'k','group':'g','id':'1-0'}`))
	f.Fuzz(func(t *testing.T, file string) {
		var converted bytes.Buffer
		if export.ConvertLines(&converted, strings.NewReader(file), dropScheduled) != nil {
			return
		}
		keys, err := rdb.NewFileReader(bufio.NewReader(&converted))
		for err == nil {
			var k *rdb.FileKey
			k, err = keys.Next()
			if err == nil {
				_, err = rdb.Parse(k.AppendPayload(nil))
			}
		}
		if err != io.EOF {
			t.Fatal(err)
		}
	})
}

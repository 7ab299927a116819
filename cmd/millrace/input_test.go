package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"filippo.io/age"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/certtest"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/server"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Every reader of typed or saved text gives the clean result, or an error that names the cause. The
// bridge's file and the files of import have their own tables, in their packages.
func TestReadersOfTypedAndSavedInput(t *testing.T) {
	in := newInputs(t)
	key, err := age.GenerateX25519Identity() //lint:ignore SA1019 backup-key takes this kind
	must.OK(t, err)
	cert, secret := in.pem("node.pem"), key.String()+"\n"
	const same, twice = "", "more than once"
	type variants map[string]string // maps an input to a part of its result
	for _, reader := range []struct {
		name        string
		read        func(text string) string
		isFile      bool
		clean, want string
		variants    variants
	}{
		{"entry body", in.entry, true, "{\"a\":\n\"ü\"}\n", `{"a": "ü"}`, variants{
			"{\"a\":1}\n{\"a\":2}\n": "/batches", `{"a":1},`: "more data", `{"a":1`: "unexpected EOF", "{\"a\":\"\xfc\"}": "UTF-8",
			"{\x00}\x00": "without a byte-order mark", "\xfe\xff\x00{\x00\"\x00a\x00\"\x00:\x00\"\xd8\x3c\x00\"\x00}": "not valid UTF-16",
			"a;b\r\n1;2\r\n": "valid JSON", `[["a",1,2]]`: "pairs", `{"a":1,"a":2}`: `[["a", "1"], ["a", "2"]]`, `{"a":[1, 2]}`: `"[1,2]"`,
		}},
		{"request body", in.body("POST", "/v1/streams/s/trim"), true, "{\"max_length\":\n10000}\n", `"deleted": 0`, variants{
			`{"max_length":9}{}`: "more data", `{"max_length":9,"max_length":8}`: twice, `{"max_length":10.000}`: "integer",
			`{"max_length":9,"stream":"t"}`: twice, `{"max_length":9,"stream":"s"}`: same, `{"before":"2020-01-01 10:00Z"}`: same,
			`{"before":"2020-01-01 10:00"}`: "time zone",
		}},
		{"body of a read", in.body("GET", "/v1/streams/none/entries"), false, "", `"entries"`, variants{`{"f":"v"}`: same, `{"count":1}`: "takes no body"}},
		{"unexpected body", in.body("DELETE", "/v1/streams/none"), false, "", `"deleted"`, variants{"{}": same, `{"ids":["1-0"]}`: "takes no body"}},
		{"query", in.query("/v1/streams/s/entries?"), false, "count=1", `"entries"`, variants{
			"count=1&count=1": same, "count=0&count=2": twice, "count=1;to=2": "semicolon", "to=%zz": "escape", "count=1,000": "integer",
			"from=2020-01-01+10:00:00+01:00": same, "to=01/02/2020": "not a valid time",
		}},
		{"retention form", in.query("/stream?key=s&entries="), false, "10000", "MAXLEN 10000", variants{
			"10,000": same, "+10000+": same, "1E4": same, "10.000": "ambiguous", "10+000": "whole number", "10k": "whole number",
			"&size=1,500": "ambiguous", "&age=1,5": "not a number",
		}},
		{"policy form", in.query("/stream?key=s&group=g&wait="), false, "1.5", "ACKWAIT 1500", variants{
			"1.50": same, "1.500": "ambiguous", "1&expire=3.600": "ambiguous", "00:01:30": "in seconds",
		}},
		{"trim form", in.body("POST", "/stream/trim?key=s"), false, "keep=1000", "Nothing to trim", variants{
			"keep=1,000": same, "keep=1.000": "ambiguous", "keep=1,5": "whole number", "since=2020-01-01+10:00": same, "since=2020-01-01": same, "since=1797777130": "Invalid time",
		}},
		{"TTL form", in.body("POST", "/key/deadline?key=s"), false, "unit=h&in=10", "to 10 h", variants{"unit=h&in=10.000": "ambiguous"}},
		{"terminal", in.body("POST", "/run"), false, "command=XGROUP+SETID+s+g+1797777130", "1797777130000?\nOK", variants{
			"command=xgroup+setid+s+g+1797777130-0%0D%0A": same, "command=XQ.SCHEDULE+later+n+AT+1797777130+*+f+v": "Unix seconds",
			"command=XTRIM+s+MINID+~+1797777130": "Unix seconds", "command=XREAD+STREAMS+s+1797777130": "Unix seconds",
		}},
		{"YAML", in.settings, true, "maxmemory: 1536mb\ntimeout: 24h\n", "1610612736 24h", variants{
			"maxmemory: 1.5Gi\ntimeout: 1d": same, "maxmemory: 1.610612736E+09\ntimeout: 86400": same, "timeout: 3.600": "ambiguous",
			"maxmemory: 1,5gb": "must be a size", "timeout: 1\ntimeout: 2": "set twice", "timeout: 1\n---\ntimeout: 2": "second YAML document",
		}},
		{"redis.conf", in.settings, true, "maxmemory 1536mb\ntimeout 86400\n", "1610612736 24h", variants{
			"timeout 1\nmaxmemory\t1.5gb\t\ntimeout 1d": same, "timeout 3.600": "integer", "timeout 1 2": "integer", "dir x # old": "comment",
		}},
		{"variable", in.variable, false, "24h", " 24h", variants{"1d": same, "23h60m": same, "1.000h": "ambiguous", "24h\r": `"24h\r" must be`}},
		{"setting flags", withFlags("serve"), false, "--timeout 24h", " 24h", variants{
			"--timeout 1d": same, "--timeout 1d --http-rate 100/s": same,
			"--timeout 1 h": "unexpected argument", "--http-hosts a --http-hosts b": "config-flag-repeated",
		}},
		{"other flags", withFlags("log dump"), false, "--from 10", "-1 10 ", variants{
			"--from 010": same, "--from 10.000": "whole number", "--from 1 --from 2": twice, "--for 1d": "requires --at", "--for 5": "with a unit",
			"--for 1.500s": "ambiguous", "--at 1797777130-0": "Unix seconds",
		}},
		{"ACL file", in.users, true, "user ann on\n", "[ann default]", variants{
			"user\tann\ton\t": same, "user ann on\nuser ann off": "Duplicate user", "user ann on\nrest": "user keyword",
			"u\x00s\x00": "without a byte-order mark",
		}},
		{"password file", in.password, true, "sü ß\n", `"sü ß" <nil>`, variants{"sü ß": same, "sü ß\nnotes\n": same, "\xff\xfes\x00\x3c\xd8": "not valid UTF-16"}},
		{"backup keys", in.keys, true, secret, key.Recipient().String(), variants{secret + secret: same, secret + "rest": "one per line"}},
		{"client certificates", in.chain, true, cert + cert, "2 <nil>", variants{cert + "\ufeff" + cert: same, cert + cert[:99]: "certificate 2 is"}},
		{"node certificates", in.setFile("tls-cert-file"), true, cert, "OK <nil>", variants{cert + cert[:99]: "certificate 2 is"}},
		{"CA certificates", in.setFile("tls-ca-cert-file"), true, cert, "OK <nil>", variants{
			cert + "# notes\n": same, cert + strings.TrimSpace(cert) + cert: "certificate 2 is",
		}},
	} {
		reader.variants[reader.clean] = same
		if reader.isFile {
			for _, text := range asSaved(reader.clean) {
				reader.variants[text] = same
			}
		}
		for text, want := range reader.variants {
			if want == same {
				want = reader.want
			}
			if got := reader.read(text); !strings.Contains(got, want) {
				t.Errorf("%s: %.60q gives %.300q, want %q", reader.name, text, got, want)
			}
		}
	}
}

// asSaved returns text as Windows programs and spreadsheets save it.
func asSaved(text string) []string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + crlf)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	var widest []byte
	for _, r := range "\ufeff" + crlf {
		widest = binary.LittleEndian.AppendUint32(widest, uint32(r))
	}
	return []string{crlf, "\ufeff" + crlf, crlf + "\r\n\r\n", string(wide), string(widest), strings.ReplaceAll(text, "\n", "\r")}
}

// inputs passes text to the readers. Each method returns the result or the error as text.
type inputs struct {
	t         *testing.T
	config    *config.Config
	conn      *redisconn.Conn
	authority *certtest.Authority
}

func newInputs(t *testing.T) *inputs {
	c := config.Default()
	in := &inputs{t: t, config: c, authority: certtest.New(t)}
	in.authority.Sign("node", nil)
	c.Dir, c.Fsync, c.ACLFile = t.TempDir(), config.FsyncNo, in.file("")
	c.Addr, c.HTTPAddr, c.TLSAddr = ports.Reserve(t), ports.Reserve(t), ports.Reserve(t)
	c.TLSCert, c.TLSKey = in.authority.Path("node.pem"), in.authority.Path("node.key")
	c.TLSCA = c.TLSCert
	inprocess.Start(t, func(ctx context.Context, ready func(string)) error {
		return assembly.Run(ctx, server.Outside(vfs.OS()), c, slog.New(slog.DiscardHandler), ready)
	}).AwaitReady(t)
	socket, err := net.Dial("tcp", c.Addr)
	must.OK(t, err)
	in.conn = redisconn.New(socket, time.Minute)
	t.Cleanup(func() { _ = in.conn.Close() })
	in.do("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	return in
}

func (in *inputs) do(args ...any) string {
	return fmt.Sprintln(in.conn.Do(in.t.Context(), args...).Result())
}

func (in *inputs) file(text string) string {
	path := filepath.Join(in.t.TempDir(), "input")
	must.OK(in.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (in *inputs) pem(name string) string {
	text, err := os.ReadFile(in.authority.Path(name))
	must.OK(in.t, err)
	return string(text)
}

func (in *inputs) send(method, path, body string) string {
	request, err := http.NewRequest(method, "http://"+in.config.HTTPAddr+path, strings.NewReader(body))
	must.OK(in.t, err)
	request.Close = true
	request.Header = http.Header{"Accept": {"text/plain"}, "Content-Type": {"application/x-www-form-urlencoded"}}
	response, err := http.DefaultClient.Do(request)
	must.OK(in.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must.OK(in.t, err)
	return html.UnescapeString(string(text))
}

func (in *inputs) body(method, path string) func(string) string {
	return func(text string) string { return in.send(method, path, text) }
}

func (in *inputs) query(path string) func(string) string {
	return func(text string) string { return in.send("GET", path+text, "") }
}

func (in *inputs) entry(text string) string {
	in.do("DEL", "e")
	return in.send("POST", "/v1/streams/e/entries", text) + in.send("GET", "/v1/streams/e/entries", "")
}

func withFlags(command string) func(string) string {
	return func(flags string) string {
		var out strings.Builder
		set, loaded := fakes(nil), ""
		set.Serve = func(_ context.Context, c *config.Config, _ *slog.Logger, _ func(string)) error {
			loaded = fmt.Sprint(c.MaxMemory, c.Timeout)
			return nil
		}
		run(strings.Fields(command+" "+flags), set, &out, &out)
		return loaded + out.String()
	}
}

func (in *inputs) settings(text string) string { return withFlags("serve --config")(in.file(text)) }

func (in *inputs) variable(text string) string {
	in.t.Setenv("MILLRACE_TIMEOUT", text)
	defer in.t.Setenv("MILLRACE_TIMEOUT", "0")
	return withFlags("serve")("")
}

func (in *inputs) users(text string) string {
	in.do("ACL", "DELUSER", "ann")
	must.OK(in.t, os.WriteFile(in.config.ACLFile, []byte(text), 0o600))
	return in.do("ACL", "LOAD") + in.do("ACL", "USERS")
}

func (in *inputs) password(text string) string {
	password, err := firstLine(in.file(text))
	return fmt.Sprintf("%q %v", password, err)
}

func (in *inputs) keys(text string) string {
	keys, err := backup.ReadKeys(in.file(text))
	return fmt.Sprint(keys.Public(), err)
}

func (in *inputs) chain(text string) string {
	pair, err := readKeyPair(in.file(text), in.config.TLSKey)
	return fmt.Sprint(len(pair.Certificate), err)
}

func (in *inputs) setFile(setting string) func(string) string {
	return func(text string) string { return in.do("CONFIG", "SET", setting, in.file(text)) }
}

func TestReadersOfSmallFilesRejectALargeOne(t *testing.T) {
	in := newInputs(t)
	large := strings.Repeat(",", 8<<20+1)
	for i, read := range []func(string) string{in.settings, in.password, in.keys, in.chain, in.setFile("tls-key-file")} {
		if got := read(large); !strings.Contains(got, "limit of 8 MiB") {
			t.Errorf("reader %d: %.200q", i, got)
		}
	}
}

package redisimport

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestCommandReader(t *testing.T) {
	const ping = "*1\r\n$4\r\nPING\r\n"
	for _, row := range []struct{ name, text, want string }{
		{"commands", ping + "*2\r\n$3\r\nGET\r\n$0\r\n\r\n", `["PING"] ["GET" ""] EOF`},
		{"remarks and empty lines", "#TS:1\r\n" + ping + "\n#TS:2\r\n", `["PING"] EOF`},
		{"cut off in a head", ping + "*2\r", `["PING"] unexpected EOF`},
		{"cut off between arguments", ping + "*2\r\n", `["PING"] unexpected EOF`},
		{"cut off in an argument", ping + "*1\r\n$4\r\nPI", `["PING"] unexpected EOF`},
		{"cut off behind an argument", "*1\r\n$4\r\nPING\r", `unexpected EOF`},
		{"no command", ping + "hello\r\n", `["PING"] expected a command at byte 14, found "hello\r\n"`},
		{"a wrong length", "*1\r\n$3\r\nPING\r\n", `expected a command at byte 11, found "G\r"`},
		{"a length of 2^62", "*1\r\n$4611686018427387904\r\nPING\r\n", `the argument at byte 26 has 4611686018427387904 bytes, which exceeds the limit of 1024 MiB`},
		{"zeros after a power loss", ping + "\x00\x00\x00", `["PING"] expected a command at byte 14, found "\x00\x00\x00"`},
	} {
		r, got := commandReader{from: bufio.NewReader(strings.NewReader(row.text))}, ""
		for {
			args, err := r.next()
			if err != nil {
				got += err.Error()
				break
			}
			got += fmt.Sprintf("%q ", args)
		}
		if got != row.want {
			t.Errorf("%s: got\n%s\nwant\n%s", row.name, got, row.want)
		}
	}
}

func TestCommandsAreRewrittenForTheNode(t *testing.T) {
	key, field := func(ms int64) string { return fmt.Sprint(int64(keyWindow) + ms) }, fmt.Sprint(int64(fieldWindow)+5)
	for _, row := range []struct{ command, want string }{
		{"SET k PX PXAT 5", "SET k PX PXAT " + key(5)},
		{"set k v IFEQ EX exat 5", "set k v IFEQ EX PXAT " + key(5000)},
		{"SET k v", "SET k v"},
		{"PEXPIREAT k 5 GT", "PEXPIREAT k " + key(5)},
		{"PEXPIREAT k -5", "PEXPIREAT k " + key(1)},
		{"PEXPIREAT k 9223372036854775807", "PEXPIREAT k 9223372036854775807"},
		{"SETEX k 9223372036854775807 v", "SET k v PXAT 9223372036854775807"},
		{"PEXPIREAT k " + key(5), "its expiration time in the year 99555078 is in a range reserved by the import"},
		{"EXPIRE k", "EXPIRE k"},
		{"BITFIELD k OVERFLOW SAT SET i5 3 -9223372036854775793", "BITFIELD k OVERFLOW SAT SET i5 3 9223372036854775807"},
		{"BITFIELD k OVERFLOW SAT SET i5 3 -9223372036854775792 SET", "BITFIELD k OVERFLOW SAT SET i5 3 -9223372036854775792 SET"},
		{"BITFIELD k SET i5 3 -9223372036854775808", "BITFIELD k SET i5 3 -9223372036854775808"},
		{"MSETEX 2 a PX PX 1 PXAT 5", "MSETEX 2 a PX PX 1 PXAT " + key(5)},
		{"MSETEX", "MSETEX"},
		{"INCREX k BYINT 1 PXAT 5", "INCREX k BYINT 1 PXAT " + key(5)},
		{"HPEXPIREAT k 5 LT FIELDS 1 NX", "HPEXPIREAT k " + field + " LT FIELDS 1 NX"},
		{"HPEXPIREAT k 9223372036854775807 FIELDS 1 f", "HPEXPIREAT k 70368744177663 FIELDS 1 f"},
		{"HSETEX k FIELDS 1 PXAT 7 PXAT 5", "HSETEX k FIELDS 1 PXAT 7 PXAT " + field},
		{"XADD s MAXLEN = 5 LIMIT 9 1-1 LIMIT 9", "XADD s MAXLEN = 5 1-1 LIMIT 9"},
		{"XTRIM s MINID ~ 5 LIMIT 9", "XTRIM s MINID ~ 5 LIMIT 9"},
		{"XADD s KEEPREF IDMP p i 1-1 f v", "XADD s KEEPREF 1-1 f v; XIDMPRECORD s p i 1-1"},
		{"XADD s IDMP p i * f v", ""},
		{"XADD s IDMP p", "XADD s IDMP p"},
		{"FUNCTION LOAD code", "FUNCTION LOAD REPLACE code"},
	} {
		c, _, err := postponeIn(newCommand(0, bytes.Fields([]byte(row.command))))
		var sent []string
		for _, one := range rewrite(c) {
			sent = append(sent, string(bytes.Join(one.args, []byte(" "))))
		}
		got := strings.Join(sent, "; ")
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		}
		if got != row.want {
			t.Errorf("%s: got %s, want %s", row.command, got, row.want)
		}
	}
}

// Redis also starts with such an AOF.
func TestHalfACommandIsDroppedAtTheEndOnly(t *testing.T) {
	part := func(text string) Part {
		return Part{"f", func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}
	}
	limits := Limits{Command: 1 << 20}
	whole, half := part("*1\r\n$4\r\nPING\r\n"), part("*1\r\n$4\r\nPI")
	if c, err := Examine(t.Context(), []Part{whole, half}, all, limits); err != nil || c.Commands != 1 || c.Dropped != 10 {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := Examine(t.Context(), []Part{half, whole}, all, limits); err == nil {
		t.Error("a file in the middle may be cut off")
	}
	unknown := part("*3\r\n$5\r\nx.add\r\n$8\r\nvisitors\r\n$3\r\nann\r\n")
	if c, err := Examine(t.Context(), []Part{unknown}, all, limits); err != nil || c.Skipped["X.ADD commands"].Count != 1 {
		t.Errorf("a command that Millrace lacks: %+v, %v", c, err)
	}
}

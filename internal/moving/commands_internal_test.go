package moving

import (
	"bufio"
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
		{"no command", ping + "hello\r\n", `["PING"] there is no command at byte 14, but "hello\r\n"`},
		{"a wrong length", "*1\r\n$3\r\nPING\r\n", `there is no command at byte 11, but "G\r"`},
		{"a length of 2^62", "*1\r\n$4611686018427387904\r\nPING\r\n", `unexpected EOF`},
		{"zeros after a power loss", ping + "\x00\x00\x00", `["PING"] there is no command at byte 14, but "\x00\x00\x00"`},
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

func TestDeadlinesAreLater(t *testing.T) {
	for _, row := range []struct{ command, want string }{
		{"SET k PX PXAT 5", "SET k PX PXAT 31536000000005"},
		{"set k v EX 5 NX", "set k v EX 31536000005 NX"},
		{"SET k v", "SET k v"},
		{"SETEX k 5 v", "SETEX k 31536000005 v"},
		{"PEXPIREAT k 5", "PEXPIREAT k 31536000000005"},
		{"RESTORE k 0 v", "RESTORE k 0 v"},
		{"RESTORE k 5 v ABSTTL", "RESTORE k 31536000000005 v ABSTTL"},
		{"EXPIRE k", "EXPIRE k"},
		{"MSETEX 2 a PX PX 1 PXAT 5", "MSETEX 2 a PX PX 1 PXAT 31536000000005"},
		{"MSETEX", "MSETEX"},
		{"INCREX k BYINT 1 PXAT 5", "INCREX k BYINT 1 PXAT 31536000000005"},
		{"GETEX k PX 5", "GETEX k PX 31536000000005"},
	} {
		var args [][]byte
		for _, word := range strings.Fields(row.command) {
			args = append(args, []byte(word))
		}
		later(args)
		if got := strings.Trim(fmt.Sprintf("%s", args), "[]"); got != row.want {
			t.Errorf("%s: %s, want %s", row.command, got, row.want)
		}
	}
}

// Redis starts with such an AOF, too.
func TestHalfACommandIsDroppedAtTheEndOnly(t *testing.T) {
	part := func(text string) Part {
		return Part{"f", func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }}
	}
	whole, half := part("*1\r\n$4\r\nPING\r\n"), part("*1\r\n$4\r\nPI")
	if c, err := Examine([]Part{whole, half}, all); err != nil || c.Commands != 1 || c.Dropped != 10 {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := Examine([]Part{half, whole}, all); err == nil {
		t.Error("a file in the middle may be cut off")
	}
	unknown := part("*3\r\n$5\r\nx.add\r\n$8\r\nvisitors\r\n$3\r\nann\r\n")
	if c, err := Examine([]Part{unknown}, all); err != nil || c.Behind["commands X.ADD"].Count != 1 {
		t.Errorf("a command that Millrace lacks: %+v, %v", c, err)
	}
}

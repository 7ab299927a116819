package console

import (
	"bufio"
	"strings"
	"testing"
)

// The expected texts are the output of redis-cli --no-raw.
func TestRepliesArePrintedAsInRedisCLI(t *testing.T) {
	for _, test := range []struct{ name, reply, want string }{
		{"status", "+OK\r\n", "OK\n"},
		{"error", "-ERR no\r\n", "(error) ERR no\n"},
		{"integer", ":-1\r\n", "(integer) -1\n"},
		{"string", "$5\r\na\"\n\x00\\\r\n", `"a\"\n\x00\\"` + "\n"},
		{"empty string", "$0\r\n\r\n", "\"\"\n"},
		{"nil", "$-1\r\n", "(nil)\n"},
		{"nil array", "*-1\r\n", "(nil)\n"},
		{"empty array", "*0\r\n", "(empty array)\n"},
		{"arrays", "*2\r\n*2\r\n:1\r\n*1\r\n:2\r\n$1\r\na\r\n", "1) 1) (integer) 1\n   2) 1) (integer) 2\n2) \"a\"\n"},
		{"ten elements", "*10\r\n" + strings.Repeat(":0\r\n", 10), " 1) (integer) 0\n 2) (integer) 0\n 3) (integer) 0\n 4) (integer) 0\n 5) (integer) 0\n" +
			" 6) (integer) 0\n 7) (integer) 0\n 8) (integer) 0\n 9) (integer) 0\n10) (integer) 0\n"},
		{"RESP3", "%2\r\n+a\r\n#t\r\n+b\r\n*2\r\n,1.5\r\n_\r\n", "1# a => (true)\n2# b => \n   1) (double) 1.5\n   2) (nil)\n"},
		{"verbatim", "=7\r\ntxt:a\nb\r\n", "a\nb\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got, left := printed(t, test.reply, 1000); got != test.want || left != 0 {
				t.Errorf("printed\n%s\nnot\n%s\nwith %d bytes left", got, test.want, left)
			}
		})
	}
}

// The truncated part of a reply is still consumed, so that the next reply can be read.
func TestLongRepliesAreCut(t *testing.T) {
	got, left := printed(t, "*1000\r\n"+strings.Repeat("$1\r\na\r\n", 1000), 20)
	if want := "   1) \"a\"\n   2) \"a\"\n"; got != want || left != 0 {
		t.Errorf("printed %q, not %q, with %d bytes left", got, want, left)
	}
	got, left = printed(t, "$100000\r\n"+strings.Repeat("a", 100000)+"\r\n", 1<<20)
	if !strings.HasSuffix(got, `a"... (100 KB total)`+"\n") || len(got) > 2*maxOfString || left != 0 {
		t.Errorf("printed %d bytes, with %d left", len(got), left)
	}
}

// printed prints a reply, and returns the output and the number of unread bytes.
func printed(t *testing.T, reply string, remaining int) (text string, left int) {
	var b strings.Builder
	s := &screen{out: bufio.NewWriter(&b), remaining: remaining}
	rest := strings.NewReader(reply)
	in := bufio.NewReader(rest)
	if _, err := s.print(in, "", "\n"); err != nil {
		t.Fatal(err)
	}
	s.out.Flush()
	return b.String(), rest.Len() + in.Buffered()
}

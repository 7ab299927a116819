package clients

import (
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/node"
)

// handshake is a section of testdata/handshakes.txt.
type handshake struct {
	client   string
	password bool
	writes   []handshakeWrite
}

// handshakeWrite is a group of commands that are sent in one write, and their replies.
type handshakeWrite struct {
	lines   []string
	replies []string
}

func TestHandshakes(t *testing.T) {
	t.Parallel()
	all := readHandshakes(t)
	for _, listener := range node.Listeners {
		t.Run(listener, func(t *testing.T) {
			node.MarkListener(t, listener)
			servers := map[bool]*node.Server{
				false: node.NewServer(t, t.TempDir(), "--listener", listener),
				true:  node.NewServer(t, t.TempDir(), "--listener", listener, "--requirepass", "pw"),
			}
			for _, h := range all {
				t.Run(h.client, func(t *testing.T) { h.play(t, servers[h.password].Addr) })
			}
			servers[false].MustStop()
			servers[true].MustStop()
		})
	}
}

func readHandshakes(t *testing.T) (all []*handshake) {
	t.Helper()
	file, err := os.ReadFile("testdata/handshakes.txt")
	if err != nil {
		t.Fatal(err)
	}
	var h *handshake
	for line := range strings.Lines(string(file)) {
		line = strings.TrimSuffix(line, "\n")
		name, begins := strings.CutPrefix(line, "== ")
		switch {
		case begins:
			h = &handshake{client: name}
			all = append(all, h)
		case line == "" || strings.HasPrefix(line, "#"):
		case line == "! password":
			h.password = true
		case strings.HasPrefix(line, ">") && !strings.HasPrefix(line, ">["):
			h.send(line[1:])
		default:
			w := &h.writes[len(h.writes)-1]
			w.replies = append(w.replies, line)
		}
	}
	return all
}

// send adds a command to the last write, or begins a new write if the last one has replies
// already.
func (h *handshake) send(line string) {
	if n := len(h.writes); n == 0 || len(h.writes[n-1].replies) > 0 {
		h.writes = append(h.writes, handshakeWrite{})
	}
	w := &h.writes[len(h.writes)-1]
	w.lines = append(w.lines, line)
}

func (h *handshake) play(t *testing.T, addr string) {
	c := node.DialRaw(t, addr)
	var unread []byte
	for _, w := range h.writes {
		c.Send(w.bytes(t))
		for _, want := range w.replies {
			var got string
			got, unread = c.Reply(unread)
			switch {
			case want == "?", want == "..." && !strings.HasPrefix(got, "-"):
			case !commandstest.Matches(want, got):
				t.Errorf("%q is answered with\n%.300s\nwant\n%s", w.lines, got, want)
			}
		}
	}
	if len(unread) > 0 {
		t.Errorf("bytes after the last reply: %q", unread)
	}
}

// bytes returns the commands in wire format.
func (w handshakeWrite) bytes(t *testing.T) string {
	t.Helper()
	text := ""
	for _, line := range w.lines {
		if inline, is := strings.CutPrefix(line, ">"); is {
			text += inline + "\r\n"
			continue
		}
		args, err := commandstest.SplitArgs(strings.TrimPrefix(line, " "))
		if err != nil {
			t.Fatal(err)
		}
		var words []string
		for _, arg := range args {
			words = append(words, string(arg))
		}
		text += node.Encode(words...)
	}
	return text
}

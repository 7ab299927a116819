package control_test

import (
	"errors"
	"strconv"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/resp/wire"
)

// serve returns the reply of a command that concerns the node, in the form of a transcript.
func serve(t *testing.T, node commands.Node, command string) string {
	t.Helper()
	return serveSession(t, node, plainSession{}, command)
}

// serveSession is serve for a given session.
func serveSession(t *testing.T, node commands.Node, session commands.Session, command string) string {
	t.Helper()
	args, err := commandstest.SplitArgs(command)
	if err != nil {
		t.Fatal(err)
	}
	later := make(chan []byte, 1)
	c := commands.ServeCall{
		Args: args, Session: session, Node: node, Table: commandstest.Table(),
		Later: func() func([]byte) { return func(reply []byte) { later <- reply } },
	}
	cmd, err := c.Table.Find(c.Args)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Serve(&c); err != nil {
		t.Fatal(err)
	}
	if c.Out == nil {
		c.Out = <-later
	}
	text, _, err := commandstest.Render(c.Out)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// replyText returns the text in the reply of such a command.
func replyText(t *testing.T, node commands.Node, command string) string {
	t.Helper()
	text, err := strconv.Unquote(serve(t, node, command))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

type plainSession struct{ commands.Session }

func (plainSession) Proto() wire.Proto    { return wire.RESP2 }
func (plainSession) User() *commands.User { return nil }
func (plainSession) DB() int              { return 0 }
func (plainSession) TLS() bool            { return false }

// failing is a node whose Overview returns an error.
type failing struct {
	commands.Node
	text string
}

func (f failing) Overview(*commands.User) ([]byte, error) { return nil, errors.New(f.text) }

func TestErrorsOfNodesHaveOneCode(t *testing.T) {
	for text, want := range map[string]string{
		"no such partition":             "ERR no such partition",
		"ERR a snapshot is in progress": "ERR a snapshot is in progress",
		"MISCONF Millrace cannot write": "MISCONF Millrace cannot write",
		"partition 0: too late":         "ERR partition 0: too late",
		"STOPPED":                       "ERR STOPPED",
		"":                              "ERR ",
	} {
		if got := serve(t, failing{text: text}, "MILLRACE OVERVIEW"); got != "-"+want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

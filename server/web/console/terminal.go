package console

import (
	"crypto/rand"

	"github.com/millrace-io/millrace/internal/display"
)

// terminal is the page on which any command can be run.
type terminal struct {
	User     display.Text
	Session  string // ID under which the page's session is stored
	Prompt   string
	Ran      *commandResult
	Commands []manual
}

// commandResult is a command with its reply, for browsers that cannot stream the reply because JavaScript is off.
type commandResult struct {
	Prompt  string
	Command display.Text
	Reply   string
}

var terminalPage = &page{name: "terminal", nav: "/terminal", load: loadTerminal, static: true}

func loadTerminal(r *request) (string, any, error) {
	t := &terminal{Session: rand.Text(), Prompt: prompt{db: parsePrompt(r.draft.Get("prompt")).db}.String()}
	user, err := r.do("ACL", "WHOAMI").Text()
	if err == nil {
		t.User = display.Text(user)
	}
	// Without permission for COMMAND DOCS there is no help, but everything else works.
	if docs, err := r.do("COMMAND", "DOCS").Slice(); err == nil {
		t.Commands = manuals(docs)
	}
	return "Terminal", t, r.conn.Redis.Err()
}

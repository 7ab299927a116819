package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// The redis-cli sessions on the manual's introductory pages run as written, and each command gets the documented reply.
func TestSessionsOnPagesRun(t *testing.T) {
	t.Parallel()
	suite.Tool(t, "redis-cli")
	for path, least := range map[string]int{"../../README.md": 4, "../../docs/start/first-session.md": 10} {
		t.Run(filepath.Base(path), func(t *testing.T) {
			page, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			s := session{t: t, dir: t.TempDir(), ids: map[string]string{}}
			for block := range strings.SplitSeq(string(page), "\n\n") {
				s.play(block)
			}
			if s.commands < least {
				t.Errorf("the page has only %d commands", s.commands)
			}
		})
	}
}

// session is the state that a reader builds up by following a page.
type session struct {
	t        *testing.T
	dir      string
	node     *node.Server
	ids      map[string]string // maps each entry ID on the page to the actual ID
	commands int
}

const (
	shellPrompt = "    $ "
	cliPrompt   = "    127.0.0.1:6379> "
)

// play runs the commands in one block of a page, delimited by empty lines.
func (s *session) play(block string) {
	s.t.Helper()
	for i, part := range strings.Split("\n"+block, "\n"+cliPrompt) {
		if i > 0 {
			command, reply, _ := strings.Cut(part, "\n")
			s.ask(command, strings.ReplaceAll("\n"+reply, "\n    ", "\n"))
			continue
		}
		for line := range strings.Lines(part) {
			switch strings.TrimSpace(strings.TrimPrefix(line, shellPrompt)) {
			case "go run ./cmd/millrace serve", "millrace serve":
				s.node = node.NewServer(s.t, s.dir)
			case "kill -9 PROCESS_ID":
				s.node.Kill()
			}
		}
	}
}

// elapsedTime is the line that redis-cli adds to a reply that took half a second or more.
var elapsedTime = regexp.MustCompile(`(?m)^\(\d+\.\d+s\)$`)

// ask sends a command with redis-cli and compares the reply.
func (s *session) ask(command, want string) {
	s.t.Helper()
	s.commands++
	ours := func(id string) string { return s.ids[id] }
	got := node.RedisTool(s.t, s.node, node.EntryID.ReplaceAllStringFunc(command, ours), "redis-cli", "--no-raw")
	got = elapsedTime.ReplaceAllString(got, "")
	came := node.EntryID.FindAllString(got, -1)
	for i, id := range node.EntryID.FindAllString(want, -1) {
		if s.ids[id] == "" && i < len(came) {
			s.ids[id] = came[i]
		}
	}
	if want := node.EntryID.ReplaceAllStringFunc(want, ours); strings.TrimSpace(got) != strings.TrimSpace(want) {
		s.t.Errorf("%s: the page shows\n%s\nbut the reply is\n%s", command, want, got)
	}
}

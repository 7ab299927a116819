package integration

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Every command of the handbook runs, in order, each in its own shell. Nodes keep running until the end.
func TestHandbookRuns(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further page, with six nodes; see TestSessionsOnPagesRun")
	t.Parallel()
	for _, program := range []string{"bash", "redis-cli", "curl"} {
		suite.Tool(t, program)
	}
	page, err := os.ReadFile("../docs/run/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	h := newHandbook(t)
	commands := 0
	for line := range strings.Lines(string(page)) {
		if command, is := strings.CutPrefix(line, "    $ "); is {
			commands++
			h.run(strings.TrimSpace(command))
		}
	}
	if commands < 20 {
		t.Errorf("the page has only %d commands", commands)
	}
}

type handbook struct {
	t     *testing.T
	dir   string
	ports map[string]string // maps each port in the handbook to the port actually used
	env   []string
	nodes []*process
}

func newHandbook(t *testing.T) *handbook {
	return &handbook{t: t, dir: t.TempDir(), ports: map[string]string{}, env: append(os.Environ(), "PATH="+filepath.Dir(node.Program(t))+":"+os.Getenv("PATH"))}
}

var (
	pagePort = regexp.MustCompile(`\b[79][67]0[1-6]\b`)
	pageNode = regexp.MustCompile(`\b[0-9a-f]{16}\b`)
)

func (h *handbook) run(command string) {
	h.t.Helper()
	command = pagePort.ReplaceAllStringFunc(command, h.port)
	command = pageNode.ReplaceAllStringFunc(command, func(string) string { return h.first() })
	switch {
	case strings.HasPrefix(command, "export "):
		h.env = append(h.env, strings.Fields(command)[1:]...)
	case strings.HasPrefix(command, "millrace serve "):
		h.serve(strings.Fields(command)[1:])
	default:
		c := exec.CommandContext(h.t.Context(), "bash", "-c", command)
		c.Dir, c.Env = h.dir, h.env
		out, err := c.CombinedOutput()
		if err != nil || strings.Contains(string(out), "ERR") {
			h.t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}

// port returns the substitute for a port in the handbook. The HTTP port is the client port plus 2000.
func (h *handbook) port(of string) string {
	if of[0] == '9' {
		n, _ := strconv.Atoi(h.port("7" + of[1:]))
		return strconv.Itoa(n + 2000)
	}
	if h.ports[of] == "" {
		addr := ports.Reserve(h.t)
		h.ports[of] = addr[strings.LastIndex(addr, ":")+1:]
	}
	return h.ports[of]
}

// first returns the ID of the first node.
func (h *handbook) first() string {
	text, err := os.ReadFile(filepath.Join(h.dir, "d1", "node.json"))
	var n struct {
		ID string `json:"node_id"`
	}
	if err == nil {
		err = json.Unmarshal(text, &n)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	return n.ID
}

// serve starts a node, and waits until all nodes are voters.
func (h *handbook) serve(args []string) {
	h.t.Helper()
	c := exec.Command(node.Program(h.t), args...)
	c.Dir = h.dir
	c.Env = append(h.env, "MILLRACE_LOG_FORMAT=json", "MILLRACE_LOG_SEGMENT_BYTES=1mb")
	p, err := node.Start(c, patience)
	h.nodes = append(h.nodes, owned(h.t, p, err))
	if len(h.nodes) > 4 { // further nodes may remain learners
		return
	}
	waittest.Until(h.t, "all nodes vote", func() bool {
		status := exec.Command(node.Program(h.t), "cluster", "status", "--addr", p.Addr, "--output", "json")
		status.Env = h.env
		out, _ := status.Output()
		return strings.Count(string(out), `"voter": true`) == len(h.nodes)
	})
}

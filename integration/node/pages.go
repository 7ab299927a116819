package node

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Handbook runs the command lines of a page in a directory of its own, with free ports.
type Handbook struct {
	T     *testing.T
	Dir   string
	ports map[string]string // maps each port in the handbook to the port actually used
	env   []string
	Nodes []*Server
}

// NewHandbook returns a Handbook that has started no node.
func NewHandbook(t *testing.T) *Handbook {
	return &Handbook{T: t, Dir: t.TempDir(), ports: map[string]string{}, env: append(os.Environ(), "PATH="+filepath.Dir(Program(t))+":"+os.Getenv("PATH"))}
}

var (
	pagePort = regexp.MustCompile(`\b[79][67]0[1-6]\b`)
	pageNode = regexp.MustCompile(`\b[0-9a-f]{16}\b`)
)

// EntryID matches an entry ID that was generated from the clock.
var EntryID = regexp.MustCompile(`\b\d{13}-\d+\b`)

// CodeOn returns the first code block in a language on a page, with the server address in it replaced by a node's address.
func CodeOn(t *testing.T, path, language, named, address string) string {
	t.Helper()
	return CodeBelow(t, path, "", language, named, address)
}

// CodeBelow is like CodeOn, for the first code after a heading.
func CodeBelow(t *testing.T, path, heading, language, named, address string) string {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(page), heading)
	_, code, _ = strings.Cut(code, "```"+language+"\n")
	code, _, found := strings.Cut(code, "```")
	if !found || !strings.Contains(code, named) {
		t.Fatalf("%s has no code in %s for %s", path, language, named)
	}
	return strings.ReplaceAll(code, named, address)
}

// QueuesPage is the manual's page on work queues, relative to a test's directory.
const QueuesPage = "../../docs/build/queues.md"

// OnStreamAndTopic runs a test on an empty node, and on one with four partitions and the topic jobs. data is the node's directory.
func OnStreamAndTopic(t *testing.T, test func(t *testing.T, p *Server, data string)) {
	t.Run("stream", func(t *testing.T) {
		data := t.TempDir()
		test(t, NewServer(t, data, "--addr", ports.Reserve(t)), data)
	})
	t.Run("topic", func(t *testing.T) {
		data := t.TempDir()
		p := NewServer(t, data, "--addr", ports.Reserve(t), "--partitions", "4")
		MustDo(t, p.Client(), "XQ.TOPIC", "jobs", "KEY", "to")
		test(t, p, data)
	})
}

// Run runs a command line, which must succeed.
func (h *Handbook) Run(command string) {
	h.T.Helper()
	command = pagePort.ReplaceAllStringFunc(command, h.port)
	command = pageNode.ReplaceAllStringFunc(command, func(string) string { return h.first() })
	switch {
	case strings.HasPrefix(command, "export "):
		h.env = append(h.env, strings.Fields(command)[1:]...)
	case strings.HasPrefix(command, "millrace serve "):
		h.serve(strings.Fields(command)[1:])
	default:
		c := exec.CommandContext(h.T.Context(), "bash", "-c", command)
		c.Dir, c.Env = h.Dir, h.env
		out, err := c.CombinedOutput()
		if err != nil || strings.Contains(string(out), "ERR") {
			h.T.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}

// port returns the substitute for a port in the handbook. The HTTP port is the client port plus 2000.
func (h *Handbook) port(of string) string {
	if of[0] == '9' {
		n, _ := strconv.Atoi(h.port("7" + of[1:]))
		return strconv.Itoa(n + 2000)
	}
	if h.ports[of] == "" {
		addr := ports.Reserve(h.T)
		h.ports[of] = addr[strings.LastIndex(addr, ":")+1:]
	}
	return h.ports[of]
}

// first returns the ID of the first node.
func (h *Handbook) first() string {
	text, err := os.ReadFile(filepath.Join(h.Dir, "d1", "node.json"))
	var n struct {
		ID string `json:"node_id"`
	}
	if err == nil {
		err = json.Unmarshal(text, &n)
	}
	if err != nil {
		h.T.Fatal(err)
	}
	return n.ID
}

// serve starts a node, and waits until all nodes are voters.
func (h *Handbook) serve(args []string) {
	h.T.Helper()
	c := exec.Command(Program(h.T), args...)
	c.Dir = h.Dir
	c.Env = append(h.env, "MILLRACE_LOG_FORMAT=json", "MILLRACE_LOG_SEGMENT_BYTES=1mb")
	p, err := Start(c, waittest.Patience)
	h.Nodes = append(h.Nodes, Own(h.T, p, err))
	if len(h.Nodes) > 4 { // further nodes may remain learners
		return
	}
	waittest.Until(h.T, "all nodes vote", func() bool {
		status := exec.Command(Program(h.T), "cluster", "status", "--addr", p.Addr, "--output", "json")
		status.Env = h.env
		out, _ := status.Output()
		return strings.Count(string(out), `"voter": true`) == len(h.Nodes)
	})
}

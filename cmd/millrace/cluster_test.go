package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/resp/wire"
)

// startNode starts an in-process node that belongs to the cluster commandstest.ThreeNodes, or is standalone. It requires password
// unless that is empty.
func startNode(t *testing.T, password string, standalone bool) (addr string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveNode(t, listener, password, standalone)
	return listener.Addr().String()
}

func serveNode(t *testing.T, listener net.Listener, password string, standalone bool) {
	t.Helper()
	core := commandstest.NewCore()
	if !standalone {
		core = commandstest.NewClusterCore(func(*commands.Machine) commands.Cluster {
			return commandstest.NewCluster(commandstest.ThreeNodes())
		})
	}
	node, err := core.Reset(wire.RESP2)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() {
		served <- redcon.Serve(listener, func(c redcon.Conn, cmd redcon.Command) {
			switch in, _ := c.Context().(bool); {
			case strings.EqualFold(string(cmd.Args[0]), "auth"):
				c.SetContext(string(bytes.Join(cmd.Args[1:], []byte(" "))) == password)
				c.WriteString("OK")
			case password != "" && !in:
				c.WriteError("NOAUTH Authentication required.")
			default:
				reply, err := node.Do(cmd.Args)
				if err != nil {
					t.Error(err)
				}
				c.WriteRaw(reply)
			}
		}, func(redcon.Conn) bool { return true }, nil)
	}()
	t.Cleanup(func() {
		listener.Close()
		<-served
	})
}

const threeNodes = `NODE               STATE  CLUSTER ADDRESS  CLIENT ADDRESS  VOTER  LEADER OF  LAG  VERSION  LEVEL   IF DOWN
a000000000000001*  up     127.0.0.1:17001  127.0.0.1:7001  yes    0          0,0  0.2.0    1 of 2  -
b000000000000002   up     127.0.0.1:17002  127.0.0.1:7002  yes    1          0,0  0.2.0    1 of 2  -
c000000000000003   up     127.0.0.1:17003  127.0.0.1:7003  yes    -          3,0  0.2.0    1 of 2  -
`

const fourthNode = `d000000000000004   joining  127.0.0.1:17004  127.0.0.1:7004  no     -      ?,?  -    -  -
`

// rises is what status prints below the table while a level upgrade is pending.
const rises = `
All nodes support feature level 2. The cluster upgrades to it in 41 minutes; to upgrade now, run: millrace cluster upgrade
`

// fourthInJSON is the last node in the JSON output of status.
const fourthInJSON = `    {
      "id": "d000000000000004",
      "state": "joining",
      "cluster_addr": "127.0.0.1:17004",
      "client_addr": "127.0.0.1:7004",
      "self": false,
      "voter": false,
      "leads": [],
      "lag": [
        null,
        null
      ],
      "version": "",
      "level": 0,
      "knows": 0,
      "without": null
    }
  ],
  "level": 1,
  "known": 2,
  "rises_in_seconds": 2460
}
`

func TestClusterStatusAsJSON(t *testing.T) {
	addr := startNode(t, "", false)
	var stdout, stderr bytes.Buffer
	for _, line := range []string{"add 127.0.0.1:17004", "status --output json"} {
		stdout.Reset()
		if code := run(strings.Fields("cluster "+line+" --addr "+addr), commandSet{}, &stdout, &stderr); code != 0 {
			t.Fatalf("exit code %d: %s", code, &stderr)
		}
	}
	if got := stdout.String(); !strings.HasPrefix(got, "{\n  \"nodes\": [\n") || !strings.HasSuffix(got, fourthInJSON) {
		t.Errorf("got %s", got)
	}
}

func TestClusterCommands(t *testing.T) {
	for _, row := range []struct {
		name, args string // command lines, separated by ;
		variable   string // environment variable that holds a password
		password   string
		alone      bool
		code       int
		stdout     string // output of the last command; column widths are ignored
		stderr     string // a substring of the output
	}{
		{name: "status", args: "status", stdout: threeNodes + rises},
		{name: "password", args: "status --password pw", password: "pw", stdout: threeNodes + rises},
		{name: "user", args: "status --user ann --password pw", password: "ann pw", stdout: threeNodes + rises},
		{name: "password of a user in a variable", args: "status --user ann", variable: "pw", password: "ann pw", stdout: threeNodes + rises},
		{name: "password in a file", args: "status --user ann --password-file FILE", variable: "old", password: "ann pw", stdout: threeNodes + rises},
		{name: "password of nobody in a variable", args: "status", variable: "pw", stdout: threeNodes + rises},
		{name: "no such file", args: "status --addr 127.0.0.1:1 --password-file nosuch", code: 64, stderr: "--password-file: open nosuch: "},
		{name: "password in two places", args: "status --addr 127.0.0.1:1 --password pw --password-file FILE", code: 64, stderr: "--password and --password-file cannot be combined"},
		{name: "no password", args: "status", password: "pw", code: 1, stderr: ": NOAUTH Authentication required.\n"},
		{name: "add", args: "add 127.0.0.1:17004", stdout: "node at 127.0.0.1:17004 was added\n"},
		{name: "add and look", args: "add 127.0.0.1:17004; status", stdout: threeNodes + fourthNode + rises},
		{name: "add one that is not there", args: "add 127.0.0.1:1", code: 1, stderr: ": add 127.0.0.1:1: connection refused\n"},
		{name: "remove", args: "remove c000000000000003", stdout: "node c000000000000003 was removed\n"},
		{name: "keep", args: "keep c000000000000003", stdout: "removal of node c000000000000003 was canceled\n"},
		{name: "remove nobody", args: "remove d000000000000004", code: 1, stderr: ": no node d000000000000004 in this cluster\n"},
		{name: "transfer", args: "transfer; status", stdout: strings.NewReplacer("yes 0 0,0", "yes - 0,0", "yes 1 0,0", "yes - 0,0", "yes - 3,0", "yes 0,1 3,0").Replace(narrow(threeNodes + rises))},
		{name: "transfer of one", args: "transfer 0 b000000000000002", stdout: "leadership was transferred\n"},
		{name: "transfer of one that is not there", args: "transfer 7", code: 1, stderr: ": no partition '7': valid numbers are 0 to 1\n"},
		{name: "place", args: "place 0 a000000000000001 b000000000000002", stdout: "placement scheduled" + seeStatus + "\n"},
		{name: "place a single replica", args: "place 0 a000000000000001", stdout: "placement scheduled" + seeStatus + "\n", stderr: "will have a single replica"},
		{name: "snapshot", args: "snapshot", stdout: "snapshot was taken\n"},
		{name: "snapshot fails", args: "snapshot 1", code: 1, stderr: ": a snapshot is already in progress\n"},
		{name: "upgrade", args: "upgrade", stdout: "the feature level is now the highest that all nodes support\n"},
		{name: "upgrade and look", args: "upgrade; status", stdout: strings.ReplaceAll(threeNodes, "1 of 2", "2")},
		{name: "upgrade too early", args: "add 127.0.0.1:17004; upgrade", code: 1, stderr: ": node d000000000000004 runs version 0.1.0\n"},
		{name: "upgrade on its own", args: "upgrade", alone: true, stdout: "the feature level is now the highest that all nodes support\n"},
		{name: "on its own", args: "status", alone: true, code: 1, stderr: ": this node is not in a cluster: start it with cluster-addr\n"},
		{name: "too few arguments", args: "add", code: 64, stderr: "millrace: usage: millrace cluster add host:port [flags]"},
		{name: "too many arguments", args: "remove a b", code: 64, stderr: "millrace: usage: millrace cluster remove node-id [flags]"},
		{name: "status takes none", args: "status x", code: 64, stderr: `millrace: unexpected argument "x" (millrace cluster status --help`},
		{name: "unknown command", args: "sattus", code: 64, stderr: `millrace: unknown command "sattus"`},
	} {
		t.Run(row.name, func(t *testing.T) {
			addr := startNode(t, row.password, row.alone)
			t.Setenv(passwordVariable, row.variable)
			file := filepath.Join(t.TempDir(), "password")
			if err := os.WriteFile(file, []byte("pw\r\nsecond line\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			var stdout, stderr bytes.Buffer
			code := 0
			for _, line := range strings.Split(row.args, ";") {
				stdout.Reset()
				args := append([]string{"cluster"}, strings.Fields(strings.ReplaceAll(line, "FILE", file))...)
				if row.code != 64 {
					args = append(args, "--addr", addr)
				}
				code = run(args, commandSet{}, &stdout, &stderr)
			}
			if code != row.code || narrow(stdout.String()) != narrow(row.stdout) || !strings.Contains(stderr.String(), row.stderr) || row.stderr == "" && stderr.Len() > 0 {
				t.Errorf("exit code %d, want %d\nstdout: %s\nwant: %s\nstderr: %s", code, row.code, &stdout, row.stdout, &stderr)
			}
		})
	}
}

// narrow collapses runs of spaces.
func narrow(table string) string {
	lines := strings.Split(table, "\n")
	for i, line := range lines {
		lines[i] = strings.Join(strings.Fields(line), " ")
	}
	return strings.Join(lines, "\n")
}

func TestClusterCommandOnAnotherServer(t *testing.T) {
	addr := ports.Reserve(t)
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() {
		served <- redcon.Serve(listener, func(c redcon.Conn, cmd redcon.Command) {
			if string(cmd.Args[1]) == "overview" { // like version 0.1.0
				c.WriteError("ERR unknown subcommand 'overview'. Try MILLRACE HELP.")
				return
			}
			c.WriteError("ERR unknown command 'MILLRACE', with args beginning with: 'nodes' ")
		}, func(redcon.Conn) bool { return true }, nil)
	}()
	var stdout, stderr bytes.Buffer
	code := run([]string{"cluster", "status", "--addr", addr}, commandSet{}, &stdout, &stderr)
	if code != 1 || !strings.Contains(stderr.String(), "the server is not a Millrace node with cluster support") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
	if code := run([]string{"top", "--once", "--addr", addr}, commandSet{}, &stdout, &stderr); code != 1 || !strings.Contains(stderr.String(), "the node runs an older version") {
		t.Errorf("top: exit code %d: %s", code, &stderr)
	}
	listener.Close()
	<-served
	stderr.Reset()
	if code := run([]string{"cluster", "status", "--addr", addr}, commandSet{}, &stdout, &stderr); code != 1 || !strings.Contains(stderr.String(), "connection refused") {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
}

// If a node does not reply, the error warns that the command may still take effect.
func TestClusterCommandGivesUpInTime(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close() // accepts connections but never replies
	for name, want := range map[string]string{
		"cluster snapshot": "timed out waiting for a reply: the command may still take effect; check with millrace cluster status",
		"cluster status":   "timed out waiting for a reply: the node is overloaded, or has not reached a quorum of its cluster",
		"top --password x": "timed out waiting for a reply: the node is overloaded, or has not reached a quorum of its cluster",
		"backup --to -":    "timed out waiting for a reply: the node is overloaded, or has not reached a quorum of its cluster",
	} {
		var stdout, stderr bytes.Buffer
		code := run(append(strings.Fields(name), "--wait", "50ms", "--addr", listener.Addr().String()), commandSet{}, &stdout, &stderr)
		if code != 1 || !strings.Contains(stderr.String(), want) {
			t.Errorf("%s: exit code %d: %s", name, code, &stderr)
		}
	}
}

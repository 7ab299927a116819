package workers

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// link is a proxy between a driver and the server.
type link struct {
	tls        *tls.Config // nil for plain connections
	slow       bool        // the replies of all connections share 1 MB/s
	mutesAfter string      // a connection gets no more replies once it has sent this command

	lacksOption string       // a command with this word fails, as on a server that does not know it
	rejections  atomic.Int64 // of such commands

	info     func(n int64) string // if set, returns the reply to the nth INFO
	infos    atomic.Int64
	commands atomic.Int64 // all but INFO, and CLIENT, which redis-py sends when it connects

	// node is the number of the node that new connections reach. The earlier nodes have lost their quorum.
	node    atomic.Int64
	sending sync.Mutex
	lookups atomic.Int64 // the XQ.JOB commands that have passed

	successors atomic.Int64 // the commands with EXCEPT

	mu       sync.Mutex
	timeouts map[string]int // how many more commands of each name fail like a cold read that times out
}

func (l *link) timesOut(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timeouts[name] == 0 {
		return false
	}
	l.timeouts[name]--
	return true
}

// failWith returns a command whose reply is that error.
func failWith(text string) []byte {
	return resptest.Encode([]string{"EVAL", "return redis.error_reply(ARGV[1])", "0", text})
}

// hasWord reports whether an encoded command has an argument, in any case.
func hasWord(command []byte, word string) bool {
	return bytes.Contains(bytes.ToUpper(command), []byte("\n"+word+"\r"))
}

// connectThrough makes the next processes use a link.
func (q *queue) connectThrough(l *link) {
	t := q.t
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	t.Cleanup(func() { listener.Close() })
	q.settings.URL = "redis://" + listener.Addr().String()
	if l.tls != nil {
		listener = tls.NewListener(listener, l.tls)
		q.settings.URL = strings.Replace(q.settings.URL, "redis://127.0.0.1", "rediss://localhost", 1)
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go l.serve(conn, q.addr)
		}
	}()
}

func (l *link) serve(conn net.Conn, addr string) {
	defer conn.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	var muted atomic.Bool
	go l.copyReplies(conn, server, &muted)
	node, in := l.node.Load(), bufio.NewReader(conn)
	var inTransaction, timedOut bool
	for {
		command, err := resptest.Read(in)
		if err != nil {
			return
		}
		encoded := command.Append(nil)
		name := strings.ToUpper(command.Word(0))
		if name != "INFO" && name != "CLIENT" {
			l.commands.Add(1)
		}
		if l.info != nil && strings.EqualFold(command.Word(0), "INFO") {
			encoded = resptest.Encode([]string{"ECHO", l.info(l.infos.Add(1))})
		}
		if hasWord(encoded, "EXCEPT") {
			l.successors.Add(1)
		}
		if l.lacksOption != "" && hasWord(encoded, l.lacksOption) {
			l.rejections.Add(1)
			encoded = failWith("ERR syntax error")
		}
		if node != l.node.Load() {
			encoded = failWith("CLUSTERDOWN no quorum")
		}
		// A node loads cold entries before it runs a transaction, so no later command of one succeeds.
		inTransaction = (inTransaction || name == "MULTI") && name != "EXEC"
		if timedOut = (timedOut && inTransaction) || l.timesOut(name); timedOut {
			encoded = failWith("TRYAGAIN cannot read cold entries: the disk does not respond")
		}
		if strings.EqualFold(command.Word(0), "XQ.JOB") {
			l.lookups.Add(1)
		}
		if strings.EqualFold(command.Word(0), l.mutesAfter) {
			muted.Store(true)
		}
		if _, err := server.Write(encoded); err != nil {
			return
		}
	}
}

func (l *link) copyReplies(to io.WriteCloser, from io.Reader, muted *atomic.Bool) {
	defer to.Close()
	buffer := make([]byte, 16<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if l.slow {
			l.sending.Lock()
			time.Sleep(time.Duration(n) * time.Microsecond)
			l.sending.Unlock()
		}
		if !muted.Load() {
			_, _ = to.Write(buffer[:n]) // serve notices a closed connection
		}
	}
}

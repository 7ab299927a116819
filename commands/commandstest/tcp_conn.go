package commandstest

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// tcpConn is a Conn to a server. It tracks the replies that CLIENT REPLY suppresses, and blocked commands.
type tcpConn struct {
	s         *TCP
	conn      net.Conn
	r         *bufio.Reader
	off, skip bool // suppressed by CLIENT REPLY: all replies, the next one
	queues    bool // in a transaction, where CLIENT REPLY suppresses nothing
}

// Close implements Conn.
func (c *tcpConn) Close() error { return c.conn.Close() }

// Do implements Conn.
func (c *tcpConn) Do(args [][]byte) ([]byte, error) {
	if err := c.Send([][][]byte{args}); err != nil {
		return nil, err
	}
	switch {
	case c.silenced(args):
		return c.read(silence)
	case !mayWait(args):
		return c.read(replyTimeout)
	}
	return c.await()
}

// DoOrWait implements Waiter.
func (c *tcpConn) DoOrWait(args [][]byte) ([]byte, error) {
	if err := c.Send([][][]byte{args}); err != nil {
		return nil, err
	}
	if c.silenced(args) {
		return c.read(silence)
	}
	return c.await()
}

// await returns the reply to the command just sent, or nil if the command waits.
func (c *tcpConn) await() ([]byte, error) {
	c.s.waiting[c] = true
	reply, err := c.replyOrWait()
	if reply != nil || err != nil {
		delete(c.s.waiting, c)
	}
	return reply, err
}

// Send implements Pipeliner.
func (c *tcpConn) Send(commands [][][]byte) error {
	_, err := c.conn.Write(resptest.Encode(commands...))
	return err
}

// Next implements Pipeliner.
func (c *tcpConn) Next() ([]byte, error) { return c.read(replyTimeout) }

// Answered implements Pipeliner. After a CLIENT command the reply may be missing, because
// of CLIENT REPLY.
func (c *tcpConn) Answered(args [][]byte) bool {
	return !c.off && !c.skip && !mayWait(args) && !bytes.EqualFold(args[0], []byte("client"))
}

// replyOrWait returns a reply, or nil once the server counts c among its blocked clients. It polls for both alternately, because a
// reply may arrive just after a read timed out, and the count then never includes c.
func (c *tcpConn) replyOrWait() ([]byte, error) {
	blocked := len(c.s.waiting)
	for deadline := time.Now().Add(replyTimeout); ; {
		if reply, err := c.read(silence); reply != nil || err != nil {
			return reply, err
		}
		info, err := c.s.info("clients")
		if err != nil || strings.Contains(info, blockedClients(blocked)) {
			return nil, err
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("neither a reply nor %d blocked clients: %s", blocked, info)
		}
		// A timer, or the command of c, may have unblocked another connection whose reply is still unread.
		blocked = 0
		for other := range c.s.waiting {
			if other == c || !other.hasReply() {
				blocked++
			}
		}
	}
}

// hasReply reports whether a reply is ready to be read. A push message is not a reply.
func (c *tcpConn) hasReply() bool {
	if c.conn.SetReadDeadline(time.Now().Add(silence)) != nil {
		return false
	}
	head, err := c.r.Peek(1)
	return err == nil && head[0] != '>'
}

// silenced reports whether CLIENT REPLY suppresses the reply of this command.
func (c *tcpConn) silenced(args [][]byte) bool {
	mode := ""
	switch strings.ToLower(string(args[0])) {
	case "multi":
		c.queues = true
	case "exec", "discard", "reset":
		c.queues = false
	}
	switch {
	case c.queues:
	case len(args) == 3 && bytes.EqualFold(args[0], []byte("client")) && bytes.EqualFold(args[1], []byte("reply")):
		mode = strings.ToLower(string(args[2]))
	case len(args) == 1 && bytes.EqualFold(args[0], []byte("reset")):
		mode = "on"
	}
	silent := c.off || c.skip
	c.skip = false
	switch mode {
	case "on":
		c.off = false
		return false
	case "off":
		c.off = true
		return true
	case "skip":
		c.skip = !c.off
		return true
	}
	return silent
}

// shortWait is the shortest timeout, in ms, that a transcript treats as blocking. With a shorter timeout, the reply is awaited like
// any other.
const shortWait = 1000

// mayWait reports whether a command may block forever, or for at least shortWait.
func mayWait(args [][]byte) bool {
	var seconds []byte
	switch strings.ToLower(string(args[0])) {
	case "blpop", "brpop", "blmove", "brpoplpush", "bzpopmin", "bzpopmax":
		seconds = args[len(args)-1]
	case "blmpop", "bzmpop":
		seconds = args[min(1, len(args)-1)]
	}
	if seconds != nil {
		s, err := strconv.ParseFloat(string(seconds), 64)
		return err == nil && (s == 0 || s*1000 >= shortWait)
	}
	for i, a := range args {
		if bytes.EqualFold(a, []byte("block")) && i+1 < len(args) {
			ms, err := strconv.Atoi(string(args[i+1]))
			return err == nil && (ms == 0 || ms >= shortWait)
		}
	}
	return false
}

// Receive implements Conn.
func (c *tcpConn) Receive() ([]byte, error) {
	if !c.s.waiting[c] {
		return c.read(silence)
	}
	return c.await()
}

func (c *tcpConn) roundTrip(args ...string) ([]byte, error) {
	list := make([][]byte, len(args))
	for i, a := range args {
		list[i] = []byte(a)
	}
	return c.Do(list)
}

// read reads one reply. It returns nil if none comes in time.
func (c *tcpConn) read(timeout time.Duration) ([]byte, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if _, err := c.r.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) && timeout == silence {
		return nil, nil
	}
	if err := c.conn.SetReadDeadline(time.Now().Add(replyTimeout)); err != nil {
		return nil, err
	}
	f, err := resptest.Read(c.r)
	if err != nil {
		return nil, err
	}
	return f.Append(nil), nil
}

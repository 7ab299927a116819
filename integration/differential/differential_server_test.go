package differential

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/resp/wire"
)

// diffServer is a server together with the connections of a scenario.
type diffServer struct {
	addr    string
	target  *commandstest.TCP // empties the server between scenarios
	control *diffConn
	protos  []wire.Proto
	conns   []*diffConn

	isMillrace bool
}

func newDiffServer(addr string) (*diffServer, error) {
	s := &diffServer{addr: addr}
	var err error
	s.target, err = commandstest.DialTarget(addr)
	if err == nil {
		s.control, err = newDiffConn(addr, wire.RESP2)
	}
	return s, err
}

func (s *diffServer) close() {
	for _, sp := range s.conns {
		sp.Close()
	}
	s.control.Close()
	s.target.Close()
}

// reset closes the connections, empties the server and opens new connections.
func (s *diffServer) reset(protos []wire.Proto) error {
	for _, sp := range s.conns {
		sp.Close()
	}
	s.conns = nil
	conn, err := s.target.Reset(wire.RESP2)
	if err != nil {
		return err
	}
	conn.Close()
	if _, err := s.control.Ask("SCRIPT", "FLUSH"); err != nil {
		return err
	}
	s.protos = protos
	for _, proto := range protos {
		sp, err := newDiffConn(s.addr, proto)
		if err != nil {
			return err
		}
		s.conns = append(s.conns, sp)
	}
	return nil
}

// send sends a pipeline, split as the turn specifies. It returns one line per reply, followed by the connection's messages.
func (s *diffServer) send(t turn) (lines []string, err error) {
	sp := s.conns[t.conn]
	if sp.ended {
		if sp, err = newDiffConn(s.addr, s.protos[t.conn]); err != nil {
			return nil, err
		}
		s.conns[t.conn] = sp
	}
	if err := s.write(sp, t); err != nil {
		return nil, err
	}
	for _, u := range t.cmds {
		frames, err := s.receive(sp, u)
		for _, f := range frames {
			if u.args != nil {
				f = normalised(u.args, f)
			}
			lines = append(lines, fmt.Sprintf("%.200q: %v", u.args, f))
		}
		if err != nil {
			return lines, fmt.Errorf("%q: %w", u.args, err)
		}
		if sp.waits != nil {
			lines = append(lines, "...")
		}
	}
	return s.withMessages(sp, lines)
}

// withMessages appends the messages that a connection has received. Messages are compared separately, because a message that a
// connection triggers itself follows the reply in Millrace but precedes it in Redis 7.0. The reply to a PING shows that the last
// message has arrived. A transaction would queue the PING, so its messages are collected later.
func (s *diffServer) withMessages(sp *diffConn, lines []string) ([]string, error) {
	if sp.multi || sp.waits != nil {
		return lines, nil
	}
	if (sp.subscribed() || sp.listened) && !sp.ended {
		if _, err := sp.Ask("PING"); err != nil {
			return lines, err
		}
	}
	sortMatches(sp.Messages)
	for _, m := range sp.Messages {
		lines = append(lines, m.String())
	}
	sp.Messages, sp.listened = nil, false
	return lines, nil
}

func (s *diffServer) write(sp *diffConn, t turn) error {
	ids := make([]string, len(s.conns))
	for i, other := range s.conns {
		ids[i] = other.ID
	}
	text := ""
	for _, u := range t.cmds {
		text += u.bytes(ids)
	}
	from := 0
	for _, part := range append(slices.Clone(t.write), 1) {
		to := int(part * float64(len(text)))
		if to > from {
			if _, err := io.WriteString(sp, text[from:to]); err != nil {
				return nil // the connection is closed; the received frames explain why
			}
		}
		from = max(from, to)
	}
	return nil
}

func (s *diffServer) receive(sp *diffConn, u clientInput) ([]*resptest.Frame, error) {
	switch {
	case u.ends:
		return sp.receiveAll()
	case u.args == nil:
		return nil, nil // an empty request
	}
	waiting := 1
	for _, other := range s.conns {
		if other.waits != nil {
			waiting++
		}
	}
	return sp.receive(u.args, func() (bool, error) {
		n, err := s.blockedClients()
		return n == waiting, err
	})
}

func (s *diffServer) blockedClients() (n int, err error) {
	f, err := s.control.Ask("INFO", "clients")
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(f.Text, "\nblocked_clients:")
	_, err = fmt.Sscan(rest, &n)
	return n, err
}

// others returns the replies of the connections that were blocked. It waits until each has its reply, or the server reports that it is
// still blocked.
func (s *diffServer) others() (lines []string, err error) {
	for end := time.Now().Add(waittest.Patience); ; {
		waiting, some := 0, false
		for i, sp := range s.conns {
			if sp.waits == nil {
				continue
			}
			some = true
			f, err := sp.arrived()
			if err != nil {
				return lines, fmt.Errorf("connection %c: %w", 'A'+i, err)
			}
			if f == nil {
				waiting++
				continue
			}
			lines = append(lines, fmt.Sprintf("%c< %v", 'A'+i, normalised(sp.waits, f)))
			sp.waits = nil
		}
		if !some {
			break
		}
		n, err := s.blockedClients()
		if err != nil {
			return lines, err
		}
		if n == waiting {
			break
		}
		if time.Now().After(end) {
			return lines, fmt.Errorf("%d connections wait, the server says %d", waiting, n)
		}
	}
	slices.Sort(lines)
	return lines, nil
}

// late returns the replies of blocked clients that were served only after the call to others. A blocked client that becomes ready
// after one log entry is served by the next, and may leave entries for the next blocked client. late therefore writes twice to the
// partition of every blocked client.
func (s *diffServer) late() ([]string, error) {
	if _, err := s.control.Ask("SELECT", "15"); err != nil { // no scenario uses database 15
		return nil, err
	}
	for range 2 * len(s.conns) {
		if _, err := s.control.Ask("SET", "late", ""); err != nil {
			return nil, err
		}
	}
	return s.others()
}

// apart gives every command its own turn while a connection is blocked. Redis checks blocked clients after every command. In Millrace
// most blocked clients see only the state after a whole log entry, which may contain all writes of a pipeline
// (contributing/architecture.md, "Blocking reads").
func (s *diffServer) apart(t turn) []turn {
	if !slices.ContainsFunc(s.conns, func(sp *diffConn) bool { return sp.waits != nil }) {
		return []turn{t}
	}
	var all []turn
	for _, u := range t.cmds {
		all = append(all, turn{conn: t.conn, cmds: []clientInput{u}, write: t.write})
	}
	return all
}

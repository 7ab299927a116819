package resp

// This is a white-box test, because there is no other way to observe what a client was sent before the next sweep.

import (
	"bytes"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
)

// openNode is a node without a password.
type openNode struct {
	commands.Node
	full bool // out of memory
}

func (n openNode) OutOfMemory(int64) bool { return n.full }

func (openNode) Users() *commands.Users { return commands.NewUsers(commandstest.Table()) }

func serverWith(t *testing.T, kind ListenerKind, output OutputLimit) *Server {
	t.Helper()
	limits := DefaultLimits()
	limits.Output = output
	srv, err := NewServer(Options{Listener: kind, Loops: 1, Limits: limits}, commandstest.Table(), openNode{}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(srv.discardFrontends)
	return srv
}

// pipeOf returns a redcon connection of srv, and its client's end.
func pipeOf(srv *Server) (*redconConn, net.Conn) {
	served, client := net.Pipe()
	return newRedconConn(srv.frontends[0].(*redconFrontend), served), client
}

func (s *Session) append(b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replies.out.add(b)
}

func (s *Session) cutOff() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replies.aborted
}

// A client that catches up between sweeps is never disconnected, even if every sweep finds it above the limit.
func TestSoftLimitSparesClientsThatCatchUpBetweenSweeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		output := OutputLimit{Soft: 64 << 10, SoftFor: time.Second}
		c, client := pipeOf(serverWith(t, ListenerRedcon, output))
		defer client.Close()
		message := bytes.Repeat([]byte{'x'}, 1<<20)
		got := make([]byte, len(message))
		c.session.append(message)
		go c.write()
		for range 10 {
			time.Sleep(sweepEvery) // fake time in the synctest bubble
			c.sweep()
			if c.session.cutOff() {
				t.Fatal("cut off")
			}
			if _, err := io.ReadFull(client, got[:len(got)-1]); err != nil {
				t.Fatal(err)
			}
			c.session.append(message) // before the write of the last byte completes
			if _, err := io.ReadFull(client, got[:1]); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A client that reads but never gets below the limit is disconnected after SoftFor.
func TestSoftLimitCutsClientsThatNeverCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		output := OutputLimit{Soft: 64 << 10, SoftFor: time.Second}
		c, client := pipeOf(serverWith(t, ListenerRedcon, output))
		message := bytes.Repeat([]byte{'x'}, 1<<20)
		c.session.append(message)
		go c.write()
		sweeps := 0
		for ; !c.session.cutOff(); sweeps++ {
			if sweeps == 3 {
				t.Fatal("not cut off")
			}
			c.session.append(message)
			if _, err := io.ReadFull(client, make([]byte, len(message))); err != nil {
				t.Fatal(err)
			}
			time.Sleep(sweepEvery)
			c.sweep()
		}
		if sweeps != 3 {
			t.Errorf("cut off at sweep %d", sweeps)
		}
		client.Close()
	})
}

// A client that keeps sending without reading may run ahead after a tick. Once its replies reach the limit, it has a minute to read.
// The limit is low before authentication, because anyone can connect.
func TestClientThatSendsMoreAndTakesNothing(t *testing.T) {
	for _, row := range []struct {
		name         string
		full, nobody bool
		limit        OutputLimit
		first, then  int // unsent bytes at which the client is throttled
	}{
		{name: "it may have much", first: 1 << 20, then: 512 << 20},
		{name: "up to its limit", limit: OutputLimit{Hard: 64 << 20}, first: 1 << 20, then: 64<<20 + 1},
		{name: "without memory", full: true, first: 1 << 20, then: 1 << 20},
		{name: "without a login", nobody: true, limit: OutputLimit{Hard: 1 << 30}, first: 16 << 10, then: 16 << 10},
	} {
		t.Run(row.name, func(t *testing.T) {
			srv := serverWith(t, ListenerRedcon, row.limit)
			srv.node = openNode{full: row.full}
			c, client := pipeOf(srv)
			defer client.Close()
			s := c.session
			if row.nobody {
				s.Login(nil)
			}
			for range 32 {
				s.append(make([]byte, 64<<10))
			}
			now := time.Now()
			s.checkNotReading(now)
			if at := s.throttleAtLocked(); at != row.first {
				t.Errorf("held back at %d bytes at first", at)
			}
			s.checkNotReading(now.Add(tick))
			if at := s.throttleAtLocked(); at != row.then {
				t.Errorf("held back at %d bytes then", at)
			}
			s.checkNotReading(now.Add(maxNotReading - tick))
			if s.cutOff() {
				t.Error("cut off early")
			}
			s.checkNotReading(now.Add(maxNotReading))
			if s.cutOff() != (row.first == row.then) {
				t.Errorf("cut off: %v", s.cutOff())
			}
			if unread := srv.options.Unread.Load(); (unread == 0) != s.cutOff() {
				t.Errorf("%d bytes count as unread", unread)
			}
		})
	}
}

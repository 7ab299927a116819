package failover_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/failover"
)

// The check for leaks tests invariant 5.
func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	goleak.VerifyTestMain(m)
}

// fake is a server that sends the same reply to every command. An empty reply makes it seem frozen.
type fake struct {
	addr            string
	reply           atomic.Value
	commands, conns atomic.Int64
}

const pong = "+PONG\r\n"

func startFake(t *testing.T, reply string) *fake {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { l.Close() })
	f := &fake{addr: l.Addr().String()}
	f.reply.Store(reply)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			f.conns.Add(1)
			go f.serve(conn)
		}
	}()
	return f
}

func (f *fake) serve(conn net.Conn) {
	defer conn.Close()
	for in := resptest.NewConn(conn); ; {
		if _, err := in.Receive(); err != nil {
			return
		}
		f.commands.Add(1)
		fmt.Fprint(conn, f.reply.Load())
	}
}

// naming returns the reply of a Sentinel whose master is f.
func naming(f *fake) string { return "*2\r\n+" + strings.Replace(f.addr, ":", "\r\n+", 1) + "\r\n" }

// dial returns a connection, which must lead to want.
func dial(t *testing.T, d *failover.Dialer, want *fake) net.Conn {
	t.Helper()
	conn := must.Get(d.Dial(t.Context()))(t)
	t.Cleanup(func() { conn.Close() })
	if got := conn.RemoteAddr().String(); got != want.addr {
		t.Fatalf("connected to %s, want %s", got, want.addr)
	}
	return conn
}

func isReusable(conn net.Conn) bool {
	_, err := conn.(syscall.Conn).SyscallConn()
	return err == nil
}

func TestReadOnAFrozenNodeIsInterrupted(t *testing.T) {
	t.Parallel()
	for _, master := range []string{"", "mymaster"} {
		t.Run("master="+master, func(t *testing.T) {
			t.Parallel()
			old, next := startFake(t, pong), startFake(t, pong)
			first, second := old, next
			if master != "" {
				first, second = startFake(t, naming(old)), startFake(t, naming(old))
			}
			d := failover.New(failover.Options{Addrs: []string{first.addr, second.addr}, Master: master})
			conn := dial(t, d, old)
			first.reply.Store("")
			if master != "" {
				second.reply.Store(naming(next))
			}
			if _, err := io.ReadAll(conn); err == nil || isReusable(conn) {
				t.Errorf("the connection is still usable after the error %v", err)
			}
			dial(t, d, next)
		})
	}
}

func TestConnectionsOutliveTheSentinels(t *testing.T) {
	t.Parallel()
	node := startFake(t, pong)
	sentinel := startFake(t, naming(node))
	d := failover.New(failover.Options{Addrs: []string{sentinel.addr}, Master: "mymaster"})
	conn := dial(t, d, node)
	sentinel.reply.Store("-ERR broken\r\n")
	waittest.Until(t, "a check has failed", func() bool { return sentinel.commands.Load() >= 3 })
	if !isReusable(conn) {
		t.Error("the connection was given up")
	}
	dial(t, d, node)
}

func TestDialsAndChecksShareRequests(t *testing.T) {
	t.Parallel()
	node := startFake(t, pong)
	sentinel := startFake(t, naming(node))
	d := failover.New(failover.Options{Addrs: []string{sentinel.addr}, Master: "mymaster"})
	var dials sync.WaitGroup
	for range 20 {
		dials.Go(func() {
			conn, err := d.Dial(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { conn.Close() })
		})
	}
	dials.Wait()
	waittest.Until(t, "two checks have run", func() bool { return sentinel.commands.Load() >= 3 })
	if n := sentinel.conns.Load(); n != 2 {
		t.Errorf("the Sentinel has had %d connections, want one for the dials and one for the checks", n)
	}
}

func TestSuspectedSentinelIsAskedLast(t *testing.T) {
	t.Parallel()
	old, next := startFake(t, pong), startFake(t, pong)
	stale, informed := startFake(t, naming(old)), startFake(t, naming(next))
	d := failover.New(failover.Options{Addrs: []string{stale.addr, informed.addr}, Master: "mymaster"})
	conn := dial(t, d, old)
	d.Suspect()
	dial(t, d, next)
	if isReusable(conn) {
		t.Error("a connection to the old master is reused")
	}
}

func TestLoadingNodeIsSkipped(t *testing.T) {
	t.Parallel()
	loading, ready := startFake(t, "-LOADING wait\r\n"), startFake(t, pong)
	dial(t, failover.New(failover.Options{Addrs: []string{loading.addr, ready.addr}}), ready)
}

func TestErrorIsPermanentOnlyIfAllSentinelsAgree(t *testing.T) {
	t.Parallel()
	unknown := startFake(t, "*-1\r\n").addr
	for other, want := range map[string]messaging.Class{
		startFake(t, "-NOAUTH log in\r\n").addr: messaging.Hopeless,
		startFake(t, "").addr:                   messaging.Blameless,
		ports.Reserve(t):                        messaging.Blameless,
	} {
		_, err := failover.New(failover.Options{Addrs: []string{unknown, other}, Master: "mymaster"}).Dial(t.Context())
		if got := messaging.Classify(err); got != want || !strings.Contains(err.Error(), other) {
			t.Errorf("%v has class %d, want %d and the address %s", err, got, want, other)
		}
	}
}

package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc/codes"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// echoNode is a node that replies to each command with its last argument. It never replies to "stuck", and closes the connection on
// "end". It adds an unsolicited reply after "twice".
type echoNode struct {
	dialed   atomic.Int32
	open     atomic.Int32
	changes  atomic.Uint64 // returned by UserChanges
	loginErr error         // returned by CheckLogin
	checked  atomic.Int32
	mute     atomic.Bool // every command is treated as "stuck"
}

func (e *echoNode) Serves() bool           { return true }
func (e *echoNode) IsHost(string) bool     { return true }
func (e *echoNode) WantsCertificate() bool { return false }
func (e *echoNode) UserChanges() uint64    { return e.changes.Load() }

func (e *echoNode) May(string, string, [][]byte) bool { return true }

func (e *echoNode) CheckLogin(context.Context, net.Addr, net.Addr, string, string) error {
	e.checked.Add(1)
	if e.loginErr != nil {
		time.Sleep(time.Second)
	}
	return e.loginErr
}

func (e *echoNode) Dial(context.Context, net.Addr, net.Addr) (net.Conn, error) {
	e.dialed.Add(1)
	e.open.Add(1)
	served, client := net.Pipe()
	go func() {
		defer e.open.Add(-1)
		defer served.Close()
		in := bufio.NewReader(served)
		for {
			last, err := lastArgument(in)
			switch {
			case err != nil || last == "end":
				return
			case last == "stuck" || e.mute.Load():
				_, _ = io.Copy(io.Discard, in)
				return
			}
			reply := fmt.Sprintf("$%d\r\n%s\r\n", len(last), last)
			if last == "twice" {
				reply += "-ERR this connection ends\r\n"
			}
			if _, err := io.WriteString(served, reply); err != nil {
				return
			}
		}
	}()
	return client, nil
}

func lastArgument(in *bufio.Reader) (last string, err error) {
	var n, length int
	if _, err = fmt.Fscanf(in, "*%d\r\n", &n); err != nil {
		return "", err
	}
	for range n {
		if _, err = fmt.Fscanf(in, "$%d\r\n", &length); err != nil {
			return "", err
		}
		text := make([]byte, length+2)
		if _, err = io.ReadFull(in, text); err != nil {
			return "", err
		}
		last = string(text[:length])
	}
	return last, nil
}

// callFrom runs a command for a caller at an address.
func callFrom(a *API, host, text string) (string, error) { return runFrom(a, host, "ECHO", text) }

func runFrom(a *API, host, name, text string) (string, error) {
	ctx := context.WithValue(context.Background(), clientKey{}, loopback.Client{From: &net.TCPAddr{IP: net.ParseIP(host), Port: 1}})
	return a.do(ctx, name, text).Text()
}

// pipesOf returns the connections of the caller at an address. It returns a copy, as a closed pipe removes itself from the list.
func pipesOf(a *API, host string) []*pipe {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	c := a.pool.callers[callerKey{host: host}]
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.pipes)
}

// withPool runs a test with a connection pool for a node.
func withPool(t *testing.T, test func(t *testing.T, a *API, node *echoNode)) {
	synctest.Test(t, func(t *testing.T) {
		node := new(echoNode)
		a := &API{pool: pool{node: node, callers: map[callerKey]*caller{}}}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { a.pool.run(ctx) })
		test(t, a, node)
		stop()
		running.Wait()
		synctest.Wait()
		if n := node.open.Load(); n != 0 {
			t.Errorf("%d connections are open after the end", n)
		}
		if _, err := callFrom(a, "127.0.0.1", "late"); !errors.Is(err, loopback.ErrUnavailable) {
			t.Errorf("a call after the end: %v", err)
		}
	})
}

func TestCallsAtTheSameTimeShareAConnection(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, node *echoNode) {
		var calls sync.WaitGroup
		for i := range 5000 {
			calls.Go(func() {
				if got, err := callFrom(a, "127.0.0.1", fmt.Sprint(i)); err != nil || got != fmt.Sprint(i) {
					t.Errorf("call %d got %q, %v", i, got, err)
				}
			})
		}
		calls.Wait()
		if n := node.dialed.Load(); n != 1 {
			t.Errorf("%d connections for one caller", n)
		}
		if _, err := callFrom(a, "127.0.0.2", "x"); err != nil || node.dialed.Load() != 2 {
			t.Errorf("another caller: %v, %d connections", err, node.dialed.Load())
		}
		time.Sleep(3 * idleTimeout)
		synctest.Wait()
		if n := node.open.Load(); n != 0 || len(a.pool.callers) != 0 {
			t.Errorf("%d connections and %d callers are kept without use", n, len(a.pool.callers))
		}
	})
}

// laneCommands has one command for each lane.
var laneCommands = []string{"ECHO", "XRANGE", "XADD"}

func TestAPipeWithAReplyAndNoCommandEnds(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, node *echoNode) {
		for _, name := range laneCommands {
			got, err := runFrom(a, "127.0.0.1", name, "twice")
			synctest.Wait()
			if n := node.open.Load(); got != "twice" || err != nil || n != 0 {
				t.Errorf("%s: %q, %v, with %d open connections", name, got, err, n)
			}
		}
	})
}

func TestAReadOfEntriesDelaysNoOtherCommand(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, _ *echoNode) {
		ctx, stop := context.WithCancel(context.WithValue(t.Context(), clientKey{}, loopback.Client{From: &net.TCPAddr{IP: net.ParseIP("127.0.0.1")}}))
		defer stop()
		go func() { _ = a.do(ctx, "XRANGE", "stuck").Err() }()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(ctx, slowAfter/2)
		defer cancel()
		if err := a.do(ctx, "XADD", "x").Err(); err != nil {
			t.Error(err)
		}
	})
}

// A command that gets no reply, for example because its partition has no leader, does not delay later calls.
func TestAWaitingCallDelaysNoOther(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, node *echoNode) {
		stuck := make(chan error)
		go func() {
			_, err := callFrom(a, "127.0.0.1", "stuck")
			stuck <- err
		}()
		time.Sleep(2 * slowAfter)
		if got, err := callFrom(a, "127.0.0.1", "x"); err != nil || got != "x" {
			t.Errorf("beside it: %q, %v", got, err)
		}
		pipesOf(a, "127.0.0.1")[0].close()
		if err := <-stuck; !errors.Is(err, errUncertain) {
			t.Errorf("a call whose connection has ended: %v", err)
		}
	})
}

// A call whose connection was closed may have been executed. The next call gets a new connection.
func TestACallGoesOnANewConnection(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, _ *echoNode) {
		for _, name := range slices.Repeat(laneCommands, 10) {
			if _, err := runFrom(a, "127.0.0.1", name, "end"); !errors.Is(err, errUncertain) {
				t.Errorf("a call that ends the connection: %v", err)
			}
			synctest.Wait()
			if got, err := runFrom(a, "127.0.0.1", name, "x"); err != nil || got != "x" {
				t.Errorf("the next one: %q, %v", got, err)
			}
		}
	})
}

// A user change may invalidate a login. In-flight calls continue.
func TestLoginIsCheckedAgainAfterAChangeOfUsers(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, node *echoNode) {
		stuck := make(chan error)
		go func() {
			_, err := callFrom(a, "127.0.0.1", "stuck")
			stuck <- err
		}()
		synctest.Wait()
		for range 3 {
			node.changes.Add(1)
			before := node.dialed.Load()
			for range 10 {
				if got, err := callFrom(a, "127.0.0.1", "x"); err != nil || got != "x" {
					t.Errorf("%q, %v", got, err)
				}
			}
			if n := node.dialed.Load() - before; n != 1 {
				t.Errorf("%d connections after a change", n)
			}
		}
		synctest.Wait()
		if n := node.open.Load(); n != 2 {
			t.Errorf("%d connections are open: one waits for a reply, and one is good", n)
		}
		for _, one := range pipesOf(a, "127.0.0.1") {
			one.close()
		}
		if err := <-stuck; !errors.Is(err, errUncertain) {
			t.Errorf("a call that was under way: %v", err)
		}
	})
}

// Otherwise the caller's next call finds an outdated pipe busy, and leaves it open.
func TestACallReturnsOnlyAfterItHasLeftItsPipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{inFlight: make(chan struct{})} // unbuffered, so end blocks where it leaves the pipe
		x := &exchange{cmd: redis.NewCmd(t.Context()), done: make(chan struct{})}
		go p.end(x, nil)
		synctest.Wait()
		if syncx.Closed(x.done) {
			t.Error("the call has returned, but still counts as in flight")
		}
		p.inFlight <- struct{}{}
		<-x.done
	})
}

// The reply to a failed login may be delayed. Calls with the same login wait for it concurrently, and leak no connection or caller.
func TestCallsWithAWrongLoginWaitTogether(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, node *echoNode) {
		node.loginErr = errors.New("WRONGPASS no")
		ctx := context.WithValue(t.Context(), clientKey{}, loopback.Client{From: &net.TCPAddr{}, Login: &loopback.Login{User: "ann"}})
		began := time.Now()
		var calls sync.WaitGroup
		for range 1000 {
			calls.Go(func() {
				if err := a.do(ctx, "ECHO", "x").Err(); code(err) != codes.Unauthenticated {
					t.Errorf("a wrong login: %v", err)
				}
			})
		}
		calls.Wait()
		if took := time.Since(began); took != time.Second || node.checked.Load() != 1 || len(a.pool.callers) != 0 || node.dialed.Load() != 0 {
			t.Errorf("took %s, %d logins, %d connections; %d callers are left", took, node.checked.Load(), node.dialed.Load(), len(a.pool.callers))
		}
	})
}

// Calls wait for the connection that another call is opening. If that call is cancelled, they open one themselves.
func TestCancelledCallFailsNoOtherCall(t *testing.T) {
	withPool(t, func(t *testing.T, a *API, node *echoNode) {
		node.mute.Store(true)
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), clientKey{}, loopback.Client{From: &net.TCPAddr{IP: net.ParseIP("127.0.0.1")}}))
		var calls sync.WaitGroup
		calls.Go(func() {
			if err := a.do(ctx, "ECHO", "x").Err(); !errors.Is(err, context.Canceled) {
				t.Errorf("the cancelled call: %v", err)
			}
		})
		synctest.Wait()
		node.mute.Store(false)
		calls.Go(func() {
			if got, err := callFrom(a, "127.0.0.1", "y"); err != nil || got != "y" {
				t.Errorf("the other call: %q, %v", got, err)
			}
		})
		synctest.Wait()
		cancel()
		calls.Wait()
	})
}

func TestErrorsHaveTheirCodes(t *testing.T) {
	for _, row := range []struct {
		err  error
		want string
	}{
		{redisconn.Error("NOGROUP No such key"), "NOT_FOUND NOGROUP No such key"},
		{redisconn.Error("ERR no such key"), "NOT_FOUND ERR no such key"},
		{redisconn.Error("ERR syntax error"), "INVALID_ARGUMENT ERR syntax error"},
		{redisconn.Error("UNCERTAIN no leader"), "UNKNOWN UNCERTAIN no leader" + retryText},
		{errUncertain, "UNKNOWN UNCERTAIN the node closed the connection, so the outcome is unknown" + retryText},
		{loopback.ErrUnavailable, "UNAVAILABLE  the node is starting or shutting down"},
		{invalid("wrong"), "INVALID_ARGUMENT  wrong"},
		{context.DeadlineExceeded, "DEADLINE_EXCEEDED  context deadline exceeded"},
	} {
		f := failureOf(row.err)
		if got := strings.Join([]string{f.Code, f.GetRedis(), f.Message}, " "); got != row.want {
			t.Errorf("%v: %s, want %s", row.err, got, row.want)
		}
	}
}

package redisconn_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/tidwall/redcon"
	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// scripted connects to a server that sends one reply for each command, and closes the connection at
// the command after the last reply. received closes the connection and returns the commands.
func scripted(replies ...string) (c *redisconn.Conn, received func() []string) {
	served, client := net.Pipe()
	result := make(chan []string)
	go func() {
		var commands []string
		defer func() { result <- commands }()
		defer served.Close()
		in := redcon.NewReader(served)
		for i := 0; ; i++ {
			command, err := in.ReadCommand()
			if err != nil {
				return
			}
			commands = append(commands, string(bytes.Join(command.Args, []byte(" "))))
			if i == len(replies) {
				return
			}
			_, _ = io.WriteString(served, replies[i])
		}
	}()
	c = redisconn.New(client, time.Minute)
	return c, func() []string {
		_ = c.Close()
		return <-result
	}
}

func TestErrorReplyIsNotRetriedAndKeepsTheConnection(t *testing.T) {
	for _, text := range []string{
		"ERR no", "LOADING wait", "READONLY standby", "CLUSTERDOWN no leader", "TRYAGAIN later", "MOVED 1 127.0.0.1:1",
		"UNCERTAIN timeout", "DENIED protected mode", "ERR max number of clients reached",
	} {
		c, received := scripted("-"+text+"\r\n", "-"+text+"\r\n", ":1\r\n", ":2\r\n")
		if err := c.Client.Incr(t.Context(), "a").Err(); redisconn.ReplyOf(err) != text {
			t.Errorf("%s: got %v", text, err)
		}
		pipeline := c.Pipeline()
		failed, next := pipeline.Incr(t.Context(), "b"), pipeline.Incr(t.Context(), "c")
		_, _ = pipeline.Exec(t.Context())
		if redisconn.ReplyOf(failed.Err()) != text || next.Val() != 1 || next.Err() != nil {
			t.Errorf("%s: in a pipeline: %v, %v", text, failed, next)
		}
		if last := c.Client.Incr(t.Context(), "d"); last.Val() != 2 || c.Err() != nil {
			t.Errorf("%s: afterwards: %v, %v", text, last, c.Err())
		}
		if got := received(); !slices.Equal(got, []string{"incr a", "incr b", "incr c", "incr d"}) {
			t.Errorf("%s: the server received %q", text, got)
		}
	}
}

func TestNothingIsSentAfterAFailure(t *testing.T) {
	for name, row := range map[string]struct {
		replies []string
		want    error
	}{
		"closed before the reply": {nil, io.EOF},
		"timeout within a reply":  {[]string{"$5\r\nab"}, os.ErrDeadlineExceeded},
		"unsolicited reply":       {[]string{":1\r\n:2\r\n"}, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, received := scripted(row.replies...)
			if err := c.Do(t.Context(), "INCR", "a").Err(); !errors.Is(err, row.want) || c.Err() == nil {
				t.Errorf("%s: got %v, and Err returns %v", name, err, c.Err())
			}
			if err := c.Do(t.Context(), "INCR", "b").Err(); !errors.Is(err, redisconn.ErrClosed) {
				t.Errorf("%s: the next command: %v", name, err)
			}
			if got := received(); !slices.Equal(got, []string{"INCR a"}) {
				t.Errorf("%s: the server received %q", name, got)
			}
		})
	}
}

func TestSubscriptionUsesTheAuthenticatedConnection(t *testing.T) {
	c, received := scripted("+OK\r\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$2\r\nhi\r\n")
	c.Do(t.Context(), "AUTH", "ann", "")
	if m, err := c.Subscribe(t.Context(), "c").ReceiveMessage(t.Context()); err != nil || m.Payload != "hi" {
		t.Errorf("got %v, %v", m, err)
	}
	if got := received(); !slices.Equal(got, []string{"AUTH ann ", "subscribe c"}) {
		t.Errorf("the server received %q", got)
	}
}

func TestCloseInterruptsACommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, received := scripted("*1\r\n")
		defer received()
		c.SetTimeout(0)
		time.AfterFunc(time.Hour, func() { _ = c.Close() })
		if err := c.Do(t.Context(), "BLPOP", "a", 0).Err(); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("got %v", err)
		}
	})
}

func TestNullIsNotAnErrorReply(t *testing.T) {
	if err := redisconn.Value(nil).Err(); err != redis.Nil || redisconn.IsReply(err) {
		t.Errorf("got %v", err)
	}
}

// The caller may then send the command on a new connection.
func TestCommandIsNotSentIfTheServerHasClosedAnIdleConnection(t *testing.T) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	served, file := os.NewFile(uintptr(fds[0]), "served"), os.NewFile(uintptr(fds[1]), "client")
	defer file.Close()
	client, err := net.FileConn(file)
	if err != nil {
		t.Fatal(err)
	}
	c := redisconn.New(client, time.Minute)
	defer c.Close()
	_, _ = served.WriteString("+PONG\r\n")
	if err := errors.Join(c.Client.Ping(t.Context()).Err(), served.Close()); err != nil {
		t.Fatal(err)
	}
	if err := c.Client.Incr(t.Context(), "a").Err(); !errors.Is(err, redisconn.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

func TestLargeValuePassesASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		served, client := net.Pipe()
		c := redisconn.New(client, 5*time.Second)
		written := make(chan error, 1)
		go func() {
			defer c.Close()
			written <- redisconn.NewDuplex(c).Write(make([]byte, 4<<20))
		}()
		for err := error(nil); err == nil; time.Sleep(time.Second) {
			_, err = io.CopyN(io.Discard, served, 100_000)
		}
		if err := <-written; err != nil {
			t.Error(err)
		}
	})
}

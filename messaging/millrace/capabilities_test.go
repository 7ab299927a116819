package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// openScripted returns a broker whose server sends what reply returns for the name of each command,
// in lower case. It rejects HELLO, with which go-redis opens a connection.
func openScripted(t *testing.T, reply func(command string) string) *millrace.Broker {
	serve := func(conn net.Conn) {
		defer conn.Close()
		for in := resptest.NewConn(conn); ; {
			command, err := in.Receive()
			if err != nil {
				return
			}
			if name := strings.ToLower(fmt.Sprint(command.([]any)[0])); name == "hello" {
				fmt.Fprint(conn, "-ERR unknown command\r\n")
			} else {
				fmt.Fprint(conn, reply(name)+"\r\n")
			}
		}
	}
	b := millrace.New(redis.NewClient(&redis.Options{
		Addr: "127.0.0.1:0", MaxRetries: -1, Protocol: 2, DisableIdentity: true,
		Dialer: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go serve(server)
			return client, nil
		},
	}))
	t.Cleanup(func() { b.Close() })
	return b
}

func infoReply(fields ...string) string {
	text := "redis_version:8.6.0\r\n" + strings.Join(fields, "\r\n")
	return fmt.Sprintf("$%d\r\n%s", len(text), text)
}

func TestLowerLevelFailsWithTheRemedy(t *testing.T) {
	t.Parallel()
	for server, info := range map[string]string{
		"no level":      infoReply("millrace_version:0.1.0"),
		"older version": infoReply("millrace_version:0.7.0", "millrace_level:7"),
		"lower level":   infoReply("millrace_version:0.8.0", "millrace_level:7"),
	} {
		b := openScripted(t, func(command string) string {
			switch command {
			case "info":
				return info
			case "ping":
				return "+PONG"
			}
			t.Errorf("%s: the broker sent %s", server, command)
			return "-ERR unknown command"
		})
		ctx, m := t.Context(), messaging.Message{Topic: "jobs", ID: "1"}
		for call, err := range map[string]error{
			"Publish":   (&messaging.Producer{Broker: b}).Publish(ctx, m),
			"Run":       (&messaging.Consumer{Broker: b, Topics: []string{"jobs"}, Group: "g", Handler: echo}).Run(ctx),
			"Configure": b.Configure(ctx, "jobs", millrace.TopicSettings{MaxLen: 1}),
			"Schedule":  b.Schedule(ctx, "daily", messaging.Timing{Every: time.Hour}, m),
			"AddEntry":  errorOf(b.AddEntry(ctx, millrace.Entry{Topic: "jobs", ID: "1"})),
			"Redrive":   errorOf(b.Redrive(ctx, "jobs", "g")),
			"Job":       errorOf(b.Job(ctx, "jobs", "g", "1-0")),
			"AwaitJob":  errorOf(b.AwaitJob(ctx, "jobs", "g", "1-0")),
			"AbortJob":  errorOf(b.AbortJob(ctx, "jobs", "g", "1-0")),
			"CountJobs": errorOf(b.CountJobs(ctx, "jobs", "g")),
		} {
			const remedy = "upgrade the server to 0.8.0 or later, and run millrace cluster upgrade"
			if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), remedy) {
				t.Errorf("%s: %s returned %v, want the remedy", server, call, err)
			}
			if messaging.Classify(err) != messaging.Hopeless {
				t.Errorf("%s: the error of %s is not permanent: %v", server, call, err)
			}
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestLevelOfAStartingNodeIsNotFinal(t *testing.T) {
	t.Parallel()
	replaying := infoReply("millrace_version:0.8.0", "millrace_level:1")
	replies := make(chan string, 6)
	for _, reply := range []string{
		replaying, "-LOADING Millrace is starting",
		replaying, "+PONG", infoReply("millrace_version:0.8.0", "millrace_level:8"), ":1",
	} {
		replies <- reply
	}
	close(replies)
	b := openScripted(t, func(string) string { return <-replies })
	err := b.CancelSchedule(t.Context(), "jobs", "daily")
	if !errcode.Is(err, errcode.Loading) || messaging.Classify(err) == messaging.Hopeless {
		t.Fatalf("got %v, want a transient LOADING error", err)
	}
	must.OK(t, b.CancelSchedule(t.Context(), "jobs", "daily"))
}

// The fallback for Redis would keep no order of keys, and trim unread messages.
func TestOldServerWithoutINFOIsNotMistakenForRedis(t *testing.T) {
	t.Parallel()
	b := openScripted(t, func(command string) string {
		switch command {
		case "info":
			return "-NOPERM User shop has no permissions to run the 'info' command"
		case "millrace":
			return "-ERR wrong number of arguments for 'millrace' command"
		}
		return "-ERR unknown command '" + command + "'"
	})
	err := b.Configure(t.Context(), "jobs", millrace.TopicSettings{MaxLen: 1})
	if messaging.Classify(err) != messaging.Hopeless || !strings.Contains(err.Error(), "xq.layout") {
		t.Errorf("got %v, want the server's permanent error for XQ.LAYOUT", err)
	}
}

func TestUserWithoutINFOIsServed(t *testing.T) {
	t.Parallel()
	for server, row := range map[string]struct {
		url       func(*testing.T) string
		schedules bool
	}{
		"Millrace": {func(t *testing.T) string { return millracetest.Run(t).URL() }, true},
		"Redis":    {func(t *testing.T) string { return redistest.StartURL(t) }, false},
	} {
		t.Run(server, func(t *testing.T) {
			b := openAs(t, row.url(t), "~* +@stream +@transaction +@connection -@dangerous")
			m := messaging.Message{Topic: "jobs", ID: "1"}
			must.OK(t, b.Publish(t.Context(), m))
			err := b.Schedule(t.Context(), "daily", messaging.Timing{Every: time.Hour}, m)
			if row.schedules {
				must.OK(t, err)
			} else if !errors.Is(err, errors.ErrUnsupported) {
				t.Errorf("Schedule returned %v, want ErrUnsupported", err)
			}
		})
	}
}

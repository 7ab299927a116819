package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// openFake returns a broker whose server passes XADD, XREAD and XQ.LAYOUT to reply, with the connection's number.
func openFake(t *testing.T, reply func(w io.Writer, conn int)) *millrace.Broker {
	b := millrace.New(redis.NewClient(&redis.Options{Addr: "127.0.0.1:0", MaxRetries: -1, Protocol: 2, Dialer: dialFake(reply)}))
	t.Cleanup(func() { b.Close() })
	return b
}

func dialFake(reply func(w io.Writer, conn int)) func(context.Context, string, string) (net.Conn, error) {
	serve := func(conn net.Conn, n int) {
		defer conn.Close()
		for in := resptest.NewConn(conn); ; {
			command, err := in.Receive()
			if err != nil {
				return
			}
			switch command.([]any)[0] {
			case "xadd", "xread", "XQ.LAYOUT":
				reply(conn, n)
			case "info":
				fmt.Fprint(conn, "+redis_version:8.6\r\n")
			case "xrevrange":
				fmt.Fprint(conn, "*0\r\n")
			default:
				fmt.Fprint(conn, "-ERR unknown command\r\n")
			}
		}
	}
	var dials atomic.Int64
	return func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serve(server, int(dials.Add(1)))
		return client, nil
	}
}

func TestReadTimeoutMeasuresSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rest := strings.Split("*1\r\n*2\r\n+jobs\r\n*1\r\n*2\r\n+1-1\r\n*0\r\n", "")
		b := openFake(t, func(w io.Writer, _ int) {
			for ; len(rest) > 0; rest = rest[1:] {
				time.Sleep(time.Second)
				fmt.Fprint(w, rest[0])
			}
		})
		source, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"jobs"}})
		must.OK(t, err)
		if ds, err := source.Receive(t.Context(), 1); len(ds) != 1 {
			t.Errorf("a slow reply: %v", err)
		}
		if _, err := source.Receive(t.Context(), 1); err == nil {
			t.Error("no error without a reply")
		}
	})
}

func TestLargePublishCrossesASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := openFake(t, func(w io.Writer, _ int) {
			time.Sleep(10 * time.Second)
			fmt.Fprint(w, "+1-1\r\n")
		})
		must.OK(t, (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: "jobs", Value: make([]byte, 1<<20)}))
	})
}

func TestNodeWithoutAQuorumIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := openFake(t, func(w io.Writer, conn int) {
			if conn == 1 {
				fmt.Fprint(w, "-CLUSTERDOWN no quorum\r\n")
				return
			}
			fmt.Fprint(w, "+1-1\r\n")
		})
		must.OK(t, (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: "jobs"}))
	})
}

func TestRetriesEndWithTheDeduplicationWindow(t *testing.T) {
	for failure, want := range map[string]error{"-UNCERTAIN x\r\n": messaging.ErrUnconfirmed, "": messaging.ErrUnconfirmed, "-FULL x\r\n": nil} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			b := openFake(t, func(w io.Writer, _ int) {
				if time.Since(began) < 100*time.Second {
					fmt.Fprint(w, failure)
				} else {
					fmt.Fprint(w, "+1-1\r\n")
				}
			})
			q := messaging.Queue{Broker: b, Topic: "jobs", Group: "g", Timeout: time.Hour}
			if _, err := q.Add(t.Context(), messaging.Message{}); !errors.Is(err, want) {
				t.Errorf("after %q: %v", failure, err)
			}
		})
	}
}

func TestFailedSetupOfATopicIsRetriedBeyondTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		replies := []string{"*0\r\n", "+1-1\r\n"}
		b := openFake(t, func(w io.Writer, _ int) {
			if time.Since(began) > 200*time.Second {
				fmt.Fprint(w, replies[0])
				replies = replies[1:]
			}
		})
		b.Shards = 2
		q := messaging.Queue{Broker: b, Topic: "jobs", Group: "g", Timeout: time.Hour}
		_, err := q.Add(t.Context(), messaging.Message{})
		must.OK(t, err)
	})
}

func TestAddIsUnconfirmedIfAnEarlierReplyWasLost(t *testing.T) {
	slots := func(context.Context) ([]redis.ClusterSlot, error) {
		return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: "127.0.0.1:0"}}}}, nil
	}
	// loseFirst closes the connection in the reply to the first add, and rejects the others.
	loseFirst := func(rejection string) func(io.Writer, int) {
		var adds atomic.Int64
		return func(w io.Writer, _ int) {
			if adds.Add(1) == 1 {
				fmt.Fprint(w, "+1")
				w.(net.Conn).Close()
			}
			fmt.Fprint(w, rejection)
		}
	}
	const down = "-CLUSTERDOWN x\r\n"
	for _, client := range []redis.UniversalClient{
		redis.NewClusterClient(&redis.ClusterOptions{ClusterSlots: slots, Protocol: 2, Dialer: dialFake(loseFirst(down))}),
		redis.NewClient(&redis.Options{Addr: "127.0.0.1:0", Protocol: 2, Dialer: dialFake(loseFirst(down))}),
	} {
		err := millrace.New(client).Publish(t.Context(), messaging.Message{Topic: "jobs", ID: "1"})
		if _, uncertain := errors.AsType[*messaging.UncertainError](err); !uncertain || !redis.HasErrorPrefix(err, "CLUSTERDOWN") {
			t.Errorf("%T: %v", client, err)
		}
		client.Close()
	}
	producer := messaging.Producer{Broker: openFake(t, loseFirst("-NOPERM x\r\n"))}
	if err := producer.Publish(t.Context(), messaging.Message{Topic: "jobs"}); !errors.Is(err, messaging.ErrUnconfirmed) {
		t.Errorf("a permanent error after a lost reply: %v", err)
	}
}

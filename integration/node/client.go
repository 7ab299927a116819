package node

import (
	"context"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// PlainClient returns a client that uses RESP2, which every Redis supports, and never retries.
func PlainClient(t *testing.T, addr string) goredis.Client {
	return goredis.New(t, goredis.Options{Addr: addr, Protocol: 2})
}

// MustDo runs a command that must not fail.
func MustDo(t *testing.T, c goredis.Client, args ...any) any {
	t.Helper()
	reply, err := c.Do(t.Context(), args...).Result()
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return reply
}

// CodeOf runs a command and returns its error code, or "" on success.
func CodeOf(c goredis.Client, args ...any) string {
	err := c.Do(context.Background(), args...).Err()
	if err == nil || err == redis.Nil {
		return ""
	}
	code, _, _ := strings.Cut(err.Error(), " ")
	return code
}

// CheckResult checks the result of a call.
func CheckResult[T any](t *testing.T, what string, got T, err error, want T) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// ClientField returns a field of CLIENT LIST for the connection with this name.
func ClientField(t *testing.T, c goredis.Client, name, field string) string {
	t.Helper()
	list, err := c.ClientList(t.Context()).Result()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(list) {
		if _, rest, ok := strings.Cut(" "+line, " "+field+"="); ok && strings.Contains(line, " name="+name+" ") {
			value, _, _ := strings.Cut(rest, " ")
			return value
		}
	}
	t.Fatalf("no %s of client %s in %s", field, name, list)
	return ""
}

// InfoField returns a field of INFO.
func InfoField(t *testing.T, c goredis.Client, section, field string) string {
	t.Helper()
	info, err := c.Info(t.Context(), section).Result()
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(info, "\n"+field+":")
	value, _, _ := strings.Cut(rest, "\r\n")
	return value
}

// WaitForInfo waits until the replication section of INFO contains a text.
func WaitForInfo(t *testing.T, addr, text string) {
	t.Helper()
	c := PlainClient(t, addr)
	waittest.Until(t, addr+" reports "+text, func() bool { return strings.Contains(c.Info(t.Context(), "replication").Val(), text) })
}

// AwaitRestart waits until the node's run_id changes.
func AwaitRestart(t *testing.T, c goredis.Client, id string) {
	t.Helper()
	waittest.Until(t, "the node has started again", func() bool {
		info, err := c.Info(t.Context(), "server").Result()
		return err == nil && strings.Contains(info, "run_id:") && !strings.Contains(info, id)
	})
}

// GetPage returns the body of a page.
func GetPage(t *testing.T, url string) string {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// AddOrders adds entries to the stream "orders" until the node is killed, and then closes the returned channel.
func AddOrders(p *Server) (ended chan struct{}) {
	ended = make(chan struct{})
	c := p.Client()
	go func() {
		defer close(ended)
		for c.XAdd(context.Background(), &redis.XAddArgs{Stream: "orders", Values: []any{"item", "book"}}).Err() == nil {
		}
	}()
	return ended
}

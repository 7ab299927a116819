package commands_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/resp/wire"
)

// The code of docs/moving/libraries.md begins here.

// lock acquires the lock for ttl and returns the token that releases it.
// ok is false if another client holds the lock.
func lock(ctx context.Context, rdb *redis.Client, name string, ttl time.Duration) (token string, ok bool, err error) {
	token = rand.Text()
	err = rdb.SetArgs(ctx, name, token, redis.SetArgs{Mode: "NX", TTL: ttl}).Err()
	if errors.Is(err, redis.Nil) {
		return "", false, nil
	}
	return token, err == nil, err
}

// extend renews the lock. It returns false if the lock has expired.
func extend(ctx context.Context, rdb *redis.Client, name, token string, ttl time.Duration) (bool, error) {
	err := rdb.SetArgs(ctx, name, token, redis.SetArgs{Mode: "IFEQ", MatchValue: token, TTL: ttl}).Err()
	if errors.Is(err, redis.Nil) {
		return false, nil
	}
	return err == nil, err
}

// unlock releases the lock. It returns false if the lock had expired.
func unlock(ctx context.Context, rdb *redis.Client, name, token string) (bool, error) {
	n, err := rdb.DelExArgs(ctx, name, redis.DelExArgs{Mode: "IFEQ", MatchValue: token}).Result()
	return n == 1, err
}

// The code of docs/moving/libraries.md ends here.

func TestLocksPageShowsTheCodeTested(t *testing.T) {
	source, err := os.ReadFile("locks_test.go")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../docs/moving/libraries.md")
	if err != nil {
		t.Fatal(err)
	}
	_, code, _ := strings.Cut(string(source), "begins here.\n\n")
	code, _, found := strings.Cut(code, "\n// The code of")
	if !found || !strings.Contains(string(page), "```go\n"+code+"```\n") {
		t.Error("docs/moving/libraries.md does not show the code of locks_test.go")
	}
}

func TestLock(t *testing.T) {
	ctx := t.Context()
	core := commandstest.NewCore()
	rdb := redis.NewClient(&redis.Options{
		Dialer: func(context.Context, string, string) (net.Conn, error) { return dialCore(t, core) }, PoolSize: 1,
	})
	defer rdb.Close()
	token, ok, err := lock(ctx, rdb, "l", time.Minute)
	if !ok || err != nil {
		t.Fatalf("lock: %v, %v", ok, err)
	}
	if _, ok, err := lock(ctx, rdb, "l", time.Minute); ok || err != nil {
		t.Errorf("lock of a locked one: %v, %v", ok, err)
	}
	if ok, err := unlock(ctx, rdb, "l", "not the token"); ok || err != nil {
		t.Errorf("unlock by somebody else: %v, %v", ok, err)
	}
	if ok, err := extend(ctx, rdb, "l", token, time.Hour); !ok || err != nil {
		t.Errorf("extend: %v, %v", ok, err)
	}
	if ttl := rdb.TTL(ctx, "l").Val(); ttl != time.Hour {
		t.Errorf("lasts %v after extend", ttl)
	}
	core.Advance(time.Hour.Milliseconds())
	if ok, err := extend(ctx, rdb, "l", token, time.Hour); ok || err != nil {
		t.Errorf("extend of what has run out: %v, %v", ok, err)
	}
	second, ok, err := lock(ctx, rdb, "l", time.Minute)
	if !ok || err != nil {
		t.Fatalf("lock of what has run out: %v, %v", ok, err)
	}
	if ok, err := unlock(ctx, rdb, "l", token); ok || err != nil {
		t.Errorf("unlock by the first holder: %v, %v", ok, err)
	}
	if ok, err := unlock(ctx, rdb, "l", second); !ok || err != nil {
		t.Errorf("unlock: %v, %v", ok, err)
	}
}

// dialCore connects to the commands in process.
func dialCore(t *testing.T, core *commandstest.Core) (net.Conn, error) {
	conn, err := core.Reset(wire.RESP2)
	if err != nil {
		return nil, err
	}
	client, server := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		serveCore(server, conn)
	}()
	t.Cleanup(func() {
		server.Close()
		<-done
	})
	return client, nil
}

// serveCore runs one command after the other until the connection ends.
func serveCore(server net.Conn, conn commandstest.Conn) {
	r := bufio.NewReader(server)
	// A client may write a whole pipeline before it reads the replies. So a goroutine of
	// its own writes them. This function closes the channel.
	replies := make(chan []byte, 100)
	defer close(replies)
	go func() {
		for reply := range replies {
			_, _ = server.Write(reply)
		}
	}()
	for {
		request, err := resptest.Read(r)
		if err != nil {
			return
		}
		var args [][]byte
		for _, arg := range request.List {
			args = append(args, []byte(arg.Text))
		}
		reply, err := conn.Do(args)
		if err != nil {
			reply = wire.AppendError(nil, "ERR "+err.Error())
		}
		replies <- append([]byte(nil), reply...)
	}
}

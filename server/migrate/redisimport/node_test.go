package redisimport_test

import (
	"io"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
)

// A failed import removes only its own writes, even if another client writes after the node was found empty.
func TestRollbackKeepsWhatOthersHaveWritten(t *testing.T) {
	const (
		library = "#!lua name=own\nredis.register_function('f', function() end)"
		failing = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*3\r\n$5\r\nLPUSH\r\n$1\r\nk\r\n$1\r\nv\r\n"
	)
	aof := []redisimport.Part{{Name: "aof", Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(failing)), nil }}}
	addr := node.Standalone(t)
	dial := func() (*redisconn.Conn, error) { return redisimport.Dial(addr) }
	other, err := dial()
	must.OK(t, err)
	defer other.Close()
	for _, write := range [][]any{{"FUNCTION", "LOAD", library}, {"SET", "order", 1}} {
		n, err := redisimport.Connect(t.Context(), dial)
		must.OK(t, err)
		must.OK(t, other.Do(t.Context(), write...).Err())
		if _, err := n.Replay(t.Context(), aof, false); err == nil {
			t.Error("the import has succeeded")
		}
		n.Close()
	}
	keys := other.Client.Keys(t.Context(), "*").Val()
	if err := other.Client.FCall(t.Context(), "f", nil).Err(); err != redis.Nil || len(keys) != 1 || keys[0] != "order" {
		t.Errorf("the node has the keys %q, and the function returns %v", keys, err)
	}
}

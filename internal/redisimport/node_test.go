package redisimport_test

import (
	"io"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisimport"
)

// A failed import removes only its own writes, even if another client writes after the node was found empty.
func TestRollbackKeepsWhatOthersHaveWritten(t *testing.T) {
	const (
		library = "#!lua name=own\nredis.register_function('f', function() end)"
		failing = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*3\r\n$5\r\nLPUSH\r\n$1\r\nk\r\n$1\r\nv\r\n"
	)
	aof := []redisimport.Part{{Name: "aof", Open: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(failing)), nil }}}
	addr := node.Standalone(t)
	dial := func() (*redisimport.Conn, error) { return redisimport.Dial(addr) }
	other, err := dial()
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	for _, write := range [][]any{{"FUNCTION", "LOAD", library}, {"SET", "order", 1}} {
		n, err := redisimport.Connect(dial)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := other.Do(write[0].(string), write[1:]...); err != nil {
			t.Fatal(err)
		}
		if _, err := n.Replay(t.Context(), aof, false); err == nil {
			t.Error("the import has succeeded")
		}
		n.Close()
	}
	keys, _ := redis.Strings(other.Do("KEYS", "*"))
	if _, err := other.Do("FCALL", "f", 0); err != nil || len(keys) != 1 || keys[0] != "order" {
		t.Errorf("the node has the keys %q, and the function returns %v", keys, err)
	}
}

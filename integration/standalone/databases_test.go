package standalone

import (
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
)

// A key that was moved to a database stays there, even if the node starts with fewer databases after a crash.
func TestFewerDatabasesLoseNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := node.NewServer(t, dir, "--databases", "20")
	c := p.Client()
	node.MustDo(t, c, "SET", "moved", "v")
	node.MustDo(t, c, "MOVE", "moved", "18")
	node.MustDo(t, c, "EVAL", "redis.call('SELECT', 19) redis.call('SET', 'a', 'v') redis.call('SELECT', 0) return redis.call('SET', 'b', 'v')", "0")
	p.Kill()
	c = node.NewServer(t, dir).Client()
	for db, key := range map[string]string{"0": "b", "18": "moved", "19": "a"} {
		conn := goredis.Full(c).Conn()
		if _, err := conn.Do(t.Context(), "SELECT", db).Result(); err != nil {
			t.Errorf("database %s: %v", db, err)
		} else if v, err := conn.Get(t.Context(), key).Result(); v != "v" {
			t.Errorf("%s in database %s: %q, %v", key, db, v, err)
		}
		conn.Close()
	}
}

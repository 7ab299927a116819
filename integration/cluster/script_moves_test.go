//go:build gate

package cluster

import (
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Scripts and function libraries are included in backups. A new cluster member receives them in the snapshot.
func TestScriptsMoveWithTheKeys(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of backup and recovery; see TestRecoverFromTheLastNode")
	t.Parallel()
	baseDir := t.TempDir()
	p := node.NewServer(t, filepath.Join(baseDir, "old"), "--partitions", "3")
	c := p.Client()
	loaded := node.MustDo(t, c, "SCRIPT", "LOAD", "return redis.call('GET', KEYS[1])")
	const library = "#!lua name=l\nredis.register_function{function_name='get', callback=function(keys) return redis.call('GET', keys[1]) end, flags={'no-writes'}}"
	node.MustDo(t, c, "FUNCTION", "LOAD", library)
	node.MustDo(t, c, "SET", "k", "v")
	file := filepath.Join(baseDir, "b")
	if out, err := node.RunProgram(t, "backup", "--addr", p.Addr, "--to", file); err != nil {
		t.Fatal(err, out)
	}
	for name, args := range map[string][]string{"as many partitions": nil, "fewer partitions": {"--partitions", "2"}} {
		dir := filepath.Join(baseDir, name)
		if out, err := node.RunProgram(t, append([]string{"restore", file, "--dir", dir}, args...)...); err != nil {
			t.Fatal(err, out)
		}
		restored := node.NewClusterFrom(t, dir, "--reads", "local")
		for i, m := range restored.Nodes {
			c := m.Client()
			if v, err := c.ScriptExists(t.Context(), loaded.(string)).Result(); err != nil || !v[0] {
				t.Errorf("%s, node %d: script exists: %v, %v", name, i, v, err)
			}
			if l, err := c.FunctionList(t.Context(), redis.FunctionListQuery{WithCode: true}).Result(); err != nil || len(l) != 1 || l[0].Code != library {
				t.Errorf("%s, node %d: libraries %v, %v", name, i, l, err)
			}
			for _, call := range [][]any{{"EVALSHA", loaded, 1, "k"}, {"FCALL", "get", 1, "k"}} {
				if v, err := c.Do(t.Context(), call...).Result(); v != "v" {
					t.Errorf("%s, node %d: %s: %v, %v", name, i, call[0], v, err)
				}
			}
		}
		restored.Stop()
	}
}

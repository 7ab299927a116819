package redisimport

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/backup/merged"
	"github.com/millrace-io/millrace/server/backup/offline"
)

func TestCheckBackupNamesTheObstacle(t *testing.T) {
	saved := offline.Saved{
		Keys:   []offline.SavedKey{{Name: "k", Value: make([]byte, 1000)}},
		Topics: []*merged.Topic{{Config: new(topic.Config)}},
	}
	const nodes = `+{"nodes": [{"known": true, "disk_free": -1}, {"id": "b", "addr": "b:1", "known": true, `
	for _, row := range []struct{ command, reply, want string }{
		{"XQ.TOPIC", "-ERR XQ.TOPIC requires Millrace 0.4.0 on all nodes, but b:1 runs 0.3.0", "requires Millrace"},
		{"XQ.TOPIC", "-ERR XQ.TOPIC becomes available in 5 minutes", "in 5 minutes"},
		{"XQ.TOPIC", "-ERR unknown command 'XQ.TOPIC'", "unknown command"},
		{"XQ.TRIMMED", "-ERR unknown command 'XQ.TRIMMED'", "<nil>"},
		{"MILLRACE", "+unsharded", "is unsharded"},
		{"MILLRACE", nodes + `"disk_free": 900}]}`, "disk space, but b:1"},
		{"MILLRACE", nodes + `"disk_free": 900}], "leaders": [{"voters": ["a"]}, {"voters": ["b"]}]}`, "<nil>"},
		{"MILLRACE", nodes + `"disk_free": -1, "memory": 500, "max_memory": 1000}]}`, "memory, but b:1"},
		{"MILLRACE", nodes + `"disk_free": -1, "memory": 300, "max_memory": 1000}]}`, "<nil>"},
	} {
		replies := map[string]string{"MEMORY": ":400", row.command: row.reply}
		l := NewLoader(answeringConn(t, func(name string) string { return cmp.Or(replies[name], "-ERR syntax error") }), true)
		if err := l.CheckBackup(saved, new(LargeKeys)); !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("%s: %v, want %s", row.reply, err, row.want)
		}
		l.Close()
	}
}

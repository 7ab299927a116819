package cluster

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// A caller that has the reply to a command of the meta group finds the change in the state. A node
// that begins its cluster relies on that.
func TestStateIsPublishedBeforeTheReply(t *testing.T) {
	var published *meta.State
	m := newMachine(func(s *meta.State) { published = s })
	var args [][]byte
	for _, word := range []string{meta.CmdBegin, "c1", "3", meta.FormatID(7), "127.0.0.1:7001", "", ""} {
		args = append(args, []byte(word))
	}
	reply, _ := m.Apply(&replication.Request{Args: args}, 0, nil)
	if !strings.HasPrefix(string(reply), ":") {
		t.Fatalf("BEGIN: %s", reply)
	}
	if published == nil || published.Cluster() != "c1" {
		t.Errorf("published with the reply: %+v", published)
	}
}

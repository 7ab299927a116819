package merge_test

import (
	"testing"

	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/routing/topics/merge"
)

func TestCountThatAShardDoesNotRecordIsNull(t *testing.T) {
	counts := func(done merge.Value) merge.Value {
		return merge.List(merge.Text("waiting"), merge.Int(2), merge.Text("done"), done)
	}
	total := merge.JobCounts([]merge.Value{counts(merge.Int(1)), counts(wire.AppendNull(nil, wire.RESP2))}, wire.RESP2).List()
	if total[1].Int() != 4 || !total[3].IsNull() {
		t.Errorf("got %q", total)
	}
}

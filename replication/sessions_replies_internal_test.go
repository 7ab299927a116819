package replication

import (
	"reflect"
	"testing"
)

func TestRepliesAreKeptUntilTheyAreHeard(t *testing.T) {
	var k keptReplies
	k.add(5, 1, Ran, appendReply(nil, make([]byte, 2*maxPooledReply)))
	k.add(6, 2, Ran, appendReply(nil, []byte("a")))
	k.add(7, 3, NotRun, appendReply(appendReply(nil, []byte("b")), []byte("c")))
	want := []Kept{{2, Ran, [][]byte{[]byte("a")}}, {3, NotRun, [][]byte{[]byte("b"), []byte("c")}}}
	if got := k.after(5); !reflect.DeepEqual(got, want) {
		t.Errorf("after entry 5: %v, want %v", got, want)
	}
	k.dropUpTo(6)
	if got := k.after(0); !reflect.DeepEqual(got, want[1:]) {
		t.Errorf("once entry 6 is heard: %v, want %v", got, want[1:])
	}
	k.dropUpTo(7)
	if k.records.Cap() > 0 {
		t.Errorf("an empty queue holds %d bytes", k.records.Cap())
	}
}

package resp

import (
	"bytes"
	"sync/atomic"
	"testing"
)

func TestOutputBufferIsKeptOnlyWhileRepliesAreLarge(t *testing.T) {
	q := replyQueue{limits: new(atomic.Pointer[Limits]), out: output{unread: new(atomic.Int64)}}
	q.limits.Store(new(DefaultLimits()))
	var buf []byte
	// exchange sends a reply as an event loop does. It adds the next reply while that one is being sent.
	exchange := func(reply, next []byte) {
		q.noteSize(len(reply))
		q.out.add(reply)
		buf = q.next(buf)
		q.out.add(next)
		for _, want := range [][]byte{reply, next} {
			if !bytes.Equal(buf, want) {
				t.Fatalf("sent %.20q, want %.20q", buf, want)
			}
			q.sent(len(buf))
			buf = q.next(buf)
		}
	}

	large, short := bytes.Repeat([]byte("large"), 400<<10), []byte("short")
	if allocs := testing.AllocsPerRun(10, func() { exchange(large, short) }); allocs >= 1 {
		t.Errorf("%v allocations for each large reply, want none", allocs)
	}

	for range 30 {
		exchange(short, short)
	}
	if kept := cap(buf) + cap(q.out.last); kept > 2*maxKeptOutput {
		t.Errorf("%d bytes are kept for short replies", kept)
	}

	exchange(large, short)
	if buf = q.next(buf); !q.freeBuffer() {
		t.Error("an idle connection keeps its buffers")
	}
}

package assembly

import (
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// The state is rebuilt while clients change it, wait for keys and read it. What was acknowledged
// stays, and the waiters are served. With -race the test also shows that all access to the state is
// under its lock.
func TestRebuildBesideChanges(t *testing.T) {
	p := start(t, newDisk())
	writer, reader, other := dial(t, p), dial(t, p), dial(t, p)
	must.OK(t, reader.SendLines("XREAD BLOCK 0 STREAMS s $"))
	p.blocked(t, 1)
	const rebuilds = 20
	done := make(chan error, 1)
	go func() {
		for range rebuilds {
			if err := p.partitions.All()[0].Rebuild(); err != nil {
				done <- err
				return
			}
		}
		done <- nil
	}()
	written := 0
	for rebuilding := true; rebuilding; written++ {
		writer.Must(t, fmt.Sprintf("SET k:%d v PX 100000", written))
		other.Must(t, fmt.Sprintf("GET k:%d", written))
		select {
		case err := <-done:
			must.OK(t, err)
			rebuilding = false
		default:
		}
	}
	if n := writer.Must(t, "DBSIZE"); n != int64(written) {
		t.Errorf("%v keys, want %d", n, written)
	}
	writer.Must(t, "XADD s 1-1 f v")
	if got, err := reader.Next(); err != nil || fmt.Sprint(got) != "[[s [[1-1 [f v]]]]]" {
		t.Errorf("the reader got %v, %v", got, err)
	}
	if err := p.stop(t); err != nil {
		t.Error(err)
	}
}

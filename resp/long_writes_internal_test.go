//go:build linux

package resp

import (
	"slices"
	"testing"
)

// recordingSocket accepts every write, and records its size.
type recordingSocket struct {
	socket
	sizes *[]int
}

func (s recordingSocket) write(p []byte) (int, error) {
	*s.sizes = append(*s.sizes, len(p))
	return len(p), nil
}

func TestLoopSendsShortRepliesBeforeLongOnes(t *testing.T) {
	srv := serverWith(t, ListenerEpoll, OutputLimit{})
	srv.router = idleRouter{}
	var l *loop
	var got []int
	for _, size := range []int{minLongWrite + 1, 20, minLongWrite, 10} {
		c, _ := loopConnOf(t, srv)
		c.socket = recordingSocket{c.socket, &got}
		c.session.append(make([]byte, size))
		l = c.loop
	}
	l.serviceAll()
	if want := []int{20, 10, minLongWrite + 1, minLongWrite}; !slices.Equal(got, want) {
		t.Errorf("got writes of %v bytes, want %v", got, want)
	}
}

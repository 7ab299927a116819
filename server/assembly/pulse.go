package assembly

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/millrace-io/millrace/resp"
)

// pulseEvery is the minimum interval between two PINGs of the liveness probe.
const pulseEvery = 10 * time.Second

// pulse is a liveness probe: it checks that the node answers clients. It sends PING as a client on demand, at most every pulseEvery,
// and never waits for the reply.
type pulse struct {
	front *resp.Server
	life  *lifecycle

	mu    sync.Mutex // guards the fields below
	began time.Time  // when the outstanding PING was sent; zero if there is none
	last  time.Time  // when the last PING was answered
}

// silent returns how long the outstanding PING has gone unanswered. It starts a new PING if one is due.
func (p *pulse) silent() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !p.began.IsZero():
		return time.Since(p.began)
	case !p.life.serves() || time.Since(p.last) < pulseEvery:
		return 0
	}
	p.began = time.Now()
	go func() {
		_ = p.ping(context.Background()) // returns at the latest when the node stops, which closes the connection
		p.mu.Lock()
		p.began, p.last = time.Time{}, time.Now()
		p.mu.Unlock()
	}()
	return 0
}

// ping sends a PING, and blocks until it is answered. It returns nil at once if clients are paused or the node is not serving. It
// returns an error if there is no reply by ctx's deadline.
func (p *pulse) ping(ctx context.Context) error {
	if _, paused := p.front.Paused(); paused || !p.life.serves() {
		return nil
	}
	self := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}
	c, err := p.front.Dial(ctx, self, self)
	if errors.Is(err, resp.ErrClosed) {
		return nil // the node is stopping
	}
	if err != nil {
		return err
	}
	defer c.Close()
	if deadline, ok := ctx.Deadline(); ok {
		if err := c.SetDeadline(deadline); err != nil {
			return err
		}
	}
	if _, err := c.Write([]byte("PING\r\n")); err != nil {
		return err
	}
	_, err = c.Read(make([]byte, 1)) // any reply will do, even an authentication error
	return err
}

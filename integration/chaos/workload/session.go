package workload

import (
	"math/rand/v2"
	"time"
)

// session is a client's connection. It reconnects, to any node, after a reply is lost.
type session struct {
	connect func(*rand.Rand) (Conn, error)
	rng     *rand.Rand
	conn    Conn
}

func newSession(connect func(*rand.Rand) (Conn, error), seed uint64, number int) *session {
	return &session{connect: connect, rng: rand.New(rand.NewPCG(seed, uint64(number)))}
}

// repeat calls turn after random pauses, until over is closed.
func (s *session) repeat(over <-chan struct{}, maxPause time.Duration, turn func()) {
	defer s.Close()
	for {
		select {
		case <-over:
			return
		case <-time.After(time.Duration(s.rng.Int64N(int64(maxPause)))):
			turn()
		}
	}
}

// Close implements Conn. The next command opens a new connection.
func (s *session) Close() error {
	conn := s.conn
	if conn == nil {
		return nil
	}
	s.conn = nil
	return conn.Close()
}

// Do implements Conn.
func (s *session) Do(commands ...[]string) ([]any, error) {
	if s.conn == nil {
		conn, err := s.connect(s.rng)
		if err != nil {
			return nil, err
		}
		s.conn = conn
	}
	replies, err := s.conn.Do(commands...)
	if err != nil {
		_ = s.Close()
	}
	return replies, err
}

// do runs a command, and also returns its call time.
func (s *session) do(args ...string) (reply any, called time.Time, err error) {
	called = time.Now()
	reply, err = One(s, args...)
	return reply, called, err
}

package console

import (
	"github.com/millrace-io/millrace/server/web/loopback"

	"sync"
	"time"
)

const (
	// sessionIdleTimeout is how long an idle session is kept, and maxIdleSessions is the maximum number kept.
	sessionIdleTimeout = 10 * time.Minute
	maxIdleSessions    = 100
)

// sessions holds the idle sessions of open terminals.
type sessions struct {
	mu   sync.Mutex
	idle map[sessionKey]*session
}

// sessionKey identifies a session. Only the login that opened a session can continue it.
type sessionKey struct {
	loopback.Login
	id string // random token from the page; if "", the session ends after one command
}

// acquire removes an idle session from the pool and returns it, or returns nil.
func (se *sessions) acquire(key sessionKey) *session {
	se.mu.Lock()
	defer se.mu.Unlock()
	s := se.idle[key]
	if s != nil {
		s.expiry.Stop()
		delete(se.idle, key)
	}
	return s
}

// release returns a session to the pool, or closes it if it cannot be kept.
func (se *sessions) release(key sessionKey, s *session) {
	se.mu.Lock()
	defer se.mu.Unlock()
	if key.id == "" || se.idle[key] != nil || len(se.idle) == maxIdleSessions {
		_ = s.wire.Close() // no command is in flight
		return
	}
	if se.idle == nil {
		se.idle = make(map[sessionKey]*session)
	}
	se.idle[key] = s
	s.expiry = time.AfterFunc(sessionIdleTimeout, func() {
		if s := se.acquire(key); s != nil {
			_ = s.wire.Close()
		}
	})
}

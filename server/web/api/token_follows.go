package api

import (
	"net/http"
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// tokenCheckEvery is how long an idle Follow call may stay open after its token has become invalid.
const tokenCheckEvery = time.Second

var errTokenUserRevoked = loopback.Refuse(http.StatusForbidden,
	"the user in http-token-user is disabled, deleted or may no longer read this stream: check it with ACL GETUSER")

// tokenFollows ends the idle Follow calls whose tokens have become invalid. A call that reads finds
// that out by itself. One timer serves all calls, and runs only while there are any.
type tokenFollows struct {
	node Node

	mu      sync.Mutex
	streams map[*checkedStream]string // the stream that each call follows
	armed   bool                      // a sweep is scheduled
	// user and userChanges are their values at the last sweep. Permissions are checked only after a change.
	user        string
	userChanges uint64
}

// add registers a call before its first read. The caller must drop it when it ends.
func (t *tokenFollows) add(call *checkedStream, stream string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.armed {
		t.armed, t.user = true, "" // no sweep has seen the changes in between
		t.streams = map[*checkedStream]string{}
		time.AfterFunc(tokenCheckEvery, t.sweep)
	}
	t.streams[call] = stream
}

func (t *tokenFollows) drop(call *checkedStream) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.streams, call)
}

func (t *tokenFollows) sweep() {
	t.mu.Lock()
	defer t.mu.Unlock()
	settings, changes, now := tokenSettingsOf(t.node), t.node.UserChanges(), time.Now()
	changed := settings.User != t.user || changes != t.userChanges
	t.user, t.userChanges = settings.User, changes
	for call, stream := range t.streams {
		if err := call.grant.Check(settings.Keys, now); err != nil {
			call.cancel(unauthenticated(err.Error()))
		} else if changed && !t.node.MayReadAs(settings.User, stream) {
			call.cancel(errTokenUserRevoked)
		}
	}
	t.armed = len(t.streams) > 0
	if t.armed {
		time.AfterFunc(tokenCheckEvery, t.sweep)
	}
}

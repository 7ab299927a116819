package resp

import (
	"slices"
	"sync"

	"github.com/millrace-io/millrace/commands"
)

// registry is the set of connections.
type registry struct {
	mu   sync.Mutex
	byID map[uint64]*Session
	// inProcess is the number of in-process connections, which are exempt from the limit.
	inProcess int
}

// add adds a session unless the limit is reached. A limit of 0 means unlimited.
func (r *registry) add(s *Session, limit int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.inProcess {
		r.inProcess++
	} else if limit > 0 && len(r.byID)-r.inProcess >= limit {
		return false
	}
	r.byID[s.id] = s
	return true
}

func (r *registry) remove(s *Session) {
	r.mu.Lock()
	if r.byID[s.id] == s && s.inProcess {
		r.inProcess--
	}
	delete(r.byID, s.id)
	r.mu.Unlock()
}

func (r *registry) find(id uint64) *Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.byID[id]
}

// count returns the number of connections, excluding in-process ones.
func (r *registry) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.byID) - r.inProcess
}

// each calls fn for every session in ID order, without holding the lock.
func (r *registry) each(fn func(*Session)) {
	all := r.all()
	slices.SortFunc(all, func(a, b *Session) int { return int(a.id) - int(b.id) })
	for _, s := range all {
		fn(s)
	}
}

// all returns the current sessions in unspecified order.
func (r *registry) all() []*Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]*Session, 0, len(r.byID))
	for _, s := range r.byID {
		all = append(all, s)
	}
	return all
}

// EachClient calls fn for every connection in ID order.
func (srv *Server) EachClient(fn func(commands.ClientInfo)) {
	srv.clients.each(func(s *Session) { fn(s.Info()) })
}

// Clients returns the number of connections. It excludes in-process connections, so that reading the metric does not change it.
func (srv *Server) Clients() int { return srv.clients.count() }

// HasClient reports whether a connection with the given ID exists.
func (srv *Server) HasClient(id uint64) bool { return srv.clients.find(id) != nil }

// Unblock unblocks a blocked client. done is called once, from any goroutine, and reports whether the client was blocked.
func (srv *Server) Unblock(id uint64, withError bool, done func(unblocked bool)) {
	var sl *slot
	if s := srv.clients.find(id); s != nil {
		sl = s.blockedSlot()
	}
	if sl == nil {
		done(false)
		return
	}
	// The request may be answered concurrently. That is safe: a blocking request is never reused, so the router just reports that it
	// is not blocked.
	srv.router.Unblock(&sl.req, withError, done)
}

// blockedNow reports whether CLIENT UNBLOCK would find the client blocked. A blocking command does not count as blocked until it has
// reached the partition.
func (s *Session) blockedNow() bool {
	sl := s.blockedSlot()
	return sl != nil && s.server.router.Waits(&sl.req)
}

// blockedSlot returns the reply slot of the command on which the client is blocked or about to block, or nil.
func (s *Session) blockedSlot() *slot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replies.blocked()
}

// Kill closes a connection immediately and reports whether it existed.
func (srv *Server) Kill(id uint64) bool {
	s := srv.clients.find(id)
	if s == nil {
		return false
	}
	s.abort()
	return true
}

// KillTCP closes the TCP connections that match, and returns their number.
func (srv *Server) KillTCP(match func(*commands.ClientInfo) bool) (killed int) {
	for _, s := range srv.clients.all() {
		info := s.Info()
		if !s.inProcess && !info.Unix && match(&info) {
			s.abort()
			killed++
		}
	}
	return killed
}

// abort closes the connection immediately. Any goroutine may call it. It ends a wait before it returns,
// or the client could still be served, and an element that is added next would be lost.
func (s *Session) abort() {
	s.mu.Lock()
	s.replies.abort()
	blocked := s.replies.blocked()
	s.unlockAndNotify()
	if blocked != nil {
		s.server.router.Cancel(&blocked.req)
	}
	s.server.Flush()
}

// Info describes the session. Any goroutine may call it.
func (s *Session) Info() commands.ClientInfo {
	blocked := s.blockedNow() // calls the router, so the lock must not be held
	s.mu.Lock()
	defer s.mu.Unlock()
	i := &s.info
	c := commands.ClientInfo{
		ID: s.id, Addr: s.remote, LocalAddr: s.local, FD: s.fd,
		Name: i.name, Created: s.created.UnixMilli(), LastUsed: i.lastUsed.UnixMilli(),
		DB: i.db, User: i.user, Proto: i.proto, LibName: i.libName, LibVer: i.libVer,
		Blocked: blocked || i.postponed, Closing: i.closing, Unix: s.unix != "", Monitor: s.pubsub.monitor, NoEvict: i.noEvict, NoTouch: i.noTouch, ReadOnly: i.readOnly,
		QueryBytes: i.buffered, ReplyBytes: s.replies.unsent(), ReplySlots: s.replies.unfilled,
		Bytes: s.memoryLocked(), QueuedBytes: i.queuedBytes,
		Queued: -1, Watched: len(s.watches.keys),
		Subscriptions: s.pubsub.counts, Tracking: s.track.status,
		NetIn: i.netIn, NetOut: i.netOut, Commands: i.commands,
	}
	if i.inMulti {
		c.Queued = i.queued
	}
	if i.command != nil {
		c.Command = i.command.FullName()
	}
	return c
}

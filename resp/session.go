package resp

import (
	"net"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/compat"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// owner is the single goroutine that runs a session: an event loop, or the connection's own goroutine with redcon.
type owner interface {
	// notify signals that s has work. Any goroutine may call it. The caller has just set s.notified, which the owner clears when it
	// next serves the session.
	notify(s *Session)
	// submit submits requests to the router, at the latest when the log entry in flight has been applied. The caller may reuse the
	// slice after submit returns.
	submit(reqs []*replication.Request)
	// readMore passes the input that has arrived to the parser, and reports whether there was any. It never blocks.
	readMore() bool
}

// Session is one connection. It runs requests in order and queues their replies. It implements commands.Session. The fields above mu
// belong to the session's owner.
type Session struct {
	id        uint64
	server    *Server
	owner     owner
	pool      *pool
	stats     *ownerStats
	created   time.Time
	remote    string
	local     string
	unix      string // path of the Unix socket that the client connected to, if any
	inProcess bool   // the connection is in-process; see Dial
	tls       bool   // the client uses TLS
	certified string // common name of the client's certificate; empty if it presented none
	fd        int
	library   compat.Client

	parser parser
	ahead  lookahead
	// received counts the bytes read since the last pass began. now is the current time, cached by the session's goroutine.
	received int
	now      time.Time
	// catalogVersion is Request.CatalogVersion of the latest request; see unresolved.go.
	catalogVersion uint64
	stepwise       stepwiseReads
	// joinable is the newest request of reqs, if the next may form a run with it. runsPaused counts passes; see runPause.
	joinable   *slot
	runsPaused int
	// fresh holds the reply slots of newly parsed requests that are not in replies yet. reqs holds their requests for the router.
	fresh freshSlots
	reqs  []*replication.Request
	// reads is the current batch of reads. It runs when it has groupSize requests or no more reads follow.
	reads     []*replication.Request
	groupSize int
	// wait is the request that must be answered before any further command runs, or nil.
	wait *slot
	// loads is set if an unanswered request may be loading cold entries, or waiting for one that is.
	loads bool
	// deferred is the last command, such as PUBLISH, that is waiting for earlier commands to finish. It is nil if there is none.
	deferred *slot
	// base is a snapshot of the session's unfinished commands and unsent bytes, so that mayRun can check the limits without the lock.
	base load
	// stopped is set if the last pass ended while there may be more input to run.
	stopped bool
	// full is set while the session is throttled because a partition's queue is full.
	full bool
	// ended is set once the client's input has been read to EOF.
	ended bool
	// hungUp is set once the client has shut down its side. Some input may still be unread.
	hungUp bool
	// gaveUp is set if the client has hung up while it was blocked; see checkAfterHangUp.
	gaveUp     bool
	end        closeState
	skip       bool // CLIENT REPLY SKIP: the next reply is suppressed
	forceReply bool // CLIENT REPLY ON just ran, so its own reply is sent
	mode       commands.ReplyMode
	tx         *transaction // nil outside MULTI
	lastCmd    *commands.Command
	// inExec is set while a transaction runs. Messages that it causes follow its reply, and a
	// subscription confirmation is part of that reply.
	inExec bool
	// published is set if this session has sent messages to others, and must still call Server.Flush.
	published bool
	// registered and tracker are the handles through which the pub/sub registry and the tracking table
	// reach the session. registered is nil until the first subscription, tracker while tracking is off.
	registered *pubsub.Subscriber
	tracker    *tracking.Tracker
	track      clientTracking // partly protected by mu
	// fieldsets holds the HIMPORT fieldsets. Other goroutines read their size.
	fieldsets commands.Fieldsets
	// postponed is a request delayed by CLIENT PAUSE. It has no position in the queue yet, and no later request runs.
	postponed *slot
	// cachedCommand and cachedStats cache the last result of commandStats.
	cachedCommand *commands.Command
	cachedStats   *CommandStats

	// mu protects all fields below. Only the session's goroutine writes pubsub and info, so it may read them without the lock.
	mu       sync.Mutex
	replies  replyQueue
	returned returnedAdds
	watches  watchSet
	pubsub   subscriptions
	notified bool // the session's goroutine has already been notified that there is work
	revoked  bool // must be closed because its user lost a permission
	info     sessionInfo
}

// sessionInfo is the part of a session that other goroutines may read. Only the session's goroutine writes it.
type sessionInfo struct {
	name, libName, libVer string
	user                  *commands.User // nil if the client is not authenticated
	db                    int
	proto                 wire.Proto
	command               *commands.Command
	lastUsed              time.Time
	commands              uint64
	netIn, netOut         uint64
	buffered              int
	blocked               bool
	postponed             bool // blocked by a pause
	noEvict, noTouch      bool
	syncWish              commands.SyncOptions
	readOnly              bool
	proxy                 bool // the client's commands are forwarded instead of redirected; see SetProxy
	closing               bool
	inMulti               bool
	queued, queuedBytes   int // commands queued in the transaction
}

var _ commands.Session = (*Session)(nil)

func (srv *Server) newSession(h owner, p *pool, stats *ownerStats, nc net.Conn) *Session {
	from, to := nc.RemoteAddr(), nc.LocalAddr()
	now := time.Now()
	s := &Session{
		id: srv.lastID.Add(1), server: srv, owner: h, pool: p, stats: stats,
		created: now, remote: from.String(), local: to.String(), unix: unixPath(to), inProcess: isInProcess(from),
		now: now, replies: replyQueue{limits: &srv.limits, out: output{unread: srv.options.Unread}},
	}
	s.parser.pool = p
	s.library.OwnTool = s.inProcess
	if s.unix != "" {
		s.remote, s.local = s.unix+":0", s.unix+":0" // Redis reports both ends like this
	}
	s.info = sessionInfo{user: srv.node.Users().Initial(), proto: wire.RESP2, lastUsed: now}
	s.identify(nc)
	return s
}

// ID returns the connection's ID, which is never reused.
func (s *Session) ID() uint64 { return s.id }

// Proto returns the client's protocol version.
func (s *Session) Proto() wire.Proto { return s.info.proto }

// SetProto changes the protocol version, starting with the reply to the current command.
func (s *Session) SetProto(p wire.Proto) { s.updateInfo(func(i *sessionInfo) { i.proto = p }) }

// TLS implements commands.Session.
func (s *Session) TLS() bool { return s.tls }

// DB returns the selected database.
func (s *Session) DB() int { return s.info.db }

// SelectDB selects a database.
func (s *Session) SelectDB(n int) { s.updateInfo(func(i *sessionInfo) { i.db = n }) }

// User returns the authenticated user, or nil.
func (s *Session) User() *commands.User { return s.info.user }

// Login authenticates the client as user. The current command has already been counted, but is not attributed to the previous user.
func (s *Session) Login(user *commands.User) {
	s.recordLastSeen(s.info.commands - 1)
	s.updateInfo(func(i *sessionInfo) { i.user = user })
}

// recordLastSeen updates the user's last-seen time before the client disconnects or switches users. sent is the number of commands
// that the client has sent.
func (s *Session) recordLastSeen(sent uint64) {
	i := &s.info
	info := commands.ClientInfo{User: i.user, Commands: sent, LastUsed: i.lastUsed.UnixMilli(), Addr: s.remote, Name: i.name}
	info.RecordLastSeen()
}

// Name returns the name set by CLIENT SETNAME.
func (s *Session) Name() string { return s.info.name }

// SetName names the connection.
func (s *Session) SetName(name string) { s.updateInfo(func(i *sessionInfo) { i.name = name }) }

// SetLib sets lib-name or lib-ver.
func (s *Session) SetLib(attribute, value string) {
	s.updateInfo(func(i *sessionInfo) {
		if attribute == "lib-name" {
			i.libName = value
		} else {
			i.libVer = value
		}
	})
}

// SetReplyMode implements CLIENT REPLY. SKIP has no effect while replies are off.
func (s *Session) SetReplyMode(m commands.ReplyMode) {
	switch m {
	case commands.ReplyOn:
		s.mode, s.skip, s.forceReply = m, false, true
	case commands.ReplyOff:
		s.mode = m
	case commands.ReplySkip:
		s.skip = s.mode != commands.ReplyOff
	}
}

// SetProxy implements commands.Session.
func (s *Session) SetProxy() { s.updateInfo(func(i *sessionInfo) { i.proxy = true }) }

// SetReadOnly implements commands.Session.
func (s *Session) SetReadOnly(on bool) { s.updateInfo(func(i *sessionInfo) { i.readOnly = on }) }

// SetNoEvict implements commands.Session.
func (s *Session) SetNoEvict(on bool) { s.updateInfo(func(i *sessionInfo) { i.noEvict = on }) }

// SetNoTouch implements commands.Session.
func (s *Session) SetNoTouch(on bool) { s.updateInfo(func(i *sessionInfo) { i.noTouch = on }) }

// SyncOptions implements commands.Session.
func (s *Session) SyncOptions() commands.SyncOptions { return s.info.syncWish }

// SetSyncOptions implements commands.Session.
func (s *Session) SetSyncOptions(w commands.SyncOptions) {
	s.updateInfo(func(i *sessionInfo) { i.syncWish = w })
}

// Fieldsets implements commands.Session.
func (s *Session) Fieldsets() *commands.Fieldsets { return &s.fieldsets }

// Reset restores the connection's initial state, except for the library name.
func (s *Session) Reset(user *commands.User) {
	if named := s.certifiedUser(); named != nil {
		user = named
	}
	s.unsubscribeAll()
	s.StopTracking()
	s.unmonitor()
	s.fieldsets.Clear()
	s.endTransaction()
	s.recordLastSeen(s.info.commands)
	s.SetReplyMode(commands.ReplyOn)
	s.updateInfo(func(i *sessionInfo) {
		i.name, i.db, i.proto, i.user = "", 0, wire.RESP2, user
		i.noEvict, i.noTouch, i.readOnly, i.syncWish = false, false, false, commands.SyncOptions{}
		i.proxy = false
	})
}

// unlockAndNotify releases the lock and notifies the session's goroutine that there is work, unless a notification is already pending.
// Any goroutine may call it.
func (s *Session) unlockAndNotify() {
	notify := !s.notified
	s.notified = true
	s.mu.Unlock()
	if notify {
		s.owner.notify(s)
	}
}

// updateInfo modifies info under the lock, because other goroutines read it.
func (s *Session) updateInfo(fn func(*sessionInfo)) {
	s.mu.Lock()
	fn(&s.info)
	s.mu.Unlock()
}

// closeState is a session's progress toward closing.
type closeState uint8

const (
	open     closeState = iota
	closing             // runs nothing more; closes when all replies are sent
	aborting            // closes immediately
)

// CloseAfterReply closes the connection once all replies are sent. Commands pipelined after the current one are not run.
func (s *Session) CloseAfterReply() {
	if s.end == open {
		s.end = closing
		s.updateInfo(func(i *sessionInfo) { i.closing = true })
	}
}

// markLost records that replies can no longer reach the client. The commands that it already sent still run.
func (s *Session) markLost() {
	s.hungUp = true
	s.cancelWait()
	s.mu.Lock()
	s.replies.close()
	s.mu.Unlock()
}

// disconnected records that the connection is closed. No further commands run.
func (s *Session) disconnected() {
	s.cancelWait()
	s.end = aborting
	s.mu.Lock()
	s.replies.close()
	s.mu.Unlock()
	s.noteOverflow()
}

// unregister removes the session from the tables through which other sessions find it (subscriptions, monitors and tracked keys), and
// updates its user's last-seen time. It must be called on the session's goroutine, without holding s.mu.
func (s *Session) unregister() {
	s.recordLastSeen(s.info.commands)
	s.unsubscribeAll()
	s.unmonitor()
	s.StopTracking()
	if sl := s.takePostponed(); sl != nil {
		s.pool.recycle(sl)
	}
}

// noteOverflow counts and logs a connection that was closed for exceeding its output limit.
func (s *Session) noteOverflow() {
	s.mu.Lock()
	overflow, notReading := s.replies.takeOverflow()
	s.mu.Unlock()
	if !overflow {
		return
	}
	s.stats.OutputLimit.Add(1)
	if notReading {
		s.server.log.Warn("closed client that sends commands without reading the replies", "code", "client-not-reading", "client", s.remote)
		return
	}
	s.server.log.Warn("closed client that exceeded client-output-buffer-limit", "code", "client-output-buffer-limit", "client", s.remote)
}

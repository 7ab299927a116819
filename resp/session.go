package resp

import (
	"net"
	"sync"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/tracking"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// home is the place of a session: the one goroutine that runs its turns.
type home interface {
	// touch tells the home, from any goroutine, that there is something to do for s. The
	// caller has just set s.touched; the home clears it in the session's next turn.
	touch(s *Session)
	// submit submits requests to the router, at the latest when the log entry that is on
	// its way has been applied. The caller may use the slice again on return.
	submit(reqs []*replication.Request)
}

// Session is one connection: it runs requests in their order and queues the
// replies. It implements commands.Session. The fields above mu belong to the
// session's home.
type Session struct {
	id        uint64
	server    *Server
	home      home
	pool      *pool
	stats     *homeStats
	created   time.Time
	remote    string
	local     string
	unix      string // path of the unix socket that the client connected to; else ""
	inside    bool   // it connects from within the process, see Dial
	tls       bool   // the client speaks TLS
	certified string // common name of the client's certificate; "": it has presented none
	fd        int

	parser parser
	// received counts bytes since the last pass, now is the home's time.
	received int
	now      time.Time
	// fresh are slots of this pass that are not in the queue yet, reqs the requests
	// among them that go to the router.
	fresh      slotList
	freshCount int
	// freshWaiting of them are not filled.
	freshWaiting int
	freshBytes   int
	freshReply   int
	reqs         []*replication.Request
	// reads are the requests among them that run at once, when there are groupSize of them or no more come.
	reads     []*replication.Request
	groupSize int
	// wait is the slot that must be answered before anything more is run.
	wait *slot
	// deferred is the last deferred command that has not run yet.
	deferred *slot
	// base is the load when the pass began, see load.
	base load
	// stopped: the last pass ended though there may be more to run.
	stopped bool
	// full: held back because the router is full.
	full bool
	// ended: the client sends nothing more, and everything that it sent was read.
	ended bool
	// hungUp: the client has shut down its side; not everything that it sent may be read
	// yet.
	hungUp  bool
	end     ending
	skip    bool // CLIENT REPLY SKIP: the next slot is silent
	spoke   bool // CLIENT REPLY ON was run, so its own reply is sent
	mode    commands.ReplyMode
	tx      *transaction // nil outside of MULTI
	lastCmd *commands.Command
	pubsub  subscriptions
	track   trackedSession
	// fieldsets are those of HIMPORT. Other goroutines read their size.
	fieldsets commands.Fieldsets
	// postponed is a request that CLIENT PAUSE holds back: it has no place in the
	// queue yet, and nothing behind it is run.
	postponed *slot
	// statsOf and statsAre are the last answer of commandStats.
	statsOf  *commands.Command
	statsAre *CommandStats

	// mu covers all fields below. Those marked (home) are written only by the home, which
	// may read them without the lock.
	mu            sync.Mutex
	queue         slotList // not filled, or behind a slot that is not
	done          slotList // filled and popped, for the home to take back
	unfilled      int
	unfilledBytes int
	kept          int    // bytes of replies in filled slots of the queue
	gathered      int    // bytes of replies of the transaction that is being run
	out           output // replies to be sent
	writing       int    // bytes that were taken from out and not yet sent
	soft          softClock
	notReading    notReading
	partSent      *sync.Cond // of the goroutines that wait in slot.FillPart; nil when none ever did
	touched       bool       // the home knows that there is something to do
	cut           bool       // to be closed at once
	expelled      bool       // to be closed because its user lost a right
	overflow      bool       // cut because of its output limit
	closed        bool       // the connection is closed; slots may still be filled (home)
	info          sessionInfo
}

// sessionInfo is the part of a session that other goroutines may read (home).
type sessionInfo struct {
	name, libName, libVer string
	user                  *commands.User // nil: no user is logged in
	db                    int
	proto                 wire.Proto
	command               *commands.Command
	lastUsed              time.Time
	commands              uint64
	netIn, netOut         uint64
	buffered              int
	blocked               bool
	postponed             bool // held back by a pause
	monitor               bool
	noEvict, noTouch      bool
	syncWish              commands.SyncWish
	readOnly              bool
	proxy                 bool // see SetProxy
	closing               bool
	inMulti               bool
	queued, queuedBytes   int                   // commands of a transaction
	watches               []replication.Watched // filled in by WATCH's outcome
	watchedBytes          int
	watching              map[watchedAt]bool // the watched keys
	tracking              tracking.Status
}

var _ commands.Session = (*Session)(nil)

func (srv *Server) newSession(h home, p *pool, stats *homeStats, nc net.Conn) *Session {
	from, to := nc.RemoteAddr(), nc.LocalAddr()
	now := time.Now()
	s := &Session{
		id: srv.lastID.Add(1), server: srv, home: h, pool: p, stats: stats,
		created: now, remote: from.String(), local: to.String(), unix: unixPath(to), inside: isInside(from),
		now: now, out: output{unread: srv.options.Unread},
	}
	s.parser.pool = p
	if s.unix != "" {
		s.remote, s.local = s.unix+":0", s.unix+":0" // as Redis shows both ends
	}
	s.info = sessionInfo{user: srv.node.Users().Initial(), proto: wire.RESP2, lastUsed: now}
	s.identify(nc)
	return s
}

// ID is the number of the connection, never used again.
func (s *Session) ID() uint64 { return s.id }

// Proto is the protocol that the client speaks.
func (s *Session) Proto() wire.Proto { return s.info.proto }

// SetProto changes the protocol. The reply of the command that asks for it already uses the
// new one.
func (s *Session) SetProto(p wire.Proto) { s.change(func(i *sessionInfo) { i.proto = p }) }

// TLS implements commands.Session.
func (s *Session) TLS() bool { return s.tls }

// DB is the database selected.
func (s *Session) DB() int { return s.info.db }

// SelectDB selects a database.
func (s *Session) SelectDB(n int) { s.change(func(i *sessionInfo) { i.db = n }) }

// User is the user that is logged in, nil for none.
func (s *Session) User() *commands.User { return s.info.user }

// Login logs a user in. The command that does it is counted already, and is none of the user before.
func (s *Session) Login(user *commands.User) {
	s.leaveUser(s.info.commands - 1)
	s.change(func(i *sessionInfo) { i.user = user })
}

// leaveUser notes when the user was there last: this client, which has sent so many commands, is about to end, or to become another user.
func (s *Session) leaveUser(sent uint64) {
	i := &s.info
	info := commands.ClientInfo{User: i.user, Commands: sent, LastUsed: i.lastUsed.UnixMilli(), Addr: s.remote, Name: i.name}
	info.Saw()
}

// Name is what CLIENT SETNAME set.
func (s *Session) Name() string { return s.info.name }

// SetName names the connection.
func (s *Session) SetName(name string) { s.change(func(i *sessionInfo) { i.name = name }) }

// SetLib sets lib-name or lib-ver.
func (s *Session) SetLib(attribute, value string) {
	s.change(func(i *sessionInfo) {
		if attribute == "lib-name" {
			i.libName = value
		} else {
			i.libVer = value
		}
	})
}

// SetReplyMode implements CLIENT REPLY. In mode off, skip has no effect.
func (s *Session) SetReplyMode(m commands.ReplyMode) {
	switch m {
	case commands.ReplyOn:
		s.mode, s.skip, s.spoke = m, false, true
	case commands.ReplyOff:
		s.mode = m
	case commands.ReplySkip:
		s.skip = s.mode != commands.ReplyOff
	}
}

// SetProxy implements commands.Session.
func (s *Session) SetProxy() { s.change(func(i *sessionInfo) { i.proxy = true }) }

// SetReadOnly implements commands.Session.
func (s *Session) SetReadOnly(on bool) { s.change(func(i *sessionInfo) { i.readOnly = on }) }

// SetNoEvict implements commands.Session.
func (s *Session) SetNoEvict(on bool) { s.change(func(i *sessionInfo) { i.noEvict = on }) }

// SetNoTouch implements commands.Session.
func (s *Session) SetNoTouch(on bool) { s.change(func(i *sessionInfo) { i.noTouch = on }) }

// SyncWish implements commands.Session.
func (s *Session) SyncWish() commands.SyncWish { return s.info.syncWish }

// SetSyncWish implements commands.Session.
func (s *Session) SetSyncWish(w commands.SyncWish) { s.change(func(i *sessionInfo) { i.syncWish = w }) }

// Fieldsets implements commands.Session.
func (s *Session) Fieldsets() *commands.Fieldsets { return &s.fieldsets }

// Reset restores the initial state of the connection, except the library's name.
func (s *Session) Reset(user *commands.User) {
	if named := s.certifiedUser(); named != nil {
		user = named
	}
	s.unsubscribeAll()
	s.StopTracking()
	s.unmonitor()
	s.fieldsets.Clear()
	s.endTransaction()
	s.leaveUser(s.info.commands)
	s.SetReplyMode(commands.ReplyOn)
	s.change(func(i *sessionInfo) {
		i.name, i.db, i.proto, i.user = "", 0, wire.RESP2, user
		i.noEvict, i.noTouch, i.readOnly, i.syncWish = false, false, false, commands.SyncWish{}
		i.proxy = false
	})
}

// unlockTouched releases the lock and touches the home, unless that was done since the
// session's last turn. Any goroutine may call it.
func (s *Session) unlockTouched() {
	touch := !s.touched
	s.touched = true
	s.mu.Unlock()
	if touch {
		s.home.touch(s)
	}
}

// change writes info, which other goroutines read.
func (s *Session) change(fn func(*sessionInfo)) {
	s.mu.Lock()
	fn(&s.info)
	s.mu.Unlock()
}

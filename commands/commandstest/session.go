package commandstest

import (
	"io"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/resp/wire"
)

// coreSession is the session of a Core. It has no socket.
type coreSession struct {
	info        commands.ClientInfo
	mode        commands.ReplyMode
	skip        bool // suppress the next reply
	closed      bool
	subs        coreSubscriptions
	syncOptions commands.SyncOptions
	multi       bool // in a transaction; a Core does not queue the commands

	fieldsets commands.Fieldsets
}

var _ commands.Session = (*coreSession)(nil)

func newCoreSession(p wire.Proto, user *commands.User, registry *pubsub.Registry) *coreSession {
	s := new(coreSession)
	s.subs.Subscriber, s.subs.registry = pubsub.NewSubscriber(s), registry
	s.info = commands.ClientInfo{
		ID: 1, Addr: "127.0.0.1:50000", LocalAddr: "127.0.0.1:6379", FD: 7,
		Created: CoreTime, LastUsed: CoreTime, User: user, Proto: p,
	}
	return s
}

func (s *coreSession) ID() uint64                        { return s.info.ID }
func (s *coreSession) Proto() wire.Proto                 { return s.info.Proto }
func (s *coreSession) SetProto(p wire.Proto)             { s.info.Proto = p }
func (s *coreSession) DB() int                           { return s.info.DB }
func (s *coreSession) SelectDB(n int)                    { s.info.DB = n }
func (s *coreSession) TLS() bool                         { return false }
func (s *coreSession) User() *commands.User              { return s.info.User }
func (s *coreSession) Login(user *commands.User)         { s.info.User = user }
func (s *coreSession) Name() string                      { return s.info.Name }
func (s *coreSession) SetName(name string)               { s.info.Name = name }
func (s *coreSession) CloseAfterReply()                  { s.closed = true }
func (s *coreSession) Info() commands.ClientInfo         { return s.info }
func (s *coreSession) SetReplyMode(m commands.ReplyMode) { s.mode = m }

func (s *coreSession) SetLib(attribute, value string) {
	if attribute == "lib-name" {
		s.info.LibName = value
	} else {
		s.info.LibVer = value
	}
}

// Multi begins a transaction. It returns false within one.
func (s *coreSession) Multi() bool {
	begun := !s.multi
	s.multi = true
	return begun
}

// Discard ends a transaction. It returns false when there is none.
func (s *coreSession) Discard() bool {
	ended := s.multi
	s.multi = false
	return ended
}

// Tracking returns the stored status. It has no other effect, because a Core has one connection and sends no invalidations.
func (s *coreSession) Tracking() tracking.Status { return s.info.Tracking }
func (s *coreSession) StopTracking()             { s.info.Tracking = tracking.Status{} }
func (s *coreSession) SetCaching()               { s.info.Tracking.Caching = true }

func (s *coreSession) Track(o tracking.Options) { s.info.Tracking.Start(o) }

// SetProxy has no effect: a Core never redirects.
func (s *coreSession) SetProxy() {}

// SetReadOnly only stores the mode, because a Core has one replica.
func (s *coreSession) SetReadOnly(on bool) { s.info.ReadOnly = on }

// Unwatch does nothing: a Core watches no keys.
func (s *coreSession) Unwatch() {}

// Monitor always fails, because a Core has no other clients.
func (s *coreSession) Monitor() bool { return false }

func (s *coreSession) SyncOptions() commands.SyncOptions     { return s.syncOptions }
func (s *coreSession) SetSyncOptions(w commands.SyncOptions) { s.syncOptions = w }

func (s *coreSession) SetNoEvict(on bool) { s.info.NoEvict = on }
func (s *coreSession) SetNoTouch(on bool) { s.info.NoTouch = on }

func (s *coreSession) Fieldsets() *commands.Fieldsets { return &s.fieldsets }

func (s *coreSession) Reset(user *commands.User) {
	s.fieldsets.Clear()
	s.unsubscribeAll()
	s.StopTracking()
	s.mode, s.multi = commands.ReplyOn, false
	s.info.Name, s.info.DB, s.info.Proto, s.info.User = "", 0, wire.RESP2, user
}

// admit performs the session's checks before a command runs.
func (s *coreSession) admit(cmd *commands.Command) error {
	if s.Proto() == wire.RESP2 && s.Subscribed() && !cmd.Has(commands.InSubscribed) {
		return commands.ErrInSubscribed(cmd)
	}
	if s.info.User == nil && cmd.Flags&commands.NoAuth == 0 {
		return commands.ErrNoAuth
	}
	return nil
}

// filterReply returns the reply, or nil if CLIENT REPLY suppresses it.
func (s *coreSession) filterReply(reply []byte) []byte {
	silent := s.skip || s.mode == commands.ReplyOff
	s.skip = s.mode == commands.ReplySkip
	if s.skip {
		s.mode = commands.ReplyOn
	}
	if silent || len(reply) == 0 {
		return nil
	}
	return reply
}

// open returns an error once the connection is closed.
func (s *coreSession) open() error {
	if s.closed {
		return io.EOF
	}
	return nil
}

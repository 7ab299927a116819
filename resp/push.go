package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

var _ pubsub.Receiver = (*Session)(nil)

// Receive implements pubsub.Receiver. It sends the message after the replies that are ready, and before those of unfinished commands.
// A message that the session caused itself follows the reply of the command that caused it. That command is still running, in the
// session or at the partition, and is answered right after this call.
func (s *Session) Receive(m *pubsub.Message) bool {
	runner, _ := m.Cause.(*Session)
	sl, _ := m.Cause.(*slot)
	own := runner == s
	s.mu.Lock()
	if s.replies.discards() {
		s.mu.Unlock()
		return false
	}
	frame := encoded(m, s.info.proto)
	trailing := sl != nil && sl.session == s && sl.state != slotFilled
	if trailing {
		s.replies.pushMessageAfter(sl, frame)
	} else {
		s.replies.pushMessage(frame, own)
	}
	taken := !s.replies.aborted
	notify := !own && !trailing && !s.notified
	s.notified = s.notified || notify
	s.mu.Unlock()
	if notify {
		s.owner.notify(s)
	}
	s.server.countPushed(len(frame))
	return taken
}

// encoded returns the wire encoding of the message for a protocol.
func encoded(m *pubsub.Message, p wire.Proto) []byte {
	b := &m.Encoded[p-wire.RESP2]
	if *b == nil {
		const frame = 64 // approximate framing overhead
		*b = commands.AppendMessage(make([]byte, 0, frame+len(m.Pattern)+len(m.Channel)+len(m.Payload)), p, m)
	}
	return *b
}

// Subscribe implements commands.Session.
func (s *Session) Subscribe(out []byte, k pubsub.Kind, names [][]byte) []byte {
	if s.replies.closed {
		return out // the connection is closed, and its subscriptions have ended
	}
	r := s.server.pubsub
	for _, name := range names {
		r.Subscribe(s.subscriber(), k, name, func(n pubsub.Counts) {
			out = s.confirm(out, n, len(name), func(b []byte) []byte {
				return commands.AppendSubscribed(b, s.info.proto, k, name, n)
			})
		})
		s.recheckPermission(func(u *commands.User) bool { return u.MaySubscribe(string(name), k == pubsub.Pattern) })
	}
	return out
}

// Unsubscribe implements commands.Session.
func (s *Session) Unsubscribe(out []byte, k pubsub.Kind, names [][]byte) []byte {
	r := s.server.pubsub
	if len(names) == 0 {
		for _, name := range r.Subscriptions(s.subscriber(), k) {
			names = append(names, []byte(name))
		}
	}
	if len(names) == 0 {
		names = [][]byte{nil}
	}
	for _, name := range names {
		r.Unsubscribe(s.subscriber(), k, name, func(n pubsub.Counts) {
			out = s.confirm(out, n, len(name), func(b []byte) []byte {
				return commands.AppendUnsubscribed(b, s.info.proto, k, name, n)
			})
		})
	}
	return out
}

func (s *Session) subscriber() *pubsub.Subscriber {
	if s.registered == nil {
		s.registered = pubsub.NewSubscriber(s)
	}
	return s.registered
}

// confirm sends a subscription confirmation. It runs under the registry's lock, so the confirmation is correctly ordered among the
// messages. The command is at the head of the queue, and its confirmations are sent immediately, even if replies are off. In a
// transaction, the first confirmation is the command's single element in EXEC's reply, and the rest follow that reply like messages.
// length is the length of the channel name or pattern.
func (s *Session) confirm(out []byte, n pubsub.Counts, length int, frame func([]byte) []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pubsub.record(n, length)
	s.replies.setListening(s.pubsub.listens())
	return s.replies.confirm(out, s.inExec, frame)
}

// Subscribed implements commands.Session.
func (s *Session) Subscribed() bool { return s.pubsub.counts.Any() }

// Publish implements commands.Session.
func (s *Session) Publish(k pubsub.Kind, channel, payload []byte) int {
	n := s.server.pubsub.Publish(k, channel, payload, s)
	if published := s.server.options.Published; published != nil {
		published(k, channel, payload)
	}
	s.published = s.published || n > 0
	return n + s.server.pubsub.Remote().Receivers(k, channel)
}

// flushPublished wakes the sessions to which this session has sent messages. It does so once per pipeline rather than once per
// message.
func (s *Session) flushPublished() {
	if s.published {
		s.published = false
		s.server.Flush()
	}
}

// unsubscribeAll ends all subscriptions without confirmations. It must be called on the session's goroutine, without holding s.mu.
func (s *Session) unsubscribeAll() {
	if s.registered == nil {
		return
	}
	s.server.pubsub.Drop(s.registered)
	s.mu.Lock()
	s.pubsub.clear()
	s.replies.setListening(s.pubsub.listens())
	s.mu.Unlock()
}

// PublishAfterReply publishes a message caused by a request at a partition. to is the request's replier, which must be filled immediately
// afterwards; the originating session receives the message after that reply. For all other sessions, and if to belongs to no session,
// the message is delivered normally. The caller must call Flush afterwards.
func (srv *Server) PublishAfterReply(to replication.Replier, k pubsub.Kind, channel, payload []byte) {
	var cause any
	if sl := slotOf(to); sl != nil {
		cause = sl
	}
	srv.pubsub.Publish(k, channel, payload, cause)
}

// slotOf returns the slot of a request from a client of this node, or nil for any other request.
func slotOf(to replication.Replier) *slot {
	switch to := to.(type) {
	case *slot:
		return to
	case *execution:
		return to.slot
	case member:
		return to.slot
	case *run:
		return to.slot
	}
	return nil
}

// PubSub returns the subscription registry. A caller that publishes from outside a session must call Flush afterwards.
func (srv *Server) PubSub() *pubsub.Registry { return srv.pubsub }

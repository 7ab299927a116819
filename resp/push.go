package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// subscriptions is the state of a session's subscriptions.
type subscriptions struct {
	// subscriber is nil until the first subscription. Only the goroutine that owns the session writes it.
	subscriber *pubsub.Subscriber
	// inExec is set while a transaction runs. Messages that it causes follow its reply, and a subscription confirmation is part of
	// that reply. Only the session's goroutine writes inExec.
	inExec bool
	// published is set if this session has sent messages to other sessions, and must still call Server.Flush. Only the session's
	// goroutine writes it.
	published bool
	// The fields below are protected by the session's lock.
	counts pubsub.Counts // written only by the session's goroutine
	bytes  int           // approximate memory of the subscriptions
	// held contains messages to send after the reply of the running command.
	held []byte
	// hold is set if all messages must be added to held, because the running command's reply confirms their subscription and must be
	// sent first.
	hold bool
	// last is the last queued slot with messages to send after its reply. While it is queued, messages from other sessions are
	// appended to it too, so that the client receives all messages in publication order.
	last *slot
}

var _ pubsub.Receiver = (*Session)(nil)

// Receive implements pubsub.Receiver. It sends the message after the replies that are ready, and before those of unfinished commands.
// A message that the session caused itself follows the reply of the command that caused it. That command is still running, in the
// session or at the partition, and is answered right after this call.
func (s *Session) Receive(m *pubsub.Message) bool {
	runner, _ := m.Cause.(*Session)
	sl, _ := m.Cause.(*slot)
	own := runner == s
	s.mu.Lock()
	if s.closed || s.aborted {
		s.mu.Unlock()
		return false
	}
	frame := encoded(m, s.info.proto)
	trailing := sl != nil && sl.session == s && sl.state != slotFilled
	switch {
	case !s.withinLimitLocked(len(frame)):
		s.overflowLocked()
	case trailing:
		s.pushTrailingLocked(sl, frame)
	case own || s.pubsub.hold:
		s.pubsub.held = append(s.pubsub.held, frame...)
	case s.pubsub.last != nil:
		s.pushTrailingLocked(s.pubsub.last, frame)
	default:
		s.out.add(frame)
	}
	taken := !s.aborted
	notify := !own && !trailing && !s.notified
	s.notified = s.notified || notify
	s.mu.Unlock()
	if notify {
		s.owner.notify(s)
	}
	return taken
}

// pushTrailingLocked queues a message to be sent after the reply of a queued slot.
func (s *Session) pushTrailingLocked(sl *slot, frame []byte) {
	sl.trailing = append(sl.trailing, frame...)
	s.kept += len(frame)
	s.pubsub.last = sl
}

// releaseTrailingLocked sends the push messages that were waiting for the reply of sl. That reply must already be in the output
// buffer.
func (s *Session) releaseTrailingLocked(sl *slot) {
	if s.track.last == sl {
		s.track.last = nil
	}
	if s.pubsub.last == sl {
		s.pubsub.last = nil
	}
	if sl.trailing == nil {
		return
	}
	s.kept -= len(sl.trailing)
	if !s.closed && !s.aborted {
		s.out.add(sl.trailing)
	}
	sl.trailing = nil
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

// releaseLocked sends the messages that were held for a command's reply, which is in the output by now.
func (s *Session) releaseLocked() {
	p := &s.pubsub
	if len(p.held) > 0 && !s.closed && !s.aborted {
		s.out.add(p.held)
	}
	p.held, p.hold = nil, false
}

// Subscribe implements commands.Session.
func (s *Session) Subscribe(out []byte, k pubsub.Kind, names [][]byte) []byte {
	if s.closed {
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
	if s.pubsub.subscriber == nil {
		s.pubsub.subscriber = pubsub.NewSubscriber(s)
	}
	return s.pubsub.subscriber
}

// confirm sends a subscription confirmation. It runs under the registry's lock, so the confirmation is correctly ordered among the
// messages. The command is at the head of the queue, and its confirmations are sent immediately, even if replies are off. In a
// transaction, the first confirmation is the command's single element in EXEC's reply, and the rest follow that reply like messages.
// length is the length of the channel name or pattern.
func (s *Session) confirm(out []byte, n pubsub.Counts, length int, frame func([]byte) []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pubsub.bytes += (n.Total() - s.pubsub.counts.Total()) * (length + perSubscription)
	s.pubsub.counts = n
	switch {
	case s.pubsub.inExec:
		s.pubsub.hold = true
		if len(out) == 0 {
			return frame(out)
		}
		s.pubsub.held = frame(s.pubsub.held)
		if !s.withinLimitLocked(0) {
			s.overflowLocked()
		}
	case s.closed || s.aborted:
	default:
		s.out.add(frame(nil))
		if !s.withinLimitLocked(0) {
			s.overflowLocked()
		}
	}
	return out
}

// Subscribed implements commands.Session.
func (s *Session) Subscribed() bool { return s.pubsub.counts.Any() }

// Publish implements commands.Session.
func (s *Session) Publish(k pubsub.Kind, channel, payload []byte) int {
	n := s.server.pubsub.Publish(k, channel, payload, s)
	if published := s.server.options.Published; published != nil {
		published(k, channel, payload)
	}
	s.pubsub.published = s.pubsub.published || n > 0
	return n + s.server.pubsub.Remote().Receivers(k, channel)
}

// flushPublished wakes the sessions to which this session has sent messages. It does so once per pipeline rather than once per
// message.
func (s *Session) flushPublished() {
	if s.pubsub.published {
		s.pubsub.published = false
		s.server.Flush()
	}
}

// unsubscribeAll ends all subscriptions without confirmations. It must be called on the session's goroutine, without holding s.mu.
func (s *Session) unsubscribeAll() {
	if s.pubsub.subscriber == nil {
		return
	}
	s.server.pubsub.Drop(s.pubsub.subscriber)
	s.mu.Lock()
	s.pubsub.counts, s.pubsub.bytes = pubsub.Counts{}, 0
	s.mu.Unlock()
}

// refusedInSubscribed reports whether a command is rejected because the client could not distinguish its reply from a message.
func (s *Session) refusedInSubscribed(c *commands.Command) bool {
	return s.info.proto == wire.RESP2 && !c.Has(commands.InSubscribed) && s.Subscribed()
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
	}
	return nil
}

// PubSub returns the subscription registry. A caller that publishes from outside a session must call Flush afterwards.
func (srv *Server) PubSub() *pubsub.Registry { return srv.pubsub }

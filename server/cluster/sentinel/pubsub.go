package sentinel

import (
	"fmt"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/resp/wire"
)

// The limits of one subscriber.
const (
	maxSubscriptions = 128
	maxChannelBytes  = 256
	maxQueuedChanges = 32
)

const switchMaster = "+switch-master"

// event is a message for subscribers. Its text depends on the connection: see session.address.
type event struct {
	channel string
	node    Instance // for switchMaster, the previous master
	as      role
	master  Instance
}

// eventsBetween returns the events that lead from one view to the next. old is nil for the first view, which is not a change.
func eventsBetween(old, next *View) (events []event) {
	if old == nil {
		return nil
	}
	add := func(channel string, as role, nodes, except []Instance) {
		for _, node := range nodes {
			if !slices.Contains(except, node) {
				events = append(events, event{channel, node, as, next.Master})
			}
		}
	}
	add("+sentinel", asSentinel, next.Sentinels, old.Sentinels)
	if old.Master != next.Master {
		add(switchMaster, asMaster, []Instance{old.Master}, nil)
		// Redis announces the previous master as a replica even if it is down. node-redis depends on this event, because its pattern
		// "switch-master" lacks the plus sign.
		add("+slave", asReplica, []Instance{old.Master}, next.Replicas)
	}
	add("+slave", asReplica, next.Replicas, old.Replicas)
	add("+sdown", asReplica, old.Replicas, append([]Instance{next.Master}, next.Replicas...))
	return events
}

func (s *session) enqueue(events []event) {
	select {
	case s.events <- events:
	default:
		s.close()
	}
}

func (s *session) sendEvents() {
	defer s.close()
	for events := range s.events {
		if err := s.publish(events); err != nil {
			return
		}
	}
}

func (s *session) publish(events []event) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		text := s.eventText(e)
		if slices.Contains(s.channels, e.channel) {
			s.out = wire.AppendPush(s.out, s.proto, 3)
			s.appendStrings("message", e.channel, text)
		}
		for _, pattern := range s.patterns {
			if glob.Match(pattern, e.channel) {
				s.out = wire.AppendPush(s.out, s.proto, 4)
				s.appendStrings("pmessage", pattern, e.channel, text)
			}
		}
	}
	return s.flush()
}

func (s *session) eventText(e event) string {
	host, port := s.address(e.node, e.as)
	masterHost, masterPort := s.address(e.master, asMaster)
	if e.channel == switchMaster {
		return strings.Join([]string{s.srv.o.Name, host, port, masterHost, masterPort}, " ")
	}
	return strings.Join([]string{string(e.as), s.instanceName(e.node, e.as), host, port, "@", s.srv.o.Name, masterHost, masterPort}, " ")
}

func (s *session) subscribe(args []string) error    { return s.add("subscribe", &s.channels, args) }
func (s *session) psubscribe(args []string) error   { return s.add("psubscribe", &s.patterns, args) }
func (s *session) unsubscribe(args []string) error  { return s.drop("unsubscribe", &s.channels, args) }
func (s *session) punsubscribe(args []string) error { return s.drop("punsubscribe", &s.patterns, args) }

func (s *session) add(command string, list *[]string, names []string) error {
	tooLong := slices.ContainsFunc(names, func(name string) bool { return len(name) > maxChannelBytes })
	if tooLong || len(s.channels)+len(s.patterns)+len(names) > maxSubscriptions {
		return fmt.Errorf("ERR a Sentinel connection is limited to %d subscriptions of %d bytes each", maxSubscriptions, maxChannelBytes)
	}
	for _, name := range names {
		if !slices.Contains(*list, name) {
			*list = append(*list, name)
		}
		s.confirm(command, wire.AppendBulkString(nil, name))
	}
	return nil
}

func (s *session) drop(command string, list *[]string, names []string) error {
	if len(names) == 0 {
		names = slices.Clone(*list)
	}
	if len(names) == 0 {
		s.confirm(command, wire.AppendNull(nil, s.proto))
	}
	for _, name := range names {
		*list = slices.DeleteFunc(*list, func(other string) bool { return other == name })
		s.confirm(command, wire.AppendBulkString(nil, name))
	}
	return nil
}

// confirm records a change of the subscriptions, and appends its reply.
func (s *session) confirm(command string, encodedName []byte) {
	count := len(s.channels) + len(s.patterns)
	s.subscribed.Store(count > 0)
	s.out = wire.AppendPush(s.out, s.proto, 3)
	s.appendStrings(command)
	s.out = append(s.out, encodedName...)
	s.out = wire.AppendInt(s.out, int64(count))
}

// inSubscriberMode reports whether the client can run only the commands of a subscriber.
func (s *session) inSubscriberMode() bool { return s.proto == wire.RESP2 && s.subscribed.Load() }

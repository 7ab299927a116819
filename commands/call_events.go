package commands

import "github.com/millrace-io/millrace/internal/state/topic"

// The two kinds of channel and the classes of events, as in Redis' notify-keyspace-events.
const (
	EventKeyspace Interest = 1 << iota // K: __keyspace@<db>__:<key>
	EventKeyevent                      // E: __keyevent@<db>__:<event>
	EventGeneric                       // g
	EventString                        // $
	EventList                          // l
	EventSet                           // s
	EventHash                          // h
	EventZset                          // z
	EventExpired                       // x
	EventEvicted                       // e
	EventStream                        // t
	EventModule                        // d
	EventKeyMiss                       // m
	EventNew                           // n

	// EventMask covers all of the bits above. Other kinds of effects use higher bits.
	EventMask Interest = 1<<iota - 1

	// EventAll is the flag A of notify-keyspace-events: all classes except EventKeyMiss and EventNew.
	EventAll = EventGeneric | EventString | EventList | EventSet | EventHash | EventZset | EventExpired | EventEvicted |
		EventStream | EventModule
)

// Notify emits a keyspace event for a key in the selected database.
func (c *Call) Notify(class Interest, event string, key []byte) {
	c.notifyIn(class, event, c.DBIndex, key)
}

// miss emits the keymiss event for a read of a missing key. The retry of a blocked command does not emit the event again.
func (c *Call) miss(name []byte) {
	if !c.Woken {
		c.Notify(EventKeyMiss, "keymiss", name)
	}
}

// notifyIn is Notify for a key of another database.
func (c *Call) notifyIn(class Interest, event string, db int, key []byte) {
	if c.interest&class != 0 {
		c.collect(Effect{Event: event, DB: db, Key: string(topic.NameOf(key))})
	}
}

// eventLetters are the letters of notify-keyspace-events, in the order of the bits.
const eventLetters = "KEg$lshzxetdmn"

// Events returns the events that a notify-keyspace-events value enables. The value must include both a channel kind and an event class
// to enable any.
func Events(has func(letter byte) bool) Interest {
	var i Interest
	for bit := range len(eventLetters) {
		if has(eventLetters[bit]) {
			i |= 1 << bit
		}
	}
	if i&(EventKeyspace|EventKeyevent) == 0 {
		return 0
	}
	return i
}

// SetInterest sets which of the effects in mask are collected. It is safe for concurrent use.
func (m *Machine) SetInterest(mask, wanted Interest) {
	for {
		old := m.interest.Load()
		if m.interest.CompareAndSwap(old, old&^uint32(mask)|uint32(wanted&mask)) {
			return
		}
	}
}

// Interest returns the set of effects that are collected.
func (m *Machine) Interest() Interest { return Interest(m.interest.Load()) }

// keyEvent emits an event that originates in the keyspace rather than in a command.
func (m *Machine) keyEvent(class Interest, event string, db int, name string) {
	if m.Interest()&class != 0 && topic.NameOf(name) == name {
		m.effects.Emitted = append(m.effects.Emitted, Effect{Event: event, DB: db, Key: name})
	}
}

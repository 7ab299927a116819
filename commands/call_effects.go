package commands

import (
	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// Effects holds the side effects of a batch of commands, other than replies and state changes. The machine passes them to the
// partition, and each node notifies its own clients.
type Effects struct {
	// Ready lists the keys that blocked commands should check again, because entries were added, or the key or one of its groups was
	// deleted.
	Ready []blocking.Signal
	// All is set if every blocked command should check its keys again.
	All bool
	// Emitted lists, in order, the effects of the command that is being applied. It is empty unless they were requested with
	// Machine.SetInterest.
	Emitted []Effect
}

// Effect is a side effect of a command that may interest subscribers. Commands know nothing about subscribers: a command's effects are
// returned with its reply, in Request.EffectsOut, so the receiver knows which client caused them.
type Effect struct {
	Kind EffectKind
	// Event is the name of a KeyEvent.
	Event string
	DB    int
	Key   string
	// Denial describes the ACL denial of a DeniedInScript effect.
	Denial *Denial
}

// EffectKind is the kind of an Effect. Effects are collected only while someone needs them; see Interest.
type EffectKind uint8

const (
	// KeyEvent means that something happened to a key. It becomes a keyspace notification.
	KeyEvent EffectKind = iota
	// Published is a message that a script published, and PublishedShard is the same for a shard channel. Event is the channel, and
	// Key is the message.
	Published
	PublishedShard
	// DeniedInScript means that a script called a command that the user has no permission to run. It is recorded in the ACL log.
	DeniedInScript
	// RanInScript is a command that a script ran. Event is the MONITOR line.
	RanInScript
)

// Interest is the set of effects to collect. The machine checks it before it builds an effect, so unwanted effects cost nothing.
type Interest uint32

// collect records a side effect of the command. A command that is applied from the log appends it to the machine's list, which also
// receives the keyspace's events. A read has its own list.
func (c *Call) collect(e Effect) {
	if c.effects != nil {
		c.effects.Emitted = append(c.effects.Emitted, e)
	} else {
		c.readEffects = append(c.readEffects, e)
	}
}

// returnEffects passes a command's effects to the caller, if it asked for them. The caller takes ownership of the slice.
func (r *Request) returnEffects(effects []Effect) {
	if len(effects) > 0 && r.EffectsOut != nil {
		*r.EffectsOut = effects
	}
}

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

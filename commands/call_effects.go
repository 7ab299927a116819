package commands

import "github.com/millrace-io/millrace/internal/state/blocking"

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

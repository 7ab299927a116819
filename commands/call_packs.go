package commands

import (
	"errors"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

const (
	// stepsOfPack is what a script pays for each pack that one of its commands enters, whether that is in memory or not:
	// all replicas must end it at the same step.
	stepsOfPack = 20_000
	// maxFromPacks is how many bytes a reply may take from packs unless it is sent in parts. Nothing else bounds such a reply,
	// as the stream may be larger than the memory.
	maxFromPacks = 64 << 20
	// maxPackedDump is the size of the largest stream with packs that DUMP returns.
	maxPackedDump = 512 << 20
)

var (
	errFromPacks  = errors.New("ERR this reply can take 64 MiB of old entries from disk at most: ask for fewer with COUNT")
	errPackedDump = errors.New("ERR DUMP can't return a stream of more than 512 MiB with entries on disk: use millrace backup or export")
)

// wouldWait is the panic with which a read gives up that would have to wait for the disk while it holds the partition. So
// no code between the command and the stream can take the pack for the end of the entries.
type wouldWait struct{}

// giveUpWaiting ends a panic with wouldWait, and notes it. It has to be deferred.
func giveUpWaiting(would *bool) {
	switch v := recover().(type) {
	case nil:
	case wouldWait:
		*would = true
	default:
		panic(v)
	}
}

// packUse is what a command may do with packs, and has done.
type packUse struct {
	mayWait  bool              // the command may wait for the disk though it holds the partition
	waits    func(load func()) // see Machine.OnWait; may be nil
	tolerant bool              // see Tolerates
	last     *streams.Pack     // that it has entered
	steps    int               // what the packs that it has entered cost a script
	taken    int               // bytes of its reply
	lost     error             // entries of its reply can't be read
}

// packWatcher is a Call as the streams that it uses see it.
type packWatcher Call

// EntersPack implements streams.Watcher.
func (c *packWatcher) EntersPack(p *streams.Pack, half streams.Half, waits bool) {
	if last := c.packs.last; last == nil || last.Number() != p.Number() {
		c.packs.last = p
		c.packs.steps += stepsOfPack
	}
	switch {
	case !waits:
	case !c.packs.mayWait:
		panic(wouldWait{})
	case c.packs.waits != nil:
		c.packs.waits(func() { _, _ = p.Load(half) }) // the stream meets an error itself
	}
}

// Tolerates implements streams.Watcher. A logged command must change the state as it does where no client gets its reply.
// There it needs only the IDs. So it goes on like that, and its client gets the error.
func (c *packWatcher) Tolerates(err *streams.PackError) bool {
	if c.packs.tolerant {
		c.Unheard, c.packs.lost = true, err
	}
	return c.packs.tolerant
}

// begin returns what the command loads of a pack at first.
func (c *packWatcher) begin() streams.Half {
	if c.Unheard && c.Applying {
		return streams.PackIDs
	}
	return streams.PackEntries
}

// watched returns a key whose packs are read by the rules of this call.
func (c *Call) watched(k *keyspace.Key) *keyspace.Key {
	if c.State == nil {
		return k // a view holds nothing up
	}
	w := (*packWatcher)(c)
	return k.Watched(w, w.begin())
}

// watch is watched for a stream that the call may change. It lasts until the end of the command.
func (c *Call) watch(s *keyspace.StreamValue) {
	w := (*packWatcher)(c)
	s.Watch(w, w.begin())
}

// packsFull reports whether the reply has all that it may take from packs.
func (c *Call) packsFull() bool { return c.packs.taken >= maxFromPacks }

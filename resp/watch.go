package resp

import (
	"encoding/binary"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
)

// Unwatch implements commands.Session.
func (s *Session) Unwatch() {
	s.mu.Lock()
	s.watches.clear()
	s.mu.Unlock()
}

// watchSet holds the versions of the watched keys. It changes under the session's lock. No command
// runs while a WATCH is unanswered, so EXEC may read it without the lock.
type watchSet struct {
	keys  []replication.Watched
	has   map[watchedAt]bool // one entry for each of keys
	bytes int                // approximate memory
}

func (ws *watchSet) clear() { *ws = watchSet{} }

// watchReply records the versions of the keys that WATCH has read.
type watchReply struct{ *slot }

// Fill implements replication.Replier.
func (w watchReply) Fill(o replication.Outcome, reply []byte) {
	const size = 12
	if len(reply) > 0 && reply[0] == 0 {
		names := w.args[1:]
		reply = reply[1:]
		w.session.mu.Lock()
		for k, name := range names {
			v := reply[k*size:]
			w.session.watches.add(replication.Watched{
				DB: w.req.DB, Key: append([]byte(nil), name...),
				Index: binary.LittleEndian.Uint64(v), Ordinal: binary.LittleEndian.Uint32(v[8:]),
			})
		}
		w.session.mu.Unlock()
		reply = wire.AppendSimple(nil, "OK")
	}
	w.slot.Fill(o, reply)
}

// add adds a watched key. If a key is watched twice, the first version is kept.
func (ws *watchSet) add(w replication.Watched) {
	at := watchedAt{w.DB, string(w.Key)}
	if ws.has[at] {
		return
	}
	if ws.has == nil {
		ws.has = make(map[watchedAt]bool)
	}
	ws.has[at] = true
	ws.keys = append(ws.keys, w)
	ws.bytes += 2*len(w.Key) + perWatchedKey
}

// watchedAt identifies a watched key by database and name.
type watchedAt struct {
	db  int
	key string
}

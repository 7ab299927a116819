package keyspace

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// Hash returns a hash of all replicated state. Two nodes that have applied the same log have the same hash. It reads the whole state.
func (st *State) Hash() uint64 { return st.LiveHash(0) }

// LiveHash returns the hash of the keys visible to a reader at now. It omits keys past their deadline, so it does not depend on
// whether they have been deleted yet.
func (st *State) LiveHash(now int64) uint64 {
	return (&View{dbs: st.dbs, settings: st.settings, users: &st.users, userHistory: &st.userHistory, scripts: &st.scripts, libraries: st.libraries, packs: st.sums.Packs > 0, maxBacklog: st.maxBacklog}).hash(now)
}

// Hash returns the hash that the state had when the view was taken.
func (v *View) Hash() uint64 { return v.hash(0) }

func (v *View) hash(now int64) uint64 {
	h := &sectionHasher{digest: xxhash.New()}
	if err := v.write(h, now); err != nil {
		panic(err) // the hasher never returns an error
	}
	return h.digest.Sum64()
}

type sectionHasher struct{ digest *xxhash.Digest }

func (h *sectionHasher) Section(kind uint8, body []byte) error {
	var head [9]byte
	head[0] = kind
	binary.LittleEndian.PutUint64(head[1:], uint64(len(body)))
	h.digest.Write(head[:])
	h.digest.Write(body)
	return nil
}

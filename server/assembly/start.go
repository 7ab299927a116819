package assembly

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/storage"
)

// startIdentity distinguishes this start of the node from its other starts, and from those of other nodes.
type startIdentity struct {
	at     time.Time
	origin replication.Origin
	runID  string // 40 hex digits, for clients
}

// number increments the data directory's persistent start counter, and derives this start's identity and run ID.
func (s *startIdentity) number(f *storage.DataDir) error {
	id, err := f.Node().Number()
	if err != nil {
		return err
	}
	boot, err := f.NextBoot()
	if err != nil {
		return err
	}
	sum := sha1.Sum(fmt.Appendf(nil, "%d %d", rand.Uint64(), s.at.UnixNano()))
	s.origin, s.runID = replication.Origin{Node: id, Boot: boot}, hex.EncodeToString(sum[:])
	return nil
}

package keyspace

import (
	"math"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/internal/state/trees"
)

// MaxBacklog is 0, unless the leader has logged that its memory is scarce. It is then the number of
// existing entries above which a stream or a group waits before it indexes them.
func (st *State) MaxBacklog() int { return st.maxBacklog }

// MaxBacklog is State.MaxBacklog.
func (v *View) MaxBacklog() int { return v.maxBacklog }

// SetMaxBacklog sets MaxBacklog.
func (st *State) SetMaxBacklog(entries int) {
	st.maxBacklog = entries
	st.changed = true
}

func (rs *restorer) scarce(body []byte) error {
	st, d := rs.st, decode.Reader{Rest: body}
	named := trees.OfMap(&st.users).Len() + trees.OfMap(&st.scripts).Len() + trees.OfMap(&st.libraries.sources).Len()
	entries := d.Uvarint()
	switch {
	case st.maxBacklog > 0 || named > 0 || rs.db != nil:
		return errOrder
	case !d.Done() || entries == 0 || entries > math.MaxInt32:
		return errMalformed
	}
	st.maxBacklog = int(entries)
	return nil
}

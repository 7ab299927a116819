package standby

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage"
)

// Record is the cluster's role, as shared by all its nodes.
type Record struct {
	Role      string `json:"-"`               // one of the roles in package meta
	Chain     string `json:"chain,omitempty"` // the ID of the archive that the cluster writes or follows
	Takeovers uint64 `json:"takeovers,omitempty"`
	// File is the number of the archive file that gave the cluster its role: the file that records its promotion, or its last file
	// before a demotion.
	File uint64 `json:"file,omitempty"`
	// Within is the limit on archive lag (backup-log-within) that the last archive file records, in ms. A standby that is promoted by
	// force relies on the old primary rejecting writes beyond that limit.
	Within int64 `json:"within_ms,omitempty"`
	// By is the cluster that has replaced this one, and At is when it did.
	By string    `json:"by,omitempty"`
	At time.Time `json:"at,omitzero"`
	// Start describes the last promotion if it began a new archive, in which case no archive file records it.
	Start *Start `json:"start,omitempty"`

	step uint64
}

// Start describes a promotion that begins a new archive instead of continuing the old one.
type Start struct {
	Applied uint64   `json:"applied"` // the sum of the partitions' applied indexes just before the promotion
	Term    uint64   `json:"term,string"`
	Voters  []uint64 `json:"voters"`
}

// Writes reports whether the cluster writes the archive: it is the primary, or is being demoted.
func (r *Record) Writes() bool { return r.Role == meta.Leads || r.Role == meta.Demotes }

// Role holds the cluster role (primary or standby) on a node. It is safe for concurrent use.
type Role struct {
	dir  *storage.DataDir
	live *config.Live
	meta MetaGroup // nil on a standalone node

	known  atomic.Pointer[known]
	waived atomic.Bool           // an operator has removed backup-log-within at runtime
	lease  atomic.Pointer[Lease] // permits writes while the archive is current; nil if there has been none

	saving syncx.Mutex // held while own is changed
	own    atomic.Pointer[file]
	mu     sync.Mutex // held while known is changed
}

type known struct {
	Record
	refusal error
	next    chan struct{} // closed when the record is replaced
}

// OpenRole loads the role from a data directory.
func OpenRole(dir *storage.DataDir, live *config.Live) (*Role, error) {
	own, err := load(dir.FS(), dir.Dir())
	if err != nil {
		return nil, err
	}
	s := &Role{dir: dir, live: live, saving: syncx.NewMutex()}
	s.own.Store(&own)
	own.Record.Role = own.Role
	s.note(own.Record)
	return s, nil
}

// UseMetaGroup makes ro store the cluster role in the meta group. It must be called before the node starts.
func (ro *Role) UseMetaGroup(group MetaGroup) { ro.meta = group }

// MetaGroup is the Raft group in which a cluster stores its role.
type MetaGroup interface {
	Operate(ctx context.Context, words ...string) error
}

// Observe updates the cluster role from a state of the meta group. Until the meta group records a role, the role in the data directory
// applies.
func (ro *Role) Observe(state *meta.State) {
	step, role, text := state.Role()
	if step > ro.Get().step {
		r := Record{Role: role, step: step}
		_ = json.Unmarshal([]byte(text), &r) // always valid: a node has encoded it
		ro.note(r)
	}
}

func (ro *Role) note(r Record) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	was := ro.known.Load()
	if was != nil && was.step >= r.step {
		return
	}
	r.Chain = cmp.Or(r.Chain, ro.dir.Node().ClusterID)
	ro.known.Store(&known{r, r.refusal(), make(chan struct{})})
	if was != nil {
		close(was.next)
	}
}

// Get returns the current cluster role.
func (ro *Role) Get() Record { return ro.known.Load().Record }

// Next returns a channel that is closed when the cluster role's Record changes.
func (ro *Role) Next() <-chan struct{} { return ro.known.Load().next }

// Change replaces the cluster role's Record with a modified copy. It fails if the Record has changed since the copy was made. taken is
// the new partition layout for a promotion, and nil otherwise.
func (ro *Role) Change(ctx context.Context, to Record, taken *meta.TakeoverLayout) error {
	if ro.meta != nil {
		text, err := json.Marshal(to)
		if err != nil {
			return err
		}
		return ro.meta.Operate(ctx, meta.SideArgs(to.step, to.Role, string(text), taken)...)
	}
	return ro.save(func(f *file) error {
		if to.step != ro.Get().step {
			return meta.ErrStaleStep
		}
		to.step++
		f.Role, f.Record = to.Role, to
		return nil
	}, func() { ro.note(to) })
}

// MoveToCluster copies the role from a new or formerly standalone data directory to the meta group, unless the meta group already
// records one.
func (ro *Role) MoveToCluster(ctx context.Context) error {
	r := ro.Get()
	if ro.meta == nil || r.step != 0 || ro.own.Load().Format == 0 {
		return nil
	}
	if err := ro.Change(ctx, r, nil); err != nil && ro.Get().step == 0 {
		return fmt.Errorf("record the role %q in the cluster: %w", r.Role, err)
	}
	return nil
}

// Position returns how far this node has followed the archive, or nil if it does not follow. The caller must not change it.
func (ro *Role) Position() *Position { return ro.own.Load().Position }

// SavePosition makes a position durable. A nil position records that the node does not follow.
func (ro *Role) SavePosition(p *Position) error {
	return ro.save(func(f *file) error {
		r := ro.Get()
		f.Role, f.Record, f.Position = r.Role, r, p
		return nil
	}, func() {})
}

func (ro *Role) save(change func(*file) error, saved func()) error {
	ro.saving.Lock()
	defer ro.saving.Unlock()
	f := *ro.own.Load()
	if err := change(&f); err != nil {
		return err
	}
	if err := f.save(ro.dir.FS(), ro.dir.Dir()); err != nil {
		return err
	}
	ro.own.Store(&f)
	saved()
	return nil
}

package standby

import (
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/config"
)

//lint:file-ignore ST1005 Clients read these texts.

// ErrBehind rejects writes while the archive lags by more than backup-log-within.
var ErrBehind = errors.New("READONLY archive lag exceeds backup-log-within")

// ErrArchiveMissing replaces ErrBehind in replies to clients while the archive cannot be found at the backup-to location.
var ErrArchiveMissing = errors.New("READONLY this cluster's archive is missing from backup-to, so a standby may have been promoted: run millrace health")

func (r *Record) refusal() error {
	switch r.Role {
	case meta.Demotes:
		return errors.New("READONLY this cluster is being demoted")
	case meta.Follows:
		return errors.New("READONLY this is a standby: send writes to the primary, or promote this cluster")
	case meta.Replaced:
		return fmt.Errorf("READONLY replaced by cluster %s at %s", r.By, r.At.UTC().Format(time.RFC3339))
	}
	return nil
}

// Lease permits the primary to accept writes for a limited time. At is a time at which the archive had all writes, and recorded no
// promotion of another cluster. Within is the backup-log-within setting in the last archive file at that time.
type Lease struct {
	At     time.Time
	Within time.Duration
}

// Age returns the time since l.At, by whichever clock shows more. Only the wall clock counts time during suspend, and only the
// monotonic clock cannot be set back.
func (l *Lease) Age() time.Duration {
	now := time.Now()
	return max(now.Sub(l.At), now.Round(0).Sub(l.At.Round(0)))
}

// Lease returns the newest lease, or nil if this process has had none.
func (ro *Role) Lease() *Lease { return ro.lease.Load() }

// Extend replaces the lease that permits writes with l, unless the current lease is newer.
func (ro *Role) Extend(l Lease) {
	for was := ro.lease.Load(); (was == nil || !l.At.Before(was.At)) && !ro.lease.CompareAndSwap(was, &l); was = ro.lease.Load() {
	}
}

// Limit returns how far the archive may lag before writes are rejected, or 0 if there is no limit. A raised limit takes effect once an
// archive file records it.
func (ro *Role) Limit() time.Duration { return ro.limit(ro.live.Config()) }

func (ro *Role) limit(c *config.Config) time.Duration {
	if !c.BackupLog || c.BackupLogWithin == 0 && ro.waived.Load() {
		return 0
	}
	return lower(c.BackupLogWithin, time.Duration(ro.known.Load().Within)*time.Millisecond)
}

// lower returns the lower of two limits, where 0 means no limit.
func lower(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// Refusal returns the error with which writes are currently rejected, or nil if they are allowed.
func (ro *Role) Refusal() error {
	if err := ro.known.Load().refusal; err != nil {
		return err
	}
	if limit := ro.Limit(); limit > 0 {
		if l := ro.lease.Load(); l == nil || l.Age() > lower(limit, l.Within) {
			return ErrBehind
		}
	}
	return nil
}

// Follow registers handlers for runtime changes of backup-log-within, the limit on archive lag. A new limit is measured from when it
// is set, since no standby relies on it before an archive file records it. Removing the limit at runtime takes effect at once, whereas
// a restart without the setting keeps the limit of the last archive file.
func (ro *Role) Follow(live *config.Live) {
	live.OnChange("backup-log-within", func(c *config.Config) error {
		ro.waived.Store(c.BackupLogWithin == 0)
		return nil
	})
	for _, name := range []string{"backup-log", "backup-log-within"} {
		live.OnChange(name, func(c *config.Config) error {
			if ro.Limit() == 0 && ro.Get().Within == 0 && ro.limit(c) > 0 {
				ro.Extend(Lease{At: time.Now()})
			}
			return nil
		})
	}
}

// StuckAfter is how long the archiving node may make no progress before the next node tries to write the archive.
const StuckAfter = 15 * time.Second

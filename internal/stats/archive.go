package stats

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// Archive adds to ArchiveStatus what the overview does not show.
type Archive struct {
	ArchiveStatus
	On           bool         // backup-log is set, or the cluster is not the primary
	Cause        ArchiveCause // category of Trouble
	Files, Bytes uint64       // written by this process
	Seeds        uint64       // how often this standby process has restored its state from a backup
}

// ArchiveStatus describes the progress of log archiving or, on a standby, of following the archive.
type ArchiveStatus struct {
	Role    string    `json:"role"` // leads, demotes, follows or replaced
	Chain   string    `json:"chain"`
	File    uint64    `json:"file"`             // the last archive file that the node knows of or has applied
	Behind  float64   `json:"behind_seconds"`   // since the archive, or a standby, last had all writes
	Trouble string    `json:"trouble"`          // why it makes no progress; empty if it does
	Within  float64   `json:"within_seconds"`   // 0 means no limit
	BackTo  time.Time `json:"back_to,omitzero"` // the earliest recovery point
	Gap     time.Time `json:"last_gap,omitzero"`
	Demoted bool      `json:"demoted,omitempty"`      // the archive's last file records that the primary was demoted
	Lacks   bool      `json:"lacks_backup,omitempty"` // no base backup covers the newest files yet
	// Loss is when files needed for a restore were last found to be missing. Lost names those files.
	Loss time.Time `json:"last_loss,omitzero"`
	Lost string    `json:"lost,omitempty"`
}

// Follows reports whether the node is a standby.
func (a ArchiveStatus) Follows() bool { return a.Role == "follows" }

// Brief returns a short summary such as "archive lag 3 seconds, earliest recovery point 15 December 06:00", or "" if there is no
// archive.
func (a ArchiveStatus) Brief() string { return a.BriefIn(time.Local) }

// BriefIn is like Brief, in a time zone.
func (a ArchiveStatus) BriefIn(zone *time.Location) string {
	lag := "lag " + display.Age(time.Duration(a.Behind*float64(time.Second)))
	switch {
	case a.Role == "":
		return ""
	case a.Follows():
		return "standby, " + lag
	case a.Role == "replaced":
		return "replaced by another cluster"
	case a.Role == "demotes":
		return "being demoted, archive " + lag
	case a.BackTo.IsZero() || a.Lacks && !a.Loss.IsZero():
		return "archive " + lag + ", no usable base backup"
	}
	return "archive " + lag + ", earliest recovery point " + a.BackTo.In(zone).Format("2 January 15:04")
}

// ArchiveCause classifies why the log is not being archived.
type ArchiveCause uint8

// The causes. StoreFails is also used for any failure that the other causes do not cover.
const (
	StoreFails ArchiveCause = iota
	NoRecoveryPoint
	ChainMissing
)

// ArchiveLoss records the last time that archive files were found to be missing. The zero value means never.
type ArchiveLoss struct {
	At   time.Time
	What string
}

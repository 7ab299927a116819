package overview

import (
	"cmp"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

const (
	// archiveLate and standbyLate are the lags at which the archive or a standby causes a warning. A standby cannot be ahead of its
	// archive.
	archiveLate = 30 * time.Second
	standbyLate = 45 * time.Second
	// gapWarningFor is how long a warning is shown after a gap in the archived log, or a loss of its files.
	gapWarningFor = time.Hour
)

// Archive describes the progress of log archiving or, on a standby, of following the archive. It is zero without backup-log.
type Archive struct {
	Role    string    `json:"role"` // leads, demotes, follows or replaced
	Chain   string    `json:"chain"`
	File    uint64    `json:"file"`
	Behind  float64   `json:"behind_seconds"`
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

func archiveOf(f *stats.Archive) Archive {
	if !f.On {
		return Archive{}
	}
	return Archive{
		Role: f.Role, Chain: f.Chain, File: f.File, Behind: f.Behind.Seconds(), Trouble: f.Trouble, Within: f.Within.Seconds(),
		BackTo: f.Oldest, Gap: f.Lost, Demoted: f.Demoted, Lacks: f.LacksBackup, Loss: f.Loss.At, Lost: f.Loss.What,
	}
}

// Archive merges the archive state of all nodes. In a primary cluster it uses the smallest lag, because only one node writes the
// archive. In a standby cluster it uses the largest lag, because every node replays the archive.
func (r *Report) Archive() (all Archive) {
	for i := range r.Nodes {
		a := r.Nodes[i].Archive
		if a.Role != "" && (all.Role == "" || a.Follows() == (a.Behind > all.Behind)) {
			all, a = a, all
		}
		all.Trouble = cmp.Or(all.Trouble, a.Trouble)
	}
	return all
}

// Follows reports whether the node is a standby.
func (a Archive) Follows() bool { return a.Role == "follows" }

// Brief returns a short summary such as "archive lag 3 seconds, earliest recovery point 15 December 06:00", or "" if there is no
// archive.
func (a Archive) Brief() string { return a.briefIn(time.Local) }

func (a Archive) briefIn(zone *time.Location) string {
	lag := "lag " + display.Age(seconds(a.Behind))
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

func (r *Report) checkArchive() {
	a := r.Archive()
	behind := "is " + display.Age(seconds(a.Behind)) + " behind"
	if a.Trouble != "" {
		behind += ": " + a.Trouble
	}
	switch age := seconds(a.Behind); {
	case a.Role == "" || a.Role == "replaced":
		return
	case a.Role == "demotes":
		r.add(Finding{Kind: NoPrimary, Bad: true, About: "This cluster", Says: "is being demoted, and its archive " + behind, More: "It rejects writes, and has not written its final archive file yet."})
	case a.Follows() && a.Demoted && a.Trouble == "":
		r.add(Finding{Kind: NoPrimary, Bad: true, About: "No cluster", Says: "accepts writes: the primary was demoted",
			More: "Run millrace cluster promote on the cluster that should become the primary."})
	case a.Follows() && a.Trouble != "":
		r.add(Finding{Kind: StandbyLate, About: "This standby", Says: behind, More: "It is not following the archive."})
	case a.Follows() && age >= standbyLate:
		r.add(Finding{Kind: StandbyLate, About: "This standby", Says: behind, More: "Check that the primary is still writing the archive."})
	case !a.Follows() && age >= archiveLate:
		r.add(Finding{Kind: ArchiveLate, About: "The archive", Says: behind, More: "Writes that are not archived yet would be lost if this cluster were lost."})
	case !a.Follows() && a.Trouble != "" && a.File == 0:
		r.add(Finding{Kind: ArchiveLate, About: "The archive", Says: "cannot start: " + a.Trouble})
	}
	if !a.Loss.IsZero() && (r.At.Sub(a.Loss) < gapWarningFor || a.Lacks) {
		more := "The latest state can still be restored."
		if a.Lacks {
			more = "The latest state cannot be restored until the next backup, which starts immediately."
		}
		r.add(Finding{Kind: BackupsLost, Bad: a.Lacks, About: "The archive", Says: "lost files " + display.Age(r.At.Sub(a.Loss)) + " ago: " + a.Lost,
			More: more + " Find out what deletes the files, such as a bucket lifecycle rule."})
	}
	if !a.Gap.IsZero() && (r.At.Sub(a.Gap) < gapWarningFor || a.Lacks) {
		r.add(Finding{
			Kind: ArchiveGap, About: "The archive", Says: "has a gap from " + display.Age(r.At.Sub(a.Gap)) + " ago",
			More: "Point-in-time recovery is not possible between the last file before the gap and the next backup.",
		})
	}
}

// Timestamp formats a time with millisecond precision, in local time and in UTC.
func Timestamp(t time.Time) string {
	text := t.Local().Format("2006-01-02 15:04:05.000 MST")
	if _, offset := t.Local().Zone(); offset != 0 {
		text += t.UTC().Format(" (15:04:05.000 UTC)")
	}
	return text
}

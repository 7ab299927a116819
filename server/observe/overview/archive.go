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

// Archive merges the archive state of all nodes. In a primary cluster it uses the smallest lag, because only one node writes the
// archive. In a standby cluster it uses the largest lag, because every node replays the archive.
func (r *Report) Archive() (all stats.ArchiveStatus) {
	for i := range r.Nodes {
		a := r.Nodes[i].Archive
		if a.Role != "" && (all.Role == "" || a.Follows() == (a.Behind > all.Behind)) {
			all, a = a, all
		}
		all.Trouble = cmp.Or(all.Trouble, a.Trouble)
	}
	return all
}

func describeLag(a stats.ArchiveStatus) string {
	behind := "is " + display.Age(seconds(a.Behind)) + " behind"
	if a.Trouble != "" {
		behind += ": " + a.Trouble
	}
	return behind
}

func (r *Report) checkPrimary() {
	switch a := r.Archive(); {
	case a.Role == "demotes":
		r.add(Finding{About: "This cluster", Says: "is being demoted, and its archive " + describeLag(a), More: "It rejects writes, and has not written its final archive file yet."})
	case a.Follows() && a.Demoted && a.Trouble == "":
		r.add(Finding{About: "No cluster", Says: "accepts writes: the primary was demoted",
			More: "Run millrace cluster promote on the cluster that should become the primary."})
	}
}

func (r *Report) checkStandbyLag() {
	switch a := r.Archive(); {
	case a.Follows() && a.Trouble != "":
		r.add(Finding{About: "This standby", Says: describeLag(a), More: "It is not following the archive."})
	case a.Follows() && !a.Demoted && seconds(a.Behind) >= standbyLate:
		r.add(Finding{About: "This standby", Says: describeLag(a), More: "Check that the primary is still writing the archive."})
	}
}

func (r *Report) checkArchiveLag() {
	switch a := r.Archive(); {
	case a.Role == "leads" && seconds(a.Behind) >= archiveLate:
		r.add(Finding{About: "The archive", Says: describeLag(a), More: "Writes that are not archived yet would be lost if this cluster were lost."})
	case a.Role == "leads" && a.Trouble != "" && a.File == 0:
		r.add(Finding{About: "The archive", Says: "cannot start: " + a.Trouble})
	}
}

// stillAffects reports whether damage to the archive at some time is recent, or not yet covered by a backup.
func (r *Report) stillAffects(a stats.ArchiveStatus, at time.Time) bool {
	return a.Role != "replaced" && !at.IsZero() && (r.At.Sub(at) < gapWarningFor || a.Lacks)
}

func (r *Report) checkArchiveLoss() {
	if a := r.Archive(); r.stillAffects(a, a.Loss) {
		more := "The latest state can still be restored."
		if a.Lacks {
			more = "The latest state cannot be restored until the next backup, which starts immediately."
		}
		r.add(Finding{Bad: a.Lacks, About: "The archive", Says: "lost files " + display.Age(r.At.Sub(a.Loss)) + " ago: " + a.Lost,
			More: more + " Find out what deletes the files, such as a bucket lifecycle rule."})
	}
}

func (r *Report) checkArchiveGap() {
	if a := r.Archive(); r.stillAffects(a, a.Gap) {
		r.add(Finding{
			About: "The archive", Says: "has a gap from " + display.Age(r.At.Sub(a.Gap)) + " ago",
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

package overview

import (
	"cmp"
	"time"
)

// SetZone converts the times in the report's texts to a time zone.
func (r *Report) SetZone(zone *time.Location) {
	r.zone = zone
	r.At = r.At.In(zone)
	r.Evaluate()
}

// ArchiveBrief is like stats.ArchiveStatus.Brief, in the report's time zone.
func (r *Report) ArchiveBrief() string { return r.Archive().BriefIn(cmp.Or(r.zone, time.Local)) }

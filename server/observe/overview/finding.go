package overview

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
)

// Finding is a warning or problem that needs an operator's attention.
type Finding struct {
	Kind  Kind   `json:"kind"`
	Bad   bool   `json:"bad"` // it affects clients or data
	About string `json:"about"`
	Text  string `json:"text"` // continues the sentence that About starts: "payments / ledger" "is 8 minutes behind. It has no consumers."
	// Says is the first sentence of Text, without its period. More is the rest: details and the recommended action.
	Says string `json:"says"`
	More string `json:"more"`
	// These fields are set for findings about a group or stream.
	Database int            `json:"database,omitempty"`
	Stream   display.Text   `json:"stream,omitempty"`
	Group    display.Text   `json:"group,omitempty"`
	Silent   []display.Text `json:"silent,omitempty"` // consumers that hold entries but have stopped reading
	Held     int            `json:"held,omitempty"`   // entries that the silent consumers hold
	Entry    string         `json:"entry,omitempty"`  // ID of the entry on which consumers fail
}

// Kind is the type of a finding.
type Kind string

// The kinds of findings. Problems that can cause an outage rank above late groups.
const (
	Leaderless  Kind = "no-leader"
	Refuses     Kind = "changes-refused"
	CertEnded   Kind = "certificate-ended"
	Down        Kind = "node-down"
	DiskStalled Kind = "disk-stalled"
	DiskSlow    Kind = "disk-slow"
	LinkBroken  Kind = "link-broken"
	LinkFlaps   Kind = "link-flapping"
	LinkSlow    Kind = "link-slow"
	ClockOffset Kind = "partition-clock-offset"
	SystemClock Kind = "system-clock-offset"
	FutureIDs   Kind = "future-ids"
	Busy        Kind = "command-running"
	ShardsDown  Kind = "shards-unavailable"
	Differs     Kind = "replicas-differ"
	ColdDamaged Kind = "old-entries-damaged"
	DiskLow     Kind = "disk-low"
	DiskFills   Kind = "disk-fills"
	Unsaved     Kind = "snapshot-failed"
	MemoryLow   Kind = "memory-low"
	ColdBehind  Kind = "old-entries-behind"
	Stalled     Kind = "operation-stalled"
	BackupsLost Kind = "backups-lost"
	Late        Kind = "group-late"
	Fails       Kind = "entry-fails"
	TimesOut    Kind = "jobs-time-out"
	Parked      Kind = "jobs-parked"
	ZeroLimit   Kind = "retention-zero"
	LevelLow    Kind = "queue-level-too-low"
	CrossSlot   Kind = "cross-slot"
	Importing   Kind = "moving"
	DeadLetters Kind = "dead-letters"
	ArchiveLate Kind = "archive-late"
	ArchiveGap  Kind = "archive-gap"
	StandbyLate Kind = "standby-late"
	NoPrimary   Kind = "no-side-leads"
	BackupLate  Kind = "backup-late"
	BackupLeft  Kind = "backup-left"
	CertEnds    Kind = "certificate-ends"
	OtherValue  Kind = "setting-overruled"
	Older       Kind = "older-version"
	NoStats     Kind = "node-tells-nothing"
)

// Kinds lists all kinds in display order.
var Kinds = []Kind{
	Leaderless, Refuses, CertEnded, Down, DiskStalled, LinkBroken, Busy, ClockOffset, SystemClock,
	ShardsDown, Differs, ColdDamaged, ZeroLimit, DiskSlow, LinkFlaps, DiskLow, DiskFills, Unsaved, MemoryLow, ColdBehind,
	NoPrimary, BackupsLost, ArchiveLate, StandbyLate, LevelLow, Stalled, Late, TimesOut, Fails, CrossSlot, Importing, DeadLetters, Parked,
	ArchiveGap, BackupLate, BackupLeft, CertEnds, OtherValue, Older, NoStats, FutureIDs, LinkSlow,
}

// sortFindings sorts findings by kind. The sort is stable.
func sortFindings(all []Finding) {
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(slices.Index(Kinds, a.Kind), slices.Index(Kinds, b.Kind)) })
}

func (r *Report) add(i Finding) {
	i.Text = i.Says + "."
	if i.More != "" {
		i.Text += " " + i.More
	}
	r.Findings = append(r.Findings, i)
}

func (r *Report) findingsOf(kind Kind) (items []Finding) {
	for _, i := range r.Findings {
		if i.Kind == kind {
			items = append(items, i)
		}
	}
	return items
}

package overview

import (
	"cmp"
	"slices"
)

// Item is a finding: something that is worth a look.
type Item struct {
	Kind  Kind   `json:"kind"`
	Bad   bool   `json:"bad"` // clients or data suffer from it
	About string `json:"about"`
	Text  string `json:"text"` // goes on after About: "payments / ledger" "is 8 minutes behind. ann is silent since 11:41."
	// Says is the first sentence of Text, without its full stop; More the rest: what else is known, and what to do.
	Says string `json:"says"`
	More string `json:"more"`
	// Fields of items about a group or a stream.
	Database int    `json:"database,omitempty"`
	Stream   Text   `json:"stream,omitempty"`
	Group    Text   `json:"group,omitempty"`
	Silent   []Text `json:"silent,omitempty"` // consumers that hold entries and no longer ask for more
	Held     int    `json:"held,omitempty"`   // entries that the silent consumers hold
	Entry    string `json:"entry,omitempty"`  // ID of the entry on which consumers fail
}

// Kind is what an Item is about.
type Kind string

// The kinds. What can stop everything stands above late groups.
const (
	Leaderless  Kind = "no-leader"
	Refuses     Kind = "changes-refused"
	CertEnded   Kind = "certificate-ended"
	Down        Kind = "node-down"
	Differs     Kind = "replicas-differ"
	OldDamaged  Kind = "old-entries-damaged"
	DiskLow     Kind = "disk-low"
	DiskFills   Kind = "disk-fills"
	Unsaved     Kind = "snapshot-failed"
	MemoryLow   Kind = "memory-low"
	OldBehind   Kind = "old-entries-behind"
	Stalled     Kind = "operation-stalled"
	BackupsLost Kind = "backups-lost"
	Late        Kind = "group-late"
	Fails       Kind = "entry-fails"
	Moving      Kind = "moving"
	Letters     Kind = "dead-letters"
	ArchiveLate Kind = "archive-late"
	ArchiveGap  Kind = "archive-gap"
	StandbyLate Kind = "standby-late"
	NoSide      Kind = "no-side-leads"
	BackupLate  Kind = "backup-late"
	BackupLeft  Kind = "backup-left"
	CertEnds    Kind = "certificate-ends"
	OtherValue  Kind = "setting-overruled"
	Older       Kind = "older-version"
	Untold      Kind = "node-tells-nothing"
)

// Kinds are all kinds, in the order of the list.
var Kinds = []Kind{
	Leaderless, Refuses, CertEnded, Down, Differs, OldDamaged, DiskLow, DiskFills, Unsaved, MemoryLow, OldBehind,
	NoSide, BackupsLost, ArchiveLate, StandbyLate, Stalled, Late, Fails, Moving, Letters, ArchiveGap, BackupLate, BackupLeft, CertEnds, OtherValue, Older, Untold,
}

// sorted puts findings in their order. Those of a kind keep theirs.
func sorted(all []Item) {
	slices.SortStableFunc(all, func(a, b Item) int { return cmp.Compare(slices.Index(Kinds, a.Kind), slices.Index(Kinds, b.Kind)) })
}

func (r *Report) add(i Item) {
	i.Text = i.Says + "."
	if i.More != "" {
		i.Text += " " + i.More
	}
	r.Look = append(r.Look, i)
}

func (r *Report) of(kind Kind) (items []Item) {
	for _, i := range r.Look {
		if i.Kind == kind {
			items = append(items, i)
		}
	}
	return items
}

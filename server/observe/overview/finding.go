package overview

import (
	"fmt"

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
	IsJob    bool           `json:"is_job,omitempty"` // that entry is a job of a work queue
}

// Kind is the type of a finding.
type Kind string

// The kinds that other code looks for. The table in checks.go has all kinds.
const (
	Leaderless  Kind = "no-leader"
	Refuses     Kind = "changes-refused"
	Down        Kind = "node-down"
	StandbyLate Kind = "standby-late"
	Late        Kind = "group-late"
	CrossSlot   Kind = "cross-slot"
	Importing   Kind = "moving"
	DeadLetters Kind = "dead-letters"
	JobsBlocked Kind = "jobs-blocked"
)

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

// inDatabase adds the database to a name, because other commands need it to find the stream.
func inDatabase(name string, db int) string {
	if db == 0 {
		return name
	}
	return fmt.Sprintf("%s (db%d)", name, db)
}

// firstNames lists up to ten names.
func firstNames(all []string) string {
	if len(all) > 10 {
		all = append(all[:10:10], "others")
	}
	return display.And(all)
}

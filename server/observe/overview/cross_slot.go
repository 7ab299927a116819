package overview

import (
	"fmt"
	"time"
)

// CrossSlotRemedies is the advice for commands whose keys are in several partitions.
const CrossSlotRemedies = "Give the keys the same {hash tag}, or use an unsharded database: MILLRACE DATABASE <index> UNSHARDED."

// CrossSlotProbe begins the keys with which an import tests for CROSSSLOT. That error is not reported.
const CrossSlotProbe = "millrace-import-probe:"

// CrossSlotError is a recent command that a node has rejected with CROSSSLOT.
type CrossSlotError struct {
	At       time.Time `json:"at"`
	Command  string    `json:"command"`
	Database int       `json:"database"`
	Keys     string    `json:"keys"` // two quoted names; empty if the reader may not list keys, or if the command covers all partitions
	Remedy   string    `json:"remedy"`
}

func (r *Report) checkCrossSlot() {
	var newest CrossSlotError
	for i := range r.Nodes {
		if e := r.Nodes[i].CrossSlot; e.At.After(newest.At) {
			newest = e
		}
	}
	if newest.At.IsZero() {
		return
	}
	cause := ""
	if newest.Keys != "" {
		cause = "The keys " + newest.Keys + " are in different partitions. "
	}
	r.add(Finding{About: "A client", More: cause + newest.Remedy,
		Says: fmt.Sprintf("recently got CROSSSLOT for %s in database %d", newest.Command, newest.Database)})
}

package backup

import "time"

// Link records where the archived log continues after a backup. The archived log has a recovery point at or after the backup.
type Link struct {
	Chain string `json:"chain"`
	File  uint64 `json:"file"` // first file of the archived log that may hold entries newer than the backup
	// Time is the time of the backup by the log's clock. Replay is the estimated replay time of the archived log up to File, copied
	// from that file's header.
	Time   time.Time `json:"time"`
	Replay int64     `json:"replay_ms"`
	// Steps is how often that clock had been stepped.
	Steps uint32 `json:"clock_steps,omitempty"`
	// Dealt is the cluster's initial partition count. Arranged is true if slots have been migrated since.
	Dealt    int  `json:"dealt"`
	Arranged bool `json:"arranged,omitempty"`
	// Partitions lists the partitions, with their original numbers, in the order in which the backup stores them. The backup itself
	// numbers them consecutively.
	Partitions []Linked `json:"partitions"`
}

// Linked identifies a partition of a backup and the last log entry that the backup includes.
type Linked struct {
	Number uint32 `json:"number"`
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term,string"`
}

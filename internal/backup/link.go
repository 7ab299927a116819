package backup

import "time"

// Link says where the log goes on behind a backup. The chain has a moment that is not before the backup.
type Link struct {
	Chain string `json:"chain"`
	File  uint64 `json:"file"` // no earlier file has entries that the backup lacks
	// Time is that of the backup by the clock of the log, and Replay what the head of File says.
	Time   time.Time `json:"time"`
	Replay int64     `json:"replay_ms"`
	// Dealt is how many partitions the cluster was made with. Arranged says that slots have moved since.
	Dealt    int  `json:"dealt"`
	Arranged bool `json:"arranged,omitempty"`
	// Partitions are in the order of the backup, which numbers them anew.
	Partitions []Linked `json:"partitions"`
}

// Linked is a partition of a backup, with the last log entry in it.
type Linked struct {
	Number uint32 `json:"number"`
	Index  uint64 `json:"index"`
	Term   uint64 `json:"term,string"`
}

package overview

import (
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
)

// Writes is a node's write status: whether clients can write and, if not, the reason and the remedy. Every page and command gets the
// status from WritesOf. The texts contain no addresses or directories, because anyone may request them.
type Writes struct {
	State WriteState `json:"state"`
	Why   string     `json:"why"` // such as "the disk is full"; empty if clients can write
	Do    string     `json:"do"`  // such as "free space on it"
	// ToFree is how many bytes to free on a full disk, or 0 if that is unknown or does not apply.
	ToFree int64 `json:"bytes_to_free,omitempty"`
}

// WriteState indicates whether clients can write on a node.
type WriteState string

// The write states, worst first. A node is in the first state that applies.
const (
	WritesHang     WriteState = "hangs"     // the node does not answer its own PING
	WritesStart    WriteState = "starting"  // the node is replaying its log, or waiting for other nodes
	WritesStop     WriteState = "stopping"  // the node is stopping, or leaving the cluster
	WritesReplaced WriteState = "replaced"  // a standby cluster was promoted in place of this one
	WritesNoLeader WriteState = "no-leader" // a partition has no leader
	WritesNoDisk   WriteState = "disk"      // the node's log is out of disk space
	WritesStandby  WriteState = "standby"   // the cluster is a standby, or is becoming one
	WritesArchive  WriteState = "archive"   // the archive lags by more than backup-log-within
	WritesFewDisks WriteState = "disks"     // too few nodes can store writes
	WritesWait     WriteState = "waiting"   // writes are not committed in time
	WritesNoMemory WriteState = "memory"    // writes are rejected for lack of memory
	WritesPaused   WriteState = "paused"    // by CLIENT PAUSE
	WritesReady    WriteState = "ready"     // clients can write
)

// writesUnknown is the state of a node that is down or starting.
const writesUnknown WriteState = ""

const (
	hangsAfter = 30 * time.Second // without an answer to PING
	lateAfter  = 5 * time.Second  // for a disk access or a commit
)

// adviceTrimHere is the remedy on a node that accepts deletions while no node accepts new data.
// Clients must still reach such a node.
const adviceTrimHere = "Free up disk space, or trim streams; no restart is needed"

// WriteStates lists all states in which clients cannot write.
var WriteStates = []WriteState{WritesHang, WritesStart, WritesStop, WritesReplaced, WritesNoLeader, WritesNoDisk, WritesStandby, WritesArchive, WritesFewDisks, WritesWait, WritesNoMemory, WritesPaused}

// Facts are the inputs from which a node's write status is derived.
type Facts struct {
	Silent       time.Duration // how long it has not responded to its own PING
	Starts       bool          // it does not serve clients yet
	Read         int           // during startup, the percentage of its data that it has loaded
	Reached      int           // reachable nodes of its cluster, including itself
	Members      int           // cluster size if Reached is not a quorum; otherwise 0
	Founders     int           // the listed nodes, while a new cluster waits for them
	Damaged      bool          // during startup, it has damaged or missing pack files
	Halted       bool          // a replica cannot apply its log without cold entries that no reachable node has
	Stops        bool
	Leaves       bool          // it is leaving the cluster
	NoLeader     []int         // partitions without a leader
	BrokenOut    int           // running nodes that it cannot connect to
	BrokenIn     int           // running nodes that cannot connect to it
	Sidelined    bool          // its disk is stalled, and the other nodes continue without it
	DiskFull     bool          // its log is out of disk space
	DiskLow      bool          // it rejects only writes that add data
	ToFree       int64         // bytes whose release ends DiskFull and DiskLow; 0 if unknown
	LittleData   bool          // deleting all data would not end DiskLow
	DiskStill    time.Duration // age of the oldest unfinished disk operation
	CatchesUp    bool          // its log was out of disk space, and still lags behind the other nodes
	FewDisks     []int         // partitions whose quorum needs a node that is out of disk space
	Oldest       time.Duration // age of the oldest uncommitted write
	Running      time.Duration // how long a command or script has been blocking a partition
	Standalone   bool
	Standby      bool
	ReplacedBy   string // ID of the standby cluster that was promoted in place of this one
	ArchiveLate  bool
	ArchiveCause stats.ArchiveCause
	NoMemory     bool   // maxmemory is reached, or has just caused a command to be rejected
	PeerNoMemory bool   // a partition rejects growth, because another node with a replica has reached maxmemory
	Paused       string // time of day at which CLIENT PAUSE ends; empty if clients are not paused

	InTransit        time.Duration // how long migrating slots have been waiting for their target
	Rerouting        time.Duration // how long the router has been holding back the requests for some slots
	StandbyLag       time.Duration
	StandbyCatchesUp bool // it is replaying the archive, and has not reached its end yet
}

// diskIsFull is the reason for which Writes.ToFree is set.
const diskIsFull = "the disk is full"

// WritesOf derives a node's write status from f.
func WritesOf(f *Facts) (w Writes) {
	w.State, w.Why, w.Do = f.status()
	if w.Why == diskIsFull {
		w.ToFree = f.ToFree
	}
	return w
}

func (f *Facts) status() (state WriteState, why, do string) {
	// A new leader needs a quorum that can store its first entry, so full disks can be the cause.
	leaderless := slices.DeleteFunc(slices.Clone(f.NoLeader), func(p int) bool { return slices.Contains(f.FewDisks, p) })
	switch {
	case f.Silent >= hangsAfter:
		return WritesHang, "the node has not responded to its own PING for " + display.Age(f.Silent), "Restart it"
	case f.Stops && f.Leaves:
		return WritesStop, "the node is leaving its cluster", "Use another node"
	case f.Stops:
		return WritesStop, "the node is shutting down", "Use another node"
	case f.Halted:
		return WritesNoLeader, "the log needs damaged cold entries, and no reachable node has a copy",
			"Start any node that is down, or put the pack files back and restart. If there is an archive, promote a standby or restore the archive. " +
				"Otherwise restore a backup, or stop all nodes and run millrace recover with all their data directories, which deletes those entries"
	case f.Starts && f.Members > 0 && f.Damaged:
		return WritesStart, "the node is waiting for other nodes' copies of damaged cold entries", "Start any node that is down, and check again in a minute"
	case f.Starts && f.Founders > 0:
		return WritesStart, fmt.Sprintf("the new cluster is waiting for its %d nodes to join", f.Founders), "Check that all nodes in join are running"
	case f.Starts && f.Members > 0:
		return WritesStart, fmt.Sprintf("the node can reach only %d of the %d nodes in its cluster", f.Reached, f.Members), "Start the other nodes"
	case f.Starts:
		return WritesStart, fmt.Sprintf("the node is starting and has loaded %d%% of its data", f.Read), "Wait for it to finish"
	case f.ReplacedBy != "":
		return WritesReplaced, "cluster " + f.ReplacedBy + " was promoted to primary",
			"Point clients to that cluster. Keep this cluster's data directories: they may hold acknowledged writes that the other cluster lacks. " +
				"To make this cluster its standby, start these nodes with new data directories and --follow"
	case f.Sidelined:
		return f.stalled()
	case len(f.NoLeader) > 0 && f.BrokenOut+f.BrokenIn > 0:
		return WritesNoLeader, f.brokenLinks(), "Use another node, and check firewalls and routes between the cluster addresses"
	case len(leaderless) > 0:
		return WritesNoLeader, display.Plural(len(leaderless), "partition ", "partitions ") + display.List(leaderless) + display.Plural(len(leaderless), " has", " have") + " no leader", "Start the nodes that are down"
	case f.DiskFull:
		return WritesNoDisk, diskIsFull, "Free up disk space; no restart is needed"
	case f.DiskStill >= lateAfter:
		return f.stalled()
	case f.CatchesUp:
		return WritesNoDisk, "the disk was full, and the node is catching up with the other nodes", "Wait for it to finish"
	case f.DiskLow && (f.Standalone || len(f.FewDisks) > 0):
		return WritesNoDisk, diskIsFull, adviceTrimHere
	case f.DiskLow && f.LittleData:
		return WritesNoDisk, diskIsFull, "Free up disk space, because trimming streams would not free enough; no restart is needed"
	case f.DiskLow:
		return WritesNoDisk, diskIsFull, "Free up disk space, or trim streams through another node; no restart is needed"
	case f.StandbyCatchesUp && f.StandbyLag >= lateAfter:
		return WritesStart, "this standby is catching up, and is " + display.Age(f.StandbyLag) + " behind", "Wait for it to finish before you read from it"
	case f.Standby && f.StandbyLag >= standbyLate:
		return WritesStandby, "this is a standby, and it is " + display.Age(f.StandbyLag) + " behind", "Send writes to the primary, and check its archive"
	case f.Standby:
		return WritesStandby, "this is a standby", "Send writes to the primary, or promote this cluster"
	case f.ArchiveLate && f.ArchiveCause == stats.ChainMissing:
		return WritesArchive, "this cluster's archive is missing from backup-to, so a standby may have been promoted",
			"Restore access to the archive. If no standby was promoted, start a new archive with millrace cluster promote --new-archive"
	case f.ArchiveLate && f.ArchiveCause == stats.NoRecoveryPoint:
		return WritesArchive, "the partitions did not reach a recovery point for the archive within backup-log-within",
			"Stop the slow commands listed by SLOWLOG GET, and start any nodes that are down"
	case f.ArchiveLate:
		return WritesArchive, "the archive lag exceeds backup-log-within", "Restore access to backup-to"
	case len(f.FewDisks) > 0:
		return WritesFewDisks, "too few nodes can store writes for a quorum", "Free up space on full disks, and start any nodes that are down"
	case f.Running >= lateAfter:
		return WritesWait, "a command or script has been running for " + display.Age(f.Running), "Wait for it to finish; SLOWLOG GET then lists it"
	case f.Oldest >= lateAfter:
		return WritesWait, "writes have been waiting to commit for " + display.Age(f.Oldest), "Check the nodes for overload, the leader's disk, and the network between the nodes"
	case f.InTransit >= lateAfter:
		return WritesWait, "a stalled slot migration has blocked some keys for " + display.Age(f.InTransit), "Run millrace cluster status for the cause"
	case f.Rerouting >= lateAfter:
		return WritesWait, "rerouting to another replica or partition has blocked some keys for " + display.Age(f.Rerouting),
			"Use another node, and check millrace cluster status"
	case f.NoMemory:
		return WritesNoMemory, "maxmemory is reached", "Acknowledge and trim entries, or raise maxmemory"
	case f.PeerNoMemory:
		return WritesNoMemory, "maxmemory is reached on another node", "Acknowledge and trim entries, or raise maxmemory"
	case f.Paused != "":
		return WritesPaused, "CLIENT PAUSE is in effect until " + f.Paused, "CLIENT UNPAUSE ends a WRITE pause; an ALL pause must expire"
	}
	return WritesReady, "", ""
}

func (f *Facts) stalled() (state WriteState, why, do string) {
	return WritesNoDisk, "the disk has not responded for " + display.Age(f.DiskStill), "Check the disk"
}

// brokenLinks describes in which direction the node is cut off.
func (f *Facts) brokenLinks() string {
	others := display.Count(max(f.BrokenOut, f.BrokenIn), "running node", "running nodes")
	switch {
	case f.BrokenOut == 0:
		return others + " cannot connect to this node"
	case f.BrokenIn == 0:
		return "this node cannot connect to " + others
	}
	return "this node is cut off from " + others
}

// Refused reports whether the node has reported that clients cannot write.
func (w *Writes) Refused() bool { return w.State != WritesReady && w.State != writesUnknown }

// Serves reports whether a load balancer should send clients to the node, which is the case unless another node would serve them
// better.
func (w *Writes) Serves() bool {
	switch w.State {
	case WritesHang, WritesStart, WritesStop, WritesReplaced, WritesNoLeader:
		return false
	case WritesNoDisk:
		return w.Do == adviceTrimHere
	}
	return true
}

// Alarms reports whether the state should raise an alert if it persists. Starting, stopping, pauses and standby mode are intentional.
func (w *Writes) Alarms() bool {
	return w.Refused() && w.State != WritesStart && w.State != WritesStop && w.State != WritesPaused && w.State != WritesStandby
}

// String describes the status in a few sentences.
func (w Writes) String() string {
	if !w.Refused() {
		return "Clients can write."
	}
	text := "Clients cannot write here: " + w.Why + ". " + w.Do + "."
	if w.ToFree > 0 {
		text += " Space to free: " + display.Bytes(w.ToFree+w.ToFree/20) + "." // Bytes rounds down by up to 5%
	}
	return text
}

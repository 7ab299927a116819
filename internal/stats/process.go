package stats

import "time"

// Server describes the node itself.
type Server struct {
	RedisVersion string // the version reported to clients
	Version      string // the Millrace version
	Level        uint32 // the feature level in effect, which determines the commands that the logs may contain
	MaxLevel     uint32 // the highest feature level that this version supports
	Node         string // node ID
	Cluster      string // cluster ID; a standalone node has one too
	Clustered    bool   // the node is a member of a cluster
	Redirects    bool   // clients should behave as with Redis Cluster
	RunID        string // 40 hex digits, different for each run of the process
	Addr         string // client address
	Listener     string // the implementation that serves the connections
	ConfigFile   string // empty if there is none

	Started, Now time.Time
	CertExpires  time.Time // expiry of the client-facing certificate; zero if there is none
}

// Process describes the process and the machine that it runs on.
type Process struct {
	ID         int
	Executable string
	GoVersion  string
	System     string // operating system name and version, and machine architecture
	WordBits   int    // 32 or 64
	Goroutines int
	// Scheduling is how long goroutines have waited for a core. Its Total is an estimate.
	Scheduling Histogram
	Background []BackgroundJob
}

// BackgroundJob is the total time for which a kind of background work has run, and has rested for clients.
type BackgroundJob struct {
	Name           string
	Worked, Rested time.Duration
}

// CPU is the CPU time used by the process.
type CPU struct{ User, System time.Duration }

// Memory describes memory usage, in bytes.
type Memory struct {
	Used     int64 // the value that is compared with Limit
	Peak     int64 // the highest value of Used so far
	Startup  int64 // Used before the first client, without keys and values
	Dataset  int64 // keys and values
	Limit    int64 // maxmemory; 0 means no limit
	Scarce   bool  // less than a tenth of Limit is left
	Resident int64 // resident set size of the process
	// Allocated is the size of Go's heap objects, including garbage. Mapped is the memory that the Go runtime has obtained from the
	// system.
	Allocated, Mapped int64
	Machine           int64 // total memory of the machine; 0 if unknown
}

// Overhead returns the memory used for anything other than keys and values.
func (m *Memory) Overhead() int64 { return max(m.Used-m.Dataset, 0) }

// Ratio returns a/b, or a if b is 0.
func Ratio(a, b int64) float64 { return float64(a) / float64(max(b, 1)) }

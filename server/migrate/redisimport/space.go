package redisimport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// keySize is the size of keys in bytes.
type keySize struct {
	values  int64 // always in memory
	entries int64 // of streams, which tiered storage can move to disk
}

func sizeOf(bytes int64, isStream bool) keySize {
	if isStream {
		return keySize{entries: bytes}
	}
	return keySize{values: bytes}
}

func (s *keySize) add(other keySize) {
	s.values += other.values
	s.entries += other.entries
}

// space compares the size of an import with the free memory and disk space of the nodes.
type space struct {
	report overview.Report
	needed keySize

	// The reply handlers own these while commands are in flight.
	freed        int64 // memory of the keys that are replaced
	freedUnknown bool
}

// spaceOf reads as much about the nodes as the user may see.
func spaceOf(l *Loader) *space {
	s := new(space)
	if l.xq().Report(&s.report, "OVERVIEW") != nil || len(s.report.Nodes) == 0 {
		s.report = overview.Report{Nodes: []overview.Node{{Known: true, DiskStatus: stats.DiskStatus{DiskFree: -1}}}}
	}
	if fields, err := infoOf(l.do("INFO", "memory", "persistence")); err == nil { // the overview can be a second old
		own := &s.report.Nodes[0]
		own.Memory, _ = strconv.ParseInt(fields["used_memory"], 10, 64)
		own.MaxMemory, _ = strconv.ParseInt(fields["maxmemory"], 10, 64)
		own.ColdEntries.Budget, _ = strconv.ParseInt(fields["stream_memory"], 10, 64)
	}
	return s
}

func (s *space) limitsMemory() bool {
	return slices.ContainsFunc(s.report.Nodes, func(n overview.Node) bool { return n.MaxMemory > 0 })
}

// countFreed is the reply handler for MEMORY USAGE.
func (s *space) countFreed(reply any, err error) error {
	bytes, _ := reply.(int64)
	s.freed += bytes
	s.freedUnknown = s.freedUnknown || err != nil
	return nil
}

// partOf returns how many of the bytes a node stores, if they spread evenly over the partitions.
func (s *space) partOf(node string, bytes int64) int64 {
	part := bytes
	for _, p := range s.report.Leaders {
		if len(p.Voters) > 0 && !slices.Contains(p.Voters, node) && !slices.Contains(p.Learners, node) {
			part -= bytes / int64(len(s.report.Leaders))
		}
	}
	return part
}

// check returns an error if the import does not fit on a node. Replaced keys free their disk space
// only at a later snapshot.
func (s *space) check() error {
	for _, n := range s.report.Nodes {
		memory := s.needed.values - s.freed
		if n.ColdEntries.Budget == 0 {
			memory += s.needed.entries
		}
		memory = s.partOf(n.ID, memory)
		disk := s.partOf(n.ID, s.needed.values+s.needed.entries)
		name := cmp.Or(n.Addr, "the node")
		switch free := max(n.MaxMemory-n.Memory, 0); {
		case !n.Known:
		case n.MaxMemory > 0 && !s.freedUnknown && memory > free:
			return fmt.Errorf("the keys need at least %.1f MB more memory, but %s has %.1f MB free: raise maxmemory",
				float64(memory)/1e6, name, float64(free)/1e6)
		case n.DiskFree >= 0 && disk > n.DiskFree:
			return fmt.Errorf("the keys need at least %.1f MB of disk space, but %s has %.1f MB free: enlarge its disk",
				float64(disk)/1e6, name, float64(n.DiskFree)/1e6)
		}
	}
	return nil
}

package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Meta is the metadata in a snapshot's header.
type Meta struct {
	Index, Term        uint64 // the last log entry that the snapshot includes
	Configuration      []byte // the Raft group's configuration
	ConfigurationIndex uint64
	Version            int    // version of the Raft snapshot protocol
	Format             uint32 // format of the sections
}

// Info describes a snapshot in a Store.
type Info struct {
	ID string
	Meta
	Bytes int64 // size of the file, which is also what Reader.Raw returns
}

func (i Info) clone() Info {
	i.Configuration = slices.Clone(i.Configuration)
	return i
}

const (
	fileSuffix = ".snap"
	tempSuffix = ".tmp"
)

// name is a parsed snapshot ID. Snapshots are ordered by index: they contain only committed entries, so a higher index is a later
// state regardless of the term.
type name struct {
	index, term uint64
	n           int
}

func (n name) String() string { return fmt.Sprintf("%020d-%020d-%04d", n.index, n.term, n.n) }

func (n name) compare(m name) int {
	return cmp.Or(cmp.Compare(n.index, m.index), cmp.Compare(n.term, m.term), cmp.Compare(n.n, m.n))
}

// parseName accepts only the output of String, so an ID cannot escape the directory.
func parseName(id string) (name, bool) {
	parts := strings.Split(id, "-")
	if len(parts) != 3 {
		return name{}, false
	}
	index, err1 := strconv.ParseUint(parts[0], 10, 64)
	term, err2 := strconv.ParseUint(parts[1], 10, 64)
	n, err3 := strconv.ParseUint(parts[2], 10, 31)
	if err1 != nil || err2 != nil || err3 != nil {
		return name{}, false
	}
	parsed := name{index, term, int(n)}
	return parsed, parsed.String() == id
}

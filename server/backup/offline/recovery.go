package offline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/server/config"
)

// Recovery describes the result of Recover.
type Recovery struct {
	Cluster    string   // ID of the new cluster
	Dir        string   // the new directory
	From       []string // the old directories
	Partitions []RecoveredPartition
	Lost       []LostEntries // cold entries whose files are corrupt or missing
	// Rewound lists the groups that may deliver entries again, because the log had to be replayed without lost ones.
	// Derived lists the keys that may have other content for that reason.
	Rewound   []RewoundGroup
	Derived   []DerivedKey
	Keys      int
	Databases int // database count of the old cluster
}

// RewoundGroup names a consumer group of a stream or a topic.
type RewoundGroup struct {
	Database      int
	Stream, Group string
}

// DerivedKey names a key or a topic.
type DerivedKey struct {
	Database int
	Name     string
}

// addDoubts adds the results of commands.Machine.Doubts. Each name is listed once, in order.
func (r *Recovery) addDoubts(rewound []commands.GroupName, derived []keyspace.StreamName) {
	for _, g := range rewound {
		r.Rewound = append(r.Rewound, RewoundGroup{g.DB, g.Name, g.Group})
	}
	for _, k := range derived {
		r.Derived = append(r.Derived, DerivedKey{k.DB, k.Name})
	}
	slices.SortFunc(r.Rewound, func(a, b RewoundGroup) int {
		return cmp.Or(a.Database-b.Database, strings.Compare(a.Stream, b.Stream), strings.Compare(a.Group, b.Group))
	})
	slices.SortFunc(r.Derived, func(a, b DerivedKey) int { return cmp.Or(a.Database-b.Database, strings.Compare(a.Name, b.Name)) })
	r.Rewound, r.Derived = slices.Compact(r.Rewound), slices.Compact(r.Derived)
}

// RecoveredPartition describes how far a partition could be recovered.
type RecoveredPartition struct {
	Partition int
	From      string    // the directory with the most up-to-date log
	Last      uint64    // the index of the last log entry
	Time      time.Time // time of the last log entry
	Uncertain uint64    // number of trailing log entries that may never have been acknowledged
	Voters    int       // number of voters that the partition had
	Lacks     []string  // voters whose directories were not supplied, if they may have acknowledged later writes
}

// String describes the recovery to an operator.
func (r *Recovery) String() string {
	var b strings.Builder
	var lacks []string
	clustered := false
	for _, p := range r.Partitions {
		fmt.Fprintf(&b, "partition %d: recovered to log entry %d, %s", p.Partition, p.Last, p.Time.Local().Format("2006-01-02 15:04:05.000"))
		if len(r.From) > 1 {
			fmt.Fprintf(&b, ", from %s", p.From)
		}
		switch {
		case p.Uncertain == 1:
			b.WriteString("; the last entry is kept, although it may never have been acknowledged")
		case p.Uncertain > 1:
			fmt.Fprintf(&b, "; the last %d entries are kept, although they may never have been acknowledged", p.Uncertain)
		}
		b.WriteByte('\n')
		lacks, clustered = append(lacks, p.Lacks...), clustered || p.Voters > 1
	}
	for _, l := range slices.SortedStableFunc(slices.Values(r.Lost), compareLost) {
		if l.key != l.Stream { // the other shards may have intact entries between the IDs
			shard, _ := topic.ParseShardKey([]byte(l.key))
			l.Why = fmt.Sprintf("shard %d: %s", shard, l.Why)
		}
		fmt.Fprintf(&b, "lost: %d entries from %v to %v of stream %.200q in database %d: %s\n", l.Entries, l.First, l.Last, l.Stream, l.Database, l.Why)
	}
	for _, g := range r.Rewound {
		fmt.Fprintf(&b, "delivered again: group %.200q of stream %.200q in database %d returns to its last known position, "+
			"and may receive acknowledged entries\n", g.Group, g.Stream, g.Database)
	}
	for _, k := range r.Derived {
		fmt.Fprintf(&b, "possibly different: key %.200q in database %d\n", k.Name, k.Database)
	}
	if slices.ContainsFunc(r.Lost, func(l LostEntries) bool { return l.BeforeReplay }) {
		b.WriteString("possibly different: logged commands had read lost entries, and were replayed without them. Scripts, transactions " +
			"and writes to full streams may have had other effects; millrace log dump on the old directory lists the commands\n")
	}
	switch {
	case len(lacks) > 0:
		slices.Sort(lacks)
		fmt.Fprintf(&b, "possibly lost: later writes that %s acknowledged without %s; these cannot be detected from the surviving data\n",
			strings.Join(slices.Compact(lacks), " and "), plural(len(r.From), "this node", "these nodes"))
	case clustered && len(r.Lost) == 0:
		b.WriteString("no acknowledged writes are lost, unless one of the directories is an outdated copy\n")
	}
	fmt.Fprintf(&b, "new cluster %s in %s: %d %s. %s %s unchanged. Start a node on the new directory",
		r.Cluster, r.Dir, r.Keys, plural(r.Keys, "key", "keys"), display.And(r.From), plural(len(r.From), "is", "are"))
	if clustered {
		b.WriteString(", then start empty nodes with --join")
	}
	b.WriteByte('\n')
	if r.Databases != config.Default().Databases {
		fmt.Fprintf(&b, "the old cluster had %d databases: start the first node with --databases %d\n", r.Databases, r.Databases)
	}
	return b.String()
}

func plural(n int, one, several string) string {
	if n == 1 {
		return one
	}
	return several
}

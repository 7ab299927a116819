package raftshim

import "github.com/hashicorp/raft"

// In a pipeline, hashicorp/raft sends one append for each new entry, and otherwise one every 50 to 100 ms. It limits an
// append by its number of entries, which must be low because they can be large. After the writes have
// stopped, a lagging follower would receive about 200 entries a second.

// The limits up to which an append is extended.
const (
	catchUpEntries = 1024
	catchUpBytes   = 1 << 20
)

// extendAppend adds the committed entries that follow an append. Raft continues after the last one.
//
// It adds only entries of the append's term after one of that term. They are this leader's own, even if a
// later leader has begun to overwrite the log.
func (sh *Shim) extendAppend(args *raft.AppendEntriesRequest) {
	size := 0
	for _, e := range args.Entries {
		size += len(e.Data)
	}
	for n := len(args.Entries); n > 0 && n < catchUpEntries && size < catchUpBytes; n++ {
		last := args.Entries[n-1]
		if last.Index >= args.LeaderCommitIndex || last.Term != args.Term {
			return
		}
		next := new(raft.Log)
		err := sh.opts.Log.GetLog(last.Index+1, next) // Raft handles the error when it reads the entry itself
		size += len(next.Data)
		if err != nil || next.Term != args.Term || size > catchUpBytes {
			return
		}
		args.Entries = append(args.Entries, next)
	}
}

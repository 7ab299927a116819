package commands

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// XQ.ACK key group id result [id result ...] [DROPPED]: like XACK, with a result for each job.
var xqAck = Parsed(Command{
	Name: "xq.ack", Syntax: "XQ.ACK key group id result [id result ...] [DROPPED]",
	Summary: "Acknowledges jobs with their results, and returns the number acknowledged.",
	Differences: "A result has a [size limit](limits.md#streams-and-work-queues), and is kept only with HISTORY. The first acknowledgment " +
		"wins: a job that is finished or cancelled is not counted, and keeps its state. `DROPPED` records that the results could not be " +
		"stored: pass empty ones.",
	Since: "0.6.0", Group: "queue", Complexity: "O(log N) for each ID, with N being the number of pending entries and records.",
	Level:       feature.JobRecords,
	History:     [][2]string{{"0.7.0", "Added the `DROPPED` option."}},
	Forms:       []Form{{Name: "XQ.ACK with DROPPED", Level: feature.DroppedResults, Is: hasDropped}},
	FormerCheck: checkDropped,
	Arguments: []Argument{KeyArgument, groupArgument, {Name: "job", Type: "block", Multiple: true, Args: []Argument{
		{Name: "id", Type: "string"}, {Name: "result", Type: "string"},
	}}, {Name: "dropped", Type: "pure-token", Token: "DROPPED", Optional: true, Since: "0.7.0"}},
	Arity: -5, Flags: Write | Fast, Categories: CatWrite | CatStream | CatFast,
	Keys:        OneKey(1, "RW", "update"),
	Class:       Log,
	Entries:     EntryUse{Keeps: keepsAlways},
	stores:      func(args [][]byte) [][]byte { return args[3:] },
	spaceAdvice: "results are limited to 1024 bytes until space is freed: send a shorter one, or use XACK",
	Prefetch: func(t *Prefetcher, args [][]byte) {
		ids, _ := parseXQAck(args)
		prefetchAcked(t, slices.Concat(args[:3], ids))
	},
}, parseXQAck, runXQAck, nonePending)

// The limits of a job's texts, in bytes.
const (
	maxResult   = 64 << 10
	maxProgress = 1 << 10
)

func checkLength(what string, text []byte, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("ERR the %s has %d bytes; the limit is %d", what, len(text), limit)
	}
	return nil
}

var errUnpairedID = fmt.Errorf("%w: each ID needs a result", ErrSyntax)

func hasDropped(args [][]byte) bool {
	return len(args)%2 == 0 && EqualFold(args[len(args)-1], "dropped")
}

// checkDropped returns the error of version 0.6.0 for DROPPED, if the log is at its level.
func checkDropped(c *Call, args [][]byte) error {
	if c.BelowLevel(feature.DroppedResults) && hasDropped(args) {
		return errUnpairedID
	}
	return nil
}

func parseXQAck(args [][]byte) (ids [][]byte, err error) {
	if hasDropped(args) {
		args = args[:len(args)-1]
	}
	if len(args)%2 == 0 {
		return nil, errUnpairedID
	}
	for job := range slices.Chunk(args[3:], 2) {
		ids = append(ids, job[0])
		err = cmp.Or(err, checkLength("result", job[1], maxResult))
	}
	return ids, cmp.Or(checkIDs(ids), err)
}

// LongestResult returns the length of the longest result in the arguments of XQ.ACK.
func LongestResult(args [][]byte) (longest uint64) {
	for i := 4; i < len(args); i += 2 {
		longest = max(longest, uint64(len(args[i])))
	}
	return longest
}

// checkResultsFit rejects a result that would displace the whole history, and then be dropped too. s may be nil.
func checkResultsFit(c *Call, s *keyspace.StreamValue) error {
	if s == nil {
		return nil
	}
	g := s.Group(c.Args[2])
	if g == nil || g.Policy().History == 0 {
		return nil
	}
	longest := LongestResult(c.Args)
	if s.Shard() != nil {
		longest = max(longest, topic.ParseNote(c.Note).Longest)
	}
	if limit := g.MaxResult(s.Shards()); longest > uint64(limit) {
		return fmt.Errorf("ERR the result has %d bytes; the limit is %d with this group's HISTORYBYTES: raise that, or use XACK", longest, limit)
	}
	return nil
}

func runXQAck(c *Call, ids [][]byte) error {
	if err := checkDropped(c, c.Args); err != nil { // an older version logged it in a transaction
		return err
	}
	k, s, err := c.streamOrMiss(c.Args[1])
	if err != nil {
		return err
	}
	if err := checkResultsFit(c, s); err != nil {
		return err
	}
	var acked []streams.ID
	if g := c.groupToChange(s, c.Args[2]); g != nil && c.Applying {
		for i, a := range ids {
			result := c.Args[4+2*i]
			if result == nil {
				result = []byte{} // nil means no result
			}
			id, _ := streams.ParseID(a, 0)
			if acknowledge(c, s, g, id, result, hasDropped(c.Args)) {
				acked = append(acked, id)
			}
		}
		noteAcked(c, k, s, g, acked)
	}
	c.Out = wire.AppendInt(c.Out, int64(len(acked)))
	return nil
}

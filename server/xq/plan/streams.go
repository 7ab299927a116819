package plan

import (
	"cmp"
	"sort"
	"strconv"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// TrimBefore plans to delete the entries before an ID that exist now.
func (c Planner) TrimBefore(stream string, before streams.ID) (Plan, error) {
	last, lastErr := c.lastBefore(stream, before)
	s, err := c.Describe(stream)
	if err := cmp.Or(err, lastErr); err != nil {
		return Plan{}, err
	}
	n, err := c.count(stream, streams.ID{}, last)
	first, _ := last.Next()
	p := c.trim(s, n, "MINID", first.String())
	p.Last = last
	return p, err
}

// TrimTo plans to keep the newest entries of each shard. Within a bound, it keeps as many more as were added since.
func (c Planner) TrimTo(stream string, keep int) (Plan, error) {
	s, err := c.Describe(stream)
	if err != nil {
		return Plan{}, err
	}
	if c.Within != nil {
		keep += sort.Search(int(s.Length), func(n int) bool { return !c.exceeds(beyondMaxLen(s, keep+n)) })
	}
	return c.trim(s, beyondMaxLen(s, keep), "MAXLEN", strconv.Itoa(keep)), nil
}

// trim returns the plan for an XTRIM that deletes n entries. It has no command if n is 0.
func (c Planner) trim(s *overview.Stream, n int, by, limit string) Plan {
	if n == 0 {
		return c.sending()
	}
	p := c.sending([]string{"XTRIM", string(s.Name), by, limit})
	p.Entries, p.Kept = Count{N: n}, int(s.Length)-n
	p.affect("deletes " + display.Number(int64(n)) + " of " + display.Count(int(s.Length), "entry", "entries"))
	p.warn(c.deletesUnfinished(s, n, by))
	p.warn(blocks(s.Dependents))
	return p
}

// countFinished returns a lower bound on the number of entries that precede all unfinished ones.
func (c Planner) countFinished(s *overview.Stream) int {
	stream, last := string(s.Name), streams.MaxID
	positions, err := c.Client.Do("XINFO", "GROUPS", stream).Slice()
	var oldest [][]any
	for _, position := range positions {
		f := redisconn.FieldsOf(position)
		if g := s.Group(f.Text("name")); g == nil || g.Lag > 0 {
			last = lower(last, parseID(f.Text("last-delivered-id")))
		}
		if f.Int("pending") > 0 {
			oldest = append(oldest, []any{"XPENDING", stream, f.Text("name"), "-", "+", 1})
		}
	}
	for _, reply := range c.Client.ReadAll(oldest) {
		rows, failed := reply.Slice()
		err = cmp.Or(err, failed)
		for _, row := range rows {
			id, _ := redisconn.Entry(row)
			before, _ := parseID(id).Prev()
			last = lower(last, before)
		}
	}
	n, failed := c.count(stream, streams.ID{}, last)
	if err != nil || failed != nil { // the user may lack a permission
		return 0
	}
	return n
}

// deletesUnfinished returns the warning for a trim of n entries, if groups may not have finished them.
func (c Planner) deletesUnfinished(s *overview.Stream, n int, by string) string {
	all, hasJobs := 0, false
	for i := range s.Groups {
		g := &s.Groups[i]
		all += unfinished(g)
		hasJobs = hasJobs || (g.IsQueue() && unfinished(g) > 0)
	}
	deletesOldest := by == "MINID" || s.Topic == nil // MAXLEN counts in each shard
	if all > 0 && deletesOldest {
		n -= c.countFinished(s)
	}
	switch n = min(n, all); {
	case n <= 0:
		return ""
	case hasJobs:
		return "loses " + atMost(n).Of("unfinished job", "unfinished jobs")
	}
	return "loses " + atMost(n).String() + " that a group has not acknowledged"
}

// beyondMaxLen returns the number of entries that XTRIM MAXLEN would delete.
func beyondMaxLen(s *overview.Stream, keep int) (n int) {
	if s.Topic == nil {
		return max(int(s.Length)-keep, 0)
	}
	for _, shard := range s.Topic.Shards {
		n += max(int(shard.Length)-keep, 0)
	}
	return n
}

// DeleteEntry plans to delete one entry.
func (c Planner) DeleteEntry(stream, id string) (Plan, error) {
	s, err := c.Describe(stream)
	if err != nil {
		return Plan{}, err
	}
	p := c.sending([]string{"XDEL", stream, id})
	c.selects(&p, []string{id})
	p.affect("deletes 1 entry for all groups")
	p.warn(blocks(s.Dependents))
	return p, nil
}

// DeleteStream plans to delete a stream with its groups and scheduled entries.
func (c Planner) DeleteStream(stream string) (Plan, error) {
	s, err := c.Describe(stream)
	if err != nil {
		return Plan{}, err
	}
	p := c.sending([]string{"DEL", stream})
	p.Entries = Count{N: int(s.Length)}
	p.Contents = p.Entries.String()
	if s.Scheduled > 0 {
		p.Contents += ", " + display.Count(s.Scheduled, "scheduled entry", "scheduled entries")
	}
	p.Contents += " and " + display.Count(s.InAll, "group", "groups")
	p.affect("deletes " + p.Contents)
	return p, nil
}

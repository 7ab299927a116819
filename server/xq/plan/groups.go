package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/streams"
)

// CreateGroup plans a new group, and its stream if necessary. position is as in Seek.
// The caller applies the settings afterward.
func (c Planner) CreateGroup(stream, group string, position streams.ID, settings []display.Text) (Plan, error) {
	after, err := c.lastBefore(stream, position)
	if err != nil {
		return Plan{}, err
	}
	p := c.sending([]string{"XGROUP", "CREATE", stream, group, after.String(), "MKSTREAM"})
	p.Last = after
	filters := has(settings, "FILTER")
	if after.IsZero() && !filters {
		return p, nil
	}
	s, err := c.describeOrEmpty(stream)
	// Only ACKED keeps entries for a group that does not exist yet. If there are others, they keep theirs.
	if err != nil || s.InAll > 0 {
		return p, err
	}
	if filters && isLimited(s.Settings) {
		p.warn("lets retention delete the entries that do not match " + describeFilter(settings))
	}
	kept := isLimited(s.Settings) && has(s.Settings, "ACKED")
	if !kept && s.Dependents == 0 {
		return p, nil
	}
	passed, err := c.count(stream, streams.ID{}, after)
	if passed > 0 && kept {
		p.Entries = atMost(passed)
		p.affect("lets retention delete " + p.Entries.String() + " that no group has received")
	}
	if passed > 0 {
		p.warn(blocks(s.Dependents))
	}
	return p, err
}

// Seek plans to move a group to a position: the ID of the next entry to deliver, or streams.MaxID for
// the end of the stream. Pending entries stay pending.
func (c Planner) Seek(stream, group string, position streams.ID) (Plan, error) {
	after, err := c.lastBefore(stream, position)
	if err != nil {
		return Plan{}, err
	}
	// In this order, entries that are added or delivered meanwhile only raise the counts.
	current, currentErr := c.LastDelivered(stream, group)
	s, g, err := c.DescribeGroup(stream, group)
	if err := cmp.Or(err, currentErr); err != nil {
		return Plan{}, err
	}
	passed, ahead, err := c.countAround(s, current, after)
	if err != nil {
		return Plan{}, err
	}
	// Shards and sub-queues deliver out of order, so the lag can lie on either side of the new position.
	lag := int(g.Lag)
	most, least := min(passed, lag), max(lag-ahead, 0)
	if c.Within != nil { // later entries add to the lag, but not to what is skipped
		most = max(min(most, c.Within.Entries), least)
	}
	uncertain := least < most || has(g.Settings, "FILTER") || has(g.Settings, "EXPIRE")
	replayed := max(ahead-(lag-most), 0)

	p := c.sending([]string{"XGROUP", "SETID", stream, group, after.String()})
	newlyReplays := replayed > 0 && c.Within != nil && !c.Within.Replays // the group has passed the position since
	p.Last, p.Grown = after, c.exceeds(least) || newlyReplays
	p.Entries = Count{most, uncertain && most > 0}
	p.Replayed = Count{replayed, (uncertain || g.Pending > 0) && replayed > 0}
	if most > 0 {
		p.affect("skips " + p.Entries.String())
	}
	if replayed > 0 {
		p.affect("delivers " + p.Replayed.String() + " again")
	}
	if p.Effect != "" && g.Pending > 0 {
		p.affect("keeps " + display.Number(int64(g.Pending)) + " pending")
	}
	if most > 0 && isLimited(s.Settings) && s.IsHolder(g, s.Settings) {
		p.warn("lets retention delete the skipped entries")
	}
	if replayed > 0 && has(g.Settings, "EXPIRE") {
		p.warn("dead-letters the replayed jobs that are older than " + shortMillis(g.Settings, "EXPIRE"))
	}
	if most > 0 {
		p.warn(blocks(g.Dependents))
	}
	return p, nil
}

// countAround counts the entries between a group's position and a new one, and those that follow the new one.
func (c Planner) countAround(s *overview.Stream, current, after streams.ID) (passed, ahead int, _ error) {
	passed, passedErr := c.count(string(s.Name), current, after)
	ahead, aheadErr := c.count(string(s.Name), after, streams.MaxID)
	if err := cmp.Or(passedErr, aheadErr); err != nil || passed == 0 || ahead == 0 {
		return passed, ahead, err
	}
	// Entries that were added since s was read are not in its lag, and would count as replayed.
	before, err := c.count(string(s.Name), streams.ID{}, after)
	return passed, min(ahead, max(int(s.Length)-before, 0)), err
}

// DeleteGroup plans to delete a group.
func (c Planner) DeleteGroup(stream, group string) (Plan, error) {
	s, g, err := c.DescribeGroup(stream, group)
	if err != nil {
		return Plan{}, err
	}
	p := c.sending([]string{"XGROUP", "DESTROY", stream, group})
	p.Entries = Count{unfinished(g), g.Lag > 0 && has(g.Settings, "FILTER")}
	undelivered := Count{int(g.Lag), p.Entries.AtMost}.Of("undelivered entry", "undelivered entries")
	p.Contents = display.Number(int64(g.Pending)) + " pending and " + undelivered
	p.affect("deletes a group with " + p.Contents)
	staysBlocked := has(s.Settings, "ACKED") && s.InAll == 1 // without groups, no entry is acknowledged
	if p.Entries.N > 0 && isLimited(s.Settings) && s.IsHolder(g, s.Settings) && !staysBlocked {
		p.warn("lets retention delete those entries")
	}
	if has(g.Settings, "HISTORY") {
		p.warn(deletesHistory)
	}
	p.warn(blocks(g.Dependents))
	p.warn(reruns(s, g))
	return p, nil
}

func unfinished(g *overview.Group) int { return int(g.Lag) + g.Pending }

// reruns warns of the finished jobs that would run again if the consumers of a deleted group created it again.
func reruns(s *overview.Stream, g *overview.Group) string {
	active := len(g.Consumers) < g.InAll || slices.ContainsFunc(g.Consumers, func(c overview.Consumer) bool { return !c.Away })
	finished := int(s.Length) - unfinished(g)
	if !active || finished <= 0 {
		return ""
	}
	return "lets its active consumers create it again, which would then run " + atMost(finished).Of("finished job", "finished jobs") + " again"
}

// DeleteConsumer plans to delete a consumer. A work queue releases its pending entries, and a plain group drops them.
func (c Planner) DeleteConsumer(stream, group, consumer string) (Plan, error) {
	_, g, err := c.DescribeGroup(stream, group)
	if err != nil {
		return Plan{}, err
	}
	all, err := c.Client.Do("XINFO", "CONSUMERS", stream, group).Slice()
	i := slices.IndexFunc(all, func(one any) bool { return redisconn.FieldsOf(one).Text("name") == consumer })
	if i < 0 {
		return Plan{}, cmp.Or(err, fmt.Errorf("the group has no consumer %s", display.Text(consumer)))
	}
	p := c.sending([]string{"XGROUP", "DELCONSUMER", stream, group, consumer})
	if n := int(redisconn.FieldsOf(all[i]).Int("pending")); n > 0 && !g.IsQueue() {
		p.Entries, p.Grown = Count{N: n}, c.exceeds(n)
		p.affect("drops " + p.Entries.Of("pending entry", "pending entries") + ", which will not be redelivered")
		p.warn(blocks(g.Dependents))
	}
	return p, nil
}

// Acknowledge plans to acknowledge pending entries on behalf of their consumers.
func (c Planner) Acknowledge(stream, group string, ids []string) (Plan, error) {
	_, g, err := c.DescribeGroup(stream, group)
	if err != nil {
		return Plan{}, err
	}
	p := c.sending(inBatches(ids, "XACK", stream, group)...)
	c.selects(&p, ids)
	p.affect("ends the redelivery of " + p.Entries.String())
	if g.IsQueue() || g.Dependents > 0 {
		p.warn("counts as the success of each running or retrying job, so the jobs that wait for it will run; to discard a job, cancel it instead")
	}
	return p, nil
}

// selects records that a plan affects the entries with some IDs.
func (c Planner) selects(p *Plan, ids []string) {
	p.Entries, p.Grown = Count{N: len(ids)}, c.exceeds(len(ids))
	for _, text := range ids {
		if id := parseID(text); p.Last.Less(id) {
			p.Last = id
		}
	}
}

// Pending returns the IDs of all pending entries of a group, up to the confirmed bound.
func (c Planner) Pending(stream, group string) (ids []string, _ error) {
	for from := "-"; ; from = "(" + ids[len(ids)-1] {
		rows, err := c.Client.Do("XPENDING", stream, group, from, c.limit(streams.MaxID).String(), batch).Slice()
		for _, row := range rows {
			id, _ := redisconn.Entry(row)
			ids = append(ids, id)
		}
		if len(rows) < batch {
			return ids, err
		}
	}
}

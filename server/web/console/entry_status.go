package console

import (
	"cmp"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// entryStatus is the state of an entry in a group.
type entryStatus struct {
	Group           display.Text
	Status, Details string
}

// maxEntryStatuses is the maximum number of groups for which a page shows the state of an entry.
const maxEntryStatuses = 50

// entryStatuses returns the state of an entry in each group: not yet delivered, pending, or done.
func (r *request) entryStatuses(p subject, id string) (all []entryStatus, err error) {
	groups, err := r.lastIDs(p)
	if err != nil {
		return nil, err
	}
	stream, err := r.completeStream(p)
	if err != nil {
		return nil, err
	}
	for _, g := range groups[:min(len(groups), maxEntryStatuses)] {
		i := slices.IndexFunc(stream.Groups, func(known overview.Group) bool { return known.Name == g.name })
		if i < 0 {
			continue
		}
		s, err := r.entryStatus(p.To(g.name), &stream.Groups[i], id, g.id)
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// groupPosition is a group's name and position.
type groupPosition struct {
	name display.Text
	id   string // last-delivered ID
}

func (r *request) lastIDs(p subject) ([]groupPosition, error) {
	groups, err := r.conn.Redis.Client.XInfoGroups(r.Context(), string(p.Stream)).Result()
	if err != nil {
		return nil, err
	}
	all := make([]groupPosition, len(groups))
	for i, g := range groups {
		all[i] = groupPosition{name: display.Text(g.Name), id: g.LastDeliveredID}
	}
	return all, nil
}

func (r *request) entryStatus(p subject, g *overview.Group, id, last string) (entryStatus, error) {
	is := func(status, details string) (entryStatus, error) { return entryStatus{p.Group, status, details}, nil }
	var shard stats.GroupShard
	if len(g.Shards) > 0 {
		shard = shardOfEntry(g, id)
		last = shard.LastDelivered
	}
	undelivered, countErr := r.xq().Count(string(p.Stream), "("+last, id)
	found, err := r.pending(p, redis.XPendingExtArgs{Start: id, End: id, Count: 1})
	switch err := cmp.Or(countErr, err); {
	case err != nil:
		return entryStatus{}, err
	case len(found) > 0:
		return is(pendingStatus(found[0], g))
	case undelivered == 0:
		return is("Done", "acknowledged or skipped")
	case g.Blocked && g.LagBlocked == g.Lag && g.Lag > 0:
		return is("Not pending", "waiting for earlier entries with the same ORDERBY value, or finished ahead of older entries")
	case len(g.Rules.Backlogs) > 0:
		return is("Not pending", "queued by its value, or finished ahead of older entries")
	case len(g.Shards) > 0: // the count includes entries of other shards
		return is("Undelivered", "in shard "+display.Number(int64(shard.Number))+", which has a lag of "+display.Number(shard.Lag))
	case undelivered == 1:
		return is("Undelivered", "next in line")
	}
	return is("Undelivered", display.Count(undelivered-1, "entry", "entries")+" ahead of it")
}

func pendingStatus(e pending, g *overview.Group) (status, details string) {
	switch {
	case e.Fatal() && g.Parked > 0:
		return "Parked", "failed permanently, and the group has no dead-letter stream"
	case e.Released() && e.Count == 0 && g.Waiting > 0:
		return "Undelivered", "waiting for earlier entries with the same ORDERBY value"
	case e.Released():
		return "Pending", "released for the next consumer to claim"
	}
	return "Pending", "consumer " + e.Consumer.Short() + ", idle " + e.Waits() + ", deliveries: " + e.Given()
}

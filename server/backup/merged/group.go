package merged

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Group is a consumer group with one position for all shards.
type Group struct {
	Name     string
	Settings topic.GroupSettings
	State    *groups.Group // has no policy
	Repeated uint64        // delivered entries that are after the last-delivered ID
}

// Groups returns the consumer groups, in order of name.
func (t *Topic) Groups() (all []Group) {
	for i, versions := range t.Config.Groups {
		all = append(all, t.group(versions, t.Config.Settings[i]))
	}
	return all
}

// Delayed returns the number of a group's jobs whose redelivery is not due at now. Group.State has
// them without their delay.
func (t *Topic) Delayed(group string, now int64) (n int) {
	for _, s := range t.shards {
		if g := s.groups[group]; g != nil {
			n += g.HeldAt(now)
		}
	}
	return n
}

// HasRecords reports whether a group has records of jobs, which Group.State lacks.
func (t *Topic) HasRecords(group string) bool {
	return slices.ContainsFunc(t.shards, func(s shard) bool {
		return s.groups[group] != nil && s.groups[group].History().Bytes > 0
	})
}

// placed returns a group with the position that it has once the shard is up to date.
func (s shard) placed(versions topic.GroupVersions, settings topic.GroupSettings) *groups.Group {
	if max(versions.Created, versions.Moved) > s.Version {
		return groups.New(settings.Start, 0)
	}
	return s.groups[versions.Name]
}

func (t *Topic) group(versions topic.GroupVersions, settings topic.GroupSettings) Group {
	positions := map[int]position{}
	for _, s := range t.shards {
		positions[s.Number] = positionOf(s.placed(versions, settings), s.Stream)
	}
	last := t.deliveredUpTo(func(s shard) streams.ID { return positions[s.Number].last })
	lag := t.sum(func(s shard) uint64 { return s.CountAfter(last) })
	undelivered := t.sum(func(s shard) uint64 { return positions[s.Number].undelivered })
	state := groups.New(last, int64(t.EntriesAdded()-lag))
	t.addConsumers(state, versions)
	return Group{versions.Name, settings, state, lag - undelivered}
}

func (t *Topic) addConsumers(to *groups.Group, versions topic.GroupVersions) {
	for _, s := range t.shards {
		if versions.Created <= s.Version {
			addConsumers(to, s.groups[versions.Name])
		}
	}
}

// deliveredUpTo returns the ID up to which all shards have delivered their entries. The lowest position would be safe too, but one idle
// shard would then repeat everything.
func (t *Topic) deliveredUpTo(position func(shard) streams.ID) streams.ID {
	limit := streams.MaxID
	for _, s := range t.shards {
		from, ok := position(s).Next()
		undelivered := s.Range(from, limit)
		if ok && undelivered.Next() {
			limit, _ = undelivered.ID().Prev()
		}
	}
	return t.highest(func(s shard) streams.ID {
		if !limit.Less(position(s)) {
			return position(s)
		}
		delivered := s.RevRange(streams.ID{}, limit)
		if delivered.Next() {
			return delivered.ID()
		}
		return streams.ID{}
	})
}

// addConsumers copies the consumers and the pending entries of a group, except the undelivered
// entries that the copy will deliver, and canceled jobs.
func addConsumers(to, from *groups.Group) {
	owners := map[groups.ConsumerID]groups.ConsumerID{groups.NoOwner: groups.NoOwner}
	from.EachConsumer(func(id groups.ConsumerID) bool {
		owner := to.CreateConsumer([]byte(from.Name(id)), from.SeenTime(id))
		to.Touch(owner, max(to.SeenTime(owner), from.SeenTime(id)))
		to.SetActive(owner, max(to.ActiveTime(owner), from.ActiveTime(id)))
		owners[id] = owner
		return true
	})
	from.Ascend(streams.ID{}, func(p groups.Pending) bool {
		switch {
		case from.Aborted(p.ID):
		case p.Parked():
			to.Put(p)
		case !groups.PassedOver(from, p) || !to.LastID().Less(p.ID):
			to.Put(groups.Pending{ID: p.ID, Owner: owners[p.Owner], Time: p.Time, Count: p.Count})
		}
		return true
	})
}

package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// entryStatus is the state of an entry in a group.
type entryStatus struct {
	Group           display.Text
	Status, Details string
	Job             job
}

// maxEntryStatuses is the maximum number of groups for which a page shows the state of an entry.
const maxEntryStatuses = 50

// entryStatuses returns the state of an entry in each group.
func (r *request) entryStatuses(p subject, id string) (all []entryStatus, err error) {
	groups, err := r.lastIDs(p)
	if err != nil {
		return nil, err
	}
	stream, err := r.completeStream(p)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(searchTimeout)
	for _, g := range groups[:min(len(groups), maxEntryStatuses)] {
		i := slices.IndexFunc(stream.Groups, func(known overview.Group) bool { return known.Name == g.name })
		if i < 0 {
			continue
		}
		s, err := r.entryStatus(p.To(g.name), &stream.Groups[i], id, g.id)
		if err != nil {
			return nil, err
		}
		if stream.Groups[i].IsQueue() && r.may("XQ.JOB", p.Stream, g.name, id) {
			j, err := r.job(p.To(g.name), &stream.Groups[i], id, deadline)
			if err != nil && !redisconn.IsReply(err) { // the group may no longer be a work queue
				return nil, err
			}
			s = s.with(j)
		}
		all = append(all, s)
	}
	return all, nil
}

// recordedStatuses returns what work queues know about an entry that is gone. It ignores errors,
// since the whole stream may be gone.
func (r *request) recordedStatuses(p subject, id string) (all []entryStatus) {
	stream, err := r.stream(p)
	if err != nil {
		return nil
	}
	deadline := time.Now().Add(searchTimeout)
	for _, g := range stream.Groups[:min(len(stream.Groups), maxEntryStatuses)] {
		if !g.IsQueue() || !r.may("XQ.JOB", p.Stream, g.Name, id) {
			continue
		}
		if j, err := r.job(p.To(g.Name), &g, id, deadline); err == nil && j.State != xqreply.JobUnknown {
			all = append(all, entryStatus{Group: g.Name}.with(j))
		}
	}
	return all
}

// orFinished ends the details of an entry that is probably waiting.
const orFinished = ", or finished ahead of older entries"

// with replaces a status with that of the job, if available. It keeps the details that agree with it.
func (s entryStatus) with(j job) entryStatus {
	if j.State == "" {
		return s
	}
	var queued bool
	s.Details, queued = strings.CutSuffix(s.Details, orFinished)
	agrees := j.State == xqreply.JobWaiting && (queued || s.Status == "Undelivered") || j.State == xqreply.JobRunning && s.Status == "Pending"
	if !agrees {
		s.Details = j.Status().Meaning
	}
	s.Status, s.Job = j.Status().Label, j
	return s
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
	is := func(status, details string) (entryStatus, error) {
		return entryStatus{Group: p.Group, Status: status, Details: details}, nil
	}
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
	case undelivered == 0 && (g.IsQueue() || g.Dead > 0):
		return is("Not pending", "acknowledged or skipped, or dead-lettered")
	case undelivered == 0: // only a job's record proves that it is done
		return is("Not pending", "acknowledged or skipped")
	case g.Blocked && g.LagBlocked == g.Lag && g.Lag > 0:
		return is("Not pending", "waiting for earlier entries with the same ORDERBY value"+orFinished)
	case len(g.Rules.Backlogs) > 0:
		return is("Not pending", "queued by its value"+orFinished)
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

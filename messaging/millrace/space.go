package millrace

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// Republisher implements messaging.Republisher. It fails with FULL if MAXLEN or MAXBYTES would
// delete an unfinished message. It cannot check that for a user who may not read the topic.
//
// XQ.REDRIVE would check in the server, but it accepts only dead letters that the server has created
// in the topic's hash slot. A producer that adds a message between the check and the append has the
// same effect as one that adds it just after XQ.REDRIVE.
func (b *Broker) Republisher(topic, group string) func(context.Context, messaging.Message) error {
	s := &space{Broker: b, topic: topic, group: group}
	return func(ctx context.Context, m messaging.Message) error {
		if err := s.check(ctx, &m); err != nil {
			return err
		}
		return b.Publish(ctx, m)
	}
}

// space tracks the entries of a topic that retention must not delete: those from the oldest
// unfinished one on. It reads each entry once, and counts anew only if the topic seems full.
type space struct {
	*Broker
	topic, group string
	layout       layout
	limit        *usage        // for each shard; nil until it is read
	used         map[int]usage // by shard; nil until it is counted
	next         string        // the XRANGE start of the entries that used lacks
}

// usage is a number of entries, and an upper bound for their size.
type usage struct{ entries, bytes int64 }

// unlimited is the limit of a topic whose retention deletes no unfinished entry to make space.
var unlimited = usage{1 << 62, 1 << 62}

// Upper bounds for the bytes that the server stores with an entry, and with a field.
const entryOverhead, fieldOverhead = 40, 12

func (s *space) check(ctx context.Context, m *messaging.Message) error {
	if err := s.readLimit(ctx); err != nil || *s.limit == unlimited {
		return err
	}
	size := int64(entryOverhead)
	for _, f := range s.layout.fields(m) {
		text, _ := f.(string)
		data, _ := f.([]byte)
		size += int64(len(text) + len(data) + fieldOverhead/2)
	}
	for {
		fresh := s.used == nil
		if err := s.count(ctx); err != nil {
			return s.Failure(err)
		}
		if s.fits(size) {
			return nil
		}
		s.used = nil // workers may have finished some entries since they were counted
		if fresh {
			return fmt.Errorf("FULL The retention of %s would delete unfinished messages: "+
				"retry when workers have finished some, raise the limit, or add ACKED", s.topic)
		}
	}
}

// fits reports whether every shard has space for an entry. The server selects the shard.
func (s *space) fits(size int64) bool {
	var most usage
	for _, u := range s.used {
		most = usage{max(most.entries, u.entries), max(most.bytes, u.bytes)}
	}
	return most.entries < s.limit.entries && most.bytes+size <= s.limit.bytes
}

func (s *space) readLimit(ctx context.Context) error {
	if s.limit != nil {
		return nil
	}
	has, err := s.capabilities(ctx)
	if err != nil {
		return err
	}
	s.layout, err = s.configureTopic(ctx, has, s.topic)
	if err != nil {
		return err
	}
	info := redis.NewMapStringInterfaceCmd(ctx, "XQ.INFO", s.topic)
	if has.queues {
		err = s.client.Process(ctx, info)
	}
	if err != nil && !redis.HasErrorPrefix(err, "no such key") && !redis.HasErrorPrefix(err, "NOPERM") {
		return s.Failure(err)
	}
	settings, _ := info.Val()["settings"].([]any)
	option := func(name string, otherwise int64) int64 {
		at := slices.Index(settings, any(name))
		if at < 0 || slices.Contains(settings, "ACKED") {
			return otherwise
		}
		n, _ := strconv.ParseInt(fmt.Sprint(settings[at+1]), 10, 64) // the server has validated it
		return n
	}
	s.limit = &usage{option("MAXLEN", unlimited.entries), option("MAXBYTES", unlimited.bytes)}
	return nil
}

// A page of fewer than pageEntries is the last, unless the server may have cut it for its size.
const pageEntries, largePage = 100, 1 << 20

// count adds the entries that used lacks.
func (s *space) count(ctx context.Context) (err error) {
	if s.used == nil {
		s.next, err = s.firstUnfinished(ctx)
		if err != nil {
			return err
		}
		s.used = map[int]usage{}
	}
	for {
		reply, err := s.client.Do(ctx, "XRANGE", s.topic, s.next, "+", "COUNT", pageEntries).Slice()
		if err != nil {
			return err
		}
		pageBytes := int64(0)
		for _, element := range reply {
			e, err := parseEntry(element)
			if err != nil {
				return err
			}
			var m messaging.Message
			s.layout.locate(&m, &e)
			size := int64(entryOverhead)
			for _, f := range e.fields {
				size += int64(len(f.name) + len(f.value) + fieldOverhead)
			}
			u := s.used[m.Shard]
			s.used[m.Shard] = usage{u.entries + 1, u.bytes + size}
			s.next = "(" + e.id
			pageBytes += size
		}
		if len(reply) < pageEntries && pageBytes < largePage {
			return nil
		}
	}
}

// firstUnfinished returns an XRANGE start before which all groups have finished all entries.
func (s *space) firstUnfinished(ctx context.Context) (string, error) {
	newest, err := s.client.XRevRangeN(ctx, s.topic, "+", "-", 1).Result()
	if err != nil || len(newest) == 0 {
		return "-", err
	}
	groups, err := s.client.XInfoGroups(ctx, s.topic).Result()
	if err != nil || !slices.ContainsFunc(groups, func(g redis.XInfoGroup) bool { return g.Name == s.group }) {
		return "-", err // a new group reads all entries
	}
	starts := []string{"(" + newest[0].ID}
	for _, g := range groups {
		if g.Lag != 0 { // otherwise the ID may be that of an idle shard
			starts = append(starts, "("+g.LastDeliveredID)
		}
		pending, err := s.client.XPending(ctx, s.topic, g.Name).Result()
		if err != nil {
			return "", err
		}
		if pending.Count > 0 {
			starts = append(starts, pending.Lower)
		}
	}
	return slices.MinFunc(starts, func(a, b string) int { return strings.Compare(sortable(a), sortable(b)) }), nil
}

// sortable returns a text that sorts like an XRANGE start: an ID, or "(" and an ID.
func sortable(start string) string {
	id, after := strings.CutPrefix(start, "(")
	ms, sequence, _ := strings.Cut(id, "-")
	return fmt.Sprintf("%020s %020s %t", ms, sequence, after)
}

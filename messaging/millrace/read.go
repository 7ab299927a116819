package millrace

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/messaging"
)

// This file sends the commands that read entries, and parses their replies. The typed commands of go-redis return the fields of an
// entry as a map, which loses repeated ones.

// replyWithin is how long a blocking read may be silent, the same as for the typed commands of go-redis.
const replyWithin = 11 * time.Second

// reader sends blocking reads. go-redis applies its ordinary read timeout to an untyped command, even a blocking one.
type reader struct {
	client   redis.UniversalClient
	maxBlock time.Duration
	filter   *filter.Filter // nil if the server applies it
	// layoutOf returns the layout of a topic from which entries were read.
	layoutOf func(ctx context.Context, topic string, entries int) (layout, error)
	// annotate sets the fields that depend on the group. It is nil without a group.
	annotate func(*messaging.Delivery, *entry)
}

func newReader(c redis.UniversalClient) reader {
	var timeout time.Duration
	switch c := c.(type) {
	case *redis.Client:
		return reader{client: c.WithTimeout(replyWithin), maxBlock: time.Second}
	case *redis.ClusterClient:
		timeout = c.Options().ReadTimeout
	case *redis.Ring:
		timeout = c.Options().ReadTimeout
	}
	if timeout <= 0 {
		return reader{client: c, maxBlock: time.Second}
	}
	return reader{client: c, maxBlock: min(time.Second, timeout/2)}
}

// read sends XREAD or XREADGROUP: command holds the arguments that precede BLOCK, and after holds the start ID for each topic.
func (r reader) read(ctx context.Context, command []any, block time.Duration, topics, after []string) (out []*messaging.Delivery, err error) {
	command = append(command, "block", max(min(block, r.maxBlock).Milliseconds(), 1), "streams") // 0 would block forever
	for _, topic := range topics {
		command = append(command, topic)
	}
	for _, id := range after {
		command = append(command, id)
	}
	reply, err := r.client.Do(ctx, command...).Result()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	streams, err := parseStreams(reply)
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if len(streams[topic]) == 0 {
			continue
		}
		l, err := r.layoutOf(ctx, topic, len(streams[topic]))
		if err != nil {
			return nil, err
		}
		for _, e := range streams[topic] {
			d := e.delivery(topic, r.filter)
			l.locate(&d.Message, &e)
			l.compaction.expose(&d.Message, &e)
			if r.annotate != nil {
				r.annotate(d, &e)
			}
			out = append(out, d)
		}
		delete(streams, topic) // a topic may be named twice
	}
	return out, nil
}

func (e *entry) delivery(topic string, f *filter.Filter) *messaging.Delivery {
	return &messaging.Delivery{Message: e.message(topic), Receipt: receipt{topic, e.id}, JobID: e.id, Skipped: !e.passes(f)}
}

var errReply = errors.New("unexpected reply to a command that reads entries")

// parseStreams returns the entries of each stream. The reply is a map in RESP3, and a list of pairs in RESP2.
func parseStreams(reply any) (map[string][]entry, error) {
	var pairs []any
	switch reply := reply.(type) {
	case []any:
		pairs = reply
	case map[any]any:
		for name, entries := range reply {
			pairs = append(pairs, []any{name, entries})
		}
	default:
		return nil, errReply
	}
	streams := make(map[string][]entry, len(pairs))
	for _, pair := range pairs {
		name, entries, err := parseNamedEntries(pair)
		if err != nil {
			return nil, err
		}
		streams[name] = append(streams[name], entries...)
	}
	return streams, nil
}

// parseNamedEntries parses a list that begins with a string and a list of entries: a stream of XREAD, or the reply of XAUTOCLAIM.
func parseNamedEntries(reply any) (name string, entries []entry, err error) {
	parts, _ := reply.([]any)
	if len(parts) < 2 {
		return "", nil, errReply
	}
	name, isName := parts[0].(string)
	list, isList := parts[1].([]any)
	if !isName || !isList {
		return "", nil, errReply
	}
	entries = make([]entry, 0, len(list))
	for _, element := range list {
		if element == nil { // XAUTOCLAIM of Redis 6.2 for a deleted entry
			continue
		}
		e, err := parseEntry(element)
		if err != nil {
			return "", nil, err
		}
		entries = append(entries, e)
	}
	return name, entries, nil
}

// parseEntry parses an ID and fields. With CLAIM the idle time and the delivery count follow.
func parseEntry(reply any) (e entry, err error) {
	parts, _ := reply.([]any)
	if len(parts) < 2 {
		return e, errReply
	}
	e.id, _ = parts[0].(string)
	if len(parts) >= 4 {
		e.deliveries, _ = parts[3].(int64)
	}
	list, _ := parts[1].([]any)
	if e.id == "" || len(list)%2 != 0 {
		return e, errReply
	}
	if len(list) > 0 {
		e.fields = make([]field, len(list)/2)
	}
	for i := range e.fields {
		name, isName := list[2*i].(string)
		value, isValue := list[2*i+1].(string)
		if !isName || !isValue {
			return e, errReply
		}
		e.fields[i] = field{name, value}
	}
	return e, nil
}

package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/topic"
)

// AppendBatch splits a batch for a topic even if all shards are in one partition, because a transaction over several shards would keep
// that partition from being split automatically.
func (s *streams) AppendBatch(ctx context.Context, r *millracev1.AppendBatchRequest) (*millracev1.AppendBatchResponse, error) {
	if len(r.Entries) == 0 {
		return nil, invalid("a batch must have at least one entry")
	}
	commands := make([]command, 0, len(r.Entries))
	for _, one := range r.Entries {
		e := newEntry{r.Stream, "", r.Producer, one.IdempotencyKey, r.MaxLength, r.TtlMs, one.Fields}
		add, err := e.command()
		if err != nil {
			return nil, err
		}
		commands = append(commands, add)
	}
	if r.TtlMs != 0 { // on a topic, each of the commands fails
		response, err := s.appendTogether(ctx, commands)
		return response, explainTTL(err)
	}
	stream := streamOfCaller{keyOf(clientOf(ctx), common), r.Stream}
	if len(commands) == 1 || s.plain.has(stream, time.Now()) {
		response, err := s.appendTogether(ctx, commands)
		if !isCrossSlot(err) { // otherwise nothing was added, and the name is now a topic
			return response, err
		}
	}
	l, err := s.layoutOf(ctx, r.Stream)
	if err != nil {
		return nil, err
	}
	if l.Shards > 0 {
		return s.appendByShard(ctx, commands, indexesByShard(r.Entries, l.Spec))
	}
	s.plain.add(stream, time.Now())
	response, err := s.appendTogether(ctx, commands)
	if isCrossSlot(err) { // a topic after all
		return nil, cmp.Or(l.hidden, err)
	}
	return response, err
}

func isCrossSlot(err error) bool { return errcode.Is(err, errcode.CrossSlot, errcode.CrossSlotInExec) }

// appendTogether runs all commands in one transaction.
func (s *streams) appendTogether(ctx context.Context, commands []command) (*millracev1.AppendBatchResponse, error) {
	all := make([]int, len(commands))
	for i := range all {
		all[i] = i
	}
	return s.appendByShard(ctx, commands, [][]int{all})
}

// appendByShard runs one transaction for each list of indexes into commands.
func (s *streams) appendByShard(ctx context.Context, commands []command, lists [][]int) (*millracev1.AppendBatchResponse, error) {
	transactions := make([][]command, len(lists))
	for i, indexes := range lists {
		for _, at := range indexes {
			transactions[i] = append(transactions[i], commands[at])
		}
	}
	replies, err := s.transact(ctx, transactions...)
	if err != nil {
		return nil, err
	}
	response := &millracev1.AppendBatchResponse{Ids: make([]string, len(commands))}
	var failed error
	changed := false // an entry was added, or may have been
	for i, reply := range replies {
		ids, err := redisconn.Value(reply).Slice()
		failed = cmp.Or(failed, err)
		changed = changed || code(err) == codes.Unknown
		for n, id := range ids {
			response.Ids[lists[i][n]], err = redisconn.Value(id).Text()
			failed = cmp.Or(failed, err)
			changed = changed || err == nil
		}
	}
	if failed != nil && changed && len(commands) > 1 {
		return nil, redisconn.Error("UNCERTAIN only some entries of the batch may have been added (" + failed.Error() + ")")
	}
	if failed != nil {
		return nil, failed
	}
	return response, nil
}

// indexesByShard lists the indexes of the entries for each shard. An entry without the topic's KEY has its own list.
func indexesByShard(entries []*millracev1.NewEntry, spec topic.Spec) (lists [][]int) {
	isKey := func(f *millracev1.Field) bool { return spec.Key != "" && cmp.Or(string(f.RawName), f.Name) == spec.Key }
	listOf := map[int]int{}
	for i, e := range entries {
		field := slices.IndexFunc(e.Fields, isKey)
		if field < 0 {
			lists = append(lists, []int{i})
			continue
		}
		shard := spec.ShardOfValue(e.Fields[field].Value)
		at, seen := listOf[shard]
		if !seen {
			at = len(lists)
			listOf[shard] = at
			lists = append(lists, nil)
		}
		lists[at] = append(lists[at], i)
	}
	return lists
}

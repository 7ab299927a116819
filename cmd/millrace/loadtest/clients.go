package loadtest

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/loadgen"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/resp/wire"
)

// errTimeUp ends a producer's loop.
var errTimeUp = errors.New("the duration has passed")

func (r *run) produce(ctx context.Context, s *client.Session, producer int) (err error) {
	command := r.encodeXAdd(producer)
	var batch []stamp
	flush := func() error {
		if err := r.send(ctx, s, command, batch); err != nil {
			return err
		}
		batch = batch[:0]
		if ctx.Err() != nil || time.Since(r.began) >= r.deadline() {
			return errTimeUp
		}
		return nil
	}
	add := func(number int, due time.Time) error {
		batch = append(batch, stamp{producer, number, due.Sub(r.began)})
		if len(batch) < r.Pipeline {
			return nil
		}
		return flush()
	}
	if r.Rate > 0 {
		// Producers take turns.
		n := (int(math.Ceil(float64(r.Rate)*r.Duration.Seconds())) + r.Producers - 1 - producer) / r.Producers
		syncx.Sleep(ctx, min(time.Duration(producer)*time.Second/time.Duration(r.Rate), r.Duration))
		err = loadgen.OpenLoop(n, float64(r.Rate)/float64(r.Producers), add, flush)
	}
	for number := 0; r.Rate == 0 && err == nil; number++ {
		err = add(number, time.Now())
	}
	if errors.Is(err, errTimeUp) {
		return nil
	}
	return err
}

// deadline returns when producers stop. At a fixed rate they may catch up first, or the entries that
// a stall has delayed most would be missing from the latencies.
func (r *run) deadline() time.Duration {
	if r.Rate == 0 {
		return r.Duration
	}
	return 2*r.Duration + 2*r.produced.longestWait()
}

// encodeXAdd returns a command that ends with the value.
func (r *run) encodeXAdd(producer int) []byte {
	words := []string{"XADD", r.stream, "*", "data", string(r.value)}
	if r.Shards != 0 {
		words = slices.Insert(words, 3, "producer", strconv.Itoa(producer))
	}
	command := wire.AppendArray(nil, len(words))
	for _, word := range words {
		command = wire.AppendBulkString(command, word)
	}
	return command
}

// send sends a batch once. If that fails, it returns when the server is reachable again.
func (r *run) send(ctx context.Context, s *client.Session, command []byte, batch []stamp) error {
	if len(batch) == 0 {
		return nil
	}
	r.ledger.sending(batch[0].producer, len(batch))
	began, sent := time.Now(), false
	defer func() { r.produced.waited(time.Since(began)) }()
	return s.Retry(ctx, func(d *redisconn.Duplex) (failed error) {
		if sent { // a write without effect waits for a leader
			_, err := client.Exchange(d, []any{"XTRIM", r.stream, "MINID", 0})
			return err
		}
		sent = true
		for _, entry := range batch {
			entry.put(command[len(command)-r.Size-2:])
			_ = d.Write(command) // the reads fail too
		}
		_ = d.Flush()
		confirmed := batch[:0]
		for _, entry := range batch {
			reply, err := d.Read()
			if err == nil {
				err = client.ErrorOf(reply)
			}
			if err == nil {
				confirmed = append(confirmed, entry)
			}
			failed = cmp.Or(failed, err)
		}
		r.ledger.record(acknowledged, confirmed)
		r.produced.add(time.Since(r.began), confirmed)
		return failed
	})
}

// consume reads and acknowledges until the producers are done, and nothing is left.
func (r *run) consume(ctx context.Context, s *client.Session, consumer int) error {
	const fresh, ownPending = ">", "0"
	count := client.NextCount(client.FirstCount, client.FirstCount*r.Size)
	for from, finished, reconnects := fresh, false, 0; ctx.Err() == nil; {
		last := r.producersDone.Load()
		reply, err := s.Raw(ctx, "XREADGROUP", "GROUP", group, consumer, "COUNT", count, "BLOCK", 100, "STREAMS", r.stream, from)
		var entries []client.Entry
		if err == nil {
			entries = client.EntriesOfRead(reply)
			err = r.acknowledge(ctx, s, entries)
		}
		switch {
		case errcode.Is(err, errcode.NoGroup, errcode.Unblocked): // the server has lost it
			err = r.createGroup(ctx, s)
		case err != nil:
		case reconnects != s.Reconnects(): // a reply may have been lost
			from, reconnects = ownPending, s.Reconnects()
		case len(entries) > 0:
		case finished:
			return nil
		case from == ownPending:
			from = fresh
		case last: // a read on an abandoned connection may have run late
			from, finished = ownPending, true
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *run) acknowledge(ctx context.Context, s *client.Session, entries []client.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	stamps := r.stampsOf(entries)
	r.ledger.record(delivered, stamps)
	r.consumed.add(time.Since(r.began), stamps)
	args := []any{"XACK", r.stream, group}
	for _, e := range entries {
		args = append(args, e.ID.String())
	}
	return s.Do(ctx, args...).Err()
}

package api

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
)

const (
	// claimAfter is the idle time in milliseconds after which another consumer claims a pending entry, unless the request or the group
	// overrides it.
	claimAfter = 30_000
	// maxWait limits how long one XREADGROUP blocks. If the user may not run CLIENT UNBLOCK, cancellation can take this long.
	maxWait = 5 * time.Second
	// unblockEvery is the retry interval for CLIENT UNBLOCK, since the first attempt may arrive before the XREADGROUP.
	unblockEvery = 20 * time.Millisecond
)

// groupReader reads entries for a consumer. It has a dedicated connection, on which it can block.
type groupReader struct {
	*API
	conn                 *redisconn.Conn
	id                   int64 // client ID of conn
	key, group, consumer string
	claimAfter           int64
}

func (a *API) newGroupReader(ctx context.Context, stream, group, consumer string, after int64) (*groupReader, error) {
	if after < 0 {
		return nil, invalid("claim_after_ms must be positive")
	}
	conn, err := a.pool.dial(ctx, clientOf(ctx))
	if err != nil {
		return nil, err
	}
	r := &groupReader{API: a, conn: conn, key: stream, group: group, consumer: consumer, claimAfter: after}
	if after == 0 {
		r.claimAfter = claimAfter
	}
	r.id = conn.Client.ClientID(ctx).Val() // 0 if the user may not run CLIENT ID; a blocked read then cannot be interrupted
	return r, nil
}

func (r *groupReader) close() { _ = r.conn.Close() } // no command is in flight

// read waits for entries and returns them. They are pending for the consumer even if ctx is done.
func (r *groupReader) read(ctx context.Context, count int, wait time.Duration) ([]*millracev1.Delivery, error) {
	args := []any{"XREADGROUP", "GROUP", r.group, r.consumer, "COUNT", count, "MAXSIZE", maxRead, "CLAIM", r.claimAfter}
	if wait > 0 {
		args = append(args, "BLOCK", max(min(wait, maxWait).Milliseconds(), 1)) // 0 would block forever
	}
	over := make(chan struct{})
	defer close(over)
	stop := context.AfterFunc(ctx, func() { r.unblock(context.WithoutCancel(ctx), over) })
	defer stop()
	return deliveriesOf(r.conn.Do(ctx, append(args, "STREAMS", r.key, ">")...))
}

// unblock interrupts a blocked read.
func (r *groupReader) unblock(ctx context.Context, over <-chan struct{}) {
	for r.id != 0 {
		if err := r.do(ctx, "CLIENT", "UNBLOCK", r.id).Err(); err != nil {
			return
		}
		select {
		case <-over:
			return
		case <-time.After(unblockEvery):
		}
	}
}

// release returns entries to the group. With the zero Failure, other consumers can get them immediately, as if
// they had never been delivered.
func (r *groupReader) release(ctx context.Context, ids []string, failure xq.Failure) error {
	if len(ids) == 0 {
		return nil
	}
	_, err := r.xq(ctx).Nack(xq.Jobs{Stream: r.key, Group: r.group, Consumer: r.consumer, IDs: ids}, failure)
	return err
}

// deliveriesOf parses the reply to XREADGROUP with CLAIM for one stream.
func deliveriesOf(reply *redis.Cmd) ([]*millracev1.Delivery, error) {
	list, err := onlyStream(reply)
	if err != nil {
		return nil, err
	}
	out := make([]*millracev1.Delivery, len(list))
	for i, one := range list {
		var id string
		var texts []any
		var idle, before int64
		if err := redisconn.Scan(redisconn.Value(one), &id, &texts, &idle, &before); err != nil {
			return nil, err
		}
		out[i] = &millracev1.Delivery{Id: id, Fields: fieldsOf(texts), Deliveries: before + 1}
	}
	return out, nil
}

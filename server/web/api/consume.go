package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/xq"
)

func (g *groups) Read(ctx context.Context, r *millracev1.ReadGroupRequest) (*millracev1.ReadGroupResponse, error) {
	count, err := countOr(r.Count, 10)
	if err != nil {
		return nil, err
	}
	if r.Consumer == "" {
		return nil, invalid("consumer is required: entries stay pending under this name until they are acknowledged")
	}
	reader, err := g.newGroupReader(ctx, r.Stream, r.Group, r.Consumer, r.ClaimAfterMs)
	if err != nil {
		return nil, err
	}
	defer reader.close()
	response := new(millracev1.ReadGroupResponse)
	for until := time.Now().Add(time.Duration(r.WaitMs) * time.Millisecond); ; {
		response.Deliveries, err = reader.read(ctx, count, time.Until(until))
		if err != nil {
			return nil, err
		}
		if ctx.Err() != nil { // the client has disconnected or canceled the call
			return nil, errors.Join(ctx.Err(), reader.release(context.WithoutCancel(ctx), idsOf(response.Deliveries), xq.Failure{}))
		}
		if len(response.Deliveries) > 0 || !time.Now().Before(until) {
			return response, nil
		}
	}
}

func idsOf(deliveries []*millracev1.Delivery) []string {
	ids := make([]string, len(deliveries))
	for i, d := range deliveries {
		ids[i] = d.Id
	}
	return ids
}

// releaseTimeout is how long a Consume call may take to release its entries when it ends.
const releaseTimeout = 10 * time.Second

// consumeCall is the state of one Consume call.
type consumeCall struct {
	*groupReader
	stream grpc.BidiStreamingServer[millracev1.ConsumeRequest, millracev1.ConsumeResponse]
	limit  int
	held   *heldEntries
	unsent []string // entries that were read after the call had ended

	turn   syncx.Mutex // held during a read, and by failAndRelease
	sendMu sync.Mutex  // serializes responses
}

func (g *groups) Consume(stream grpc.BidiStreamingServer[millracev1.ConsumeRequest, millracev1.ConsumeResponse]) error {
	first, err := stream.Recv()
	if errors.Is(err, io.EOF) {
		return invalid("the first request must specify the stream and the group")
	}
	if err != nil {
		return err
	}
	limit, err := countOr(first.MaxPending, defaultCount)
	if err != nil {
		return err
	}
	consumer := first.Consumer
	if consumer == "" {
		consumer = "api-" + rand.Text()
	}
	reader, err := g.newGroupReader(stream.Context(), first.Stream, first.Group, consumer, first.ClaimAfterMs)
	if err != nil {
		return err
	}
	defer reader.close()
	c := &consumeCall{groupReader: reader, stream: stream, limit: limit, held: newHeldEntries(), turn: syncx.NewMutex()}
	err = c.run(first)
	var failure xq.Failure
	if first.FailOnDisconnect && err != nil && endedByClient(stream.Context()) {
		failure = xq.Failure{Failed: true, Error: "failed: the worker disconnected"}
	}
	late, cancel := context.WithTimeout(context.WithoutCancel(stream.Context()), releaseTimeout)
	defer cancel()
	return cmp.Or(err, c.finish(late, first.Consumer == "", failure))
}

// endedByClient reports whether a streaming call was canceled, timed out or lost its connection. When the node ends a call, it sets
// its own cause.
func endedByClient(ctx context.Context) bool {
	return ctx.Err() != nil && errors.Is(context.Cause(ctx), ctx.Err())
}

// run delivers entries and handles the client's requests concurrently, until either side ends.
func (c *consumeCall) run(first *millracev1.ConsumeRequest) error {
	ctx, cancel := context.WithCancel(c.stream.Context())
	defer cancel()
	delivered := make(chan error, 1)
	go func() {
		delivered <- c.deliver(ctx)
		cancel()
	}()
	handled := make(chan error, 1)
	go func() { handled <- c.handleRequests(ctx, first) }() // exits when the call ends
	select {
	case err := <-delivered:
		return err
	case err := <-handled:
		cancel()
		return errors.Join(err, ignoreCanceled(<-delivered))
	}
}

func ignoreCanceled(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// deliver sends entries while fewer than max_pending are held.
func (c *consumeCall) deliver(ctx context.Context) error {
	for {
		capacity := c.capacity()
		for capacity <= 0 {
			select {
			case <-c.held.freed:
				capacity = c.capacity()
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err := c.turn.LockContext(ctx); err != nil {
			return err
		}
		deliveries, err := c.read(ctx, capacity, maxWait)
		c.turn.Unlock()
		if err != nil {
			return err
		}
		if ctx.Err() != nil {
			c.unsent = idsOf(deliveries)
			return ctx.Err()
		}
		if len(deliveries) == 0 {
			continue
		}
		c.held.add(idsOf(deliveries))
		if err := c.send(&millracev1.ConsumeResponse{Deliveries: deliveries}); err != nil {
			return err
		}
	}
}

func (c *consumeCall) capacity() int { return c.limit - c.held.count() }

func (c *consumeCall) send(response *millracev1.ConsumeResponse) error {
	c.sendMu.Lock()
	defer c.sendMu.Unlock()
	return c.stream.Send(response)
}

// handleRequests handles r and all further requests from the client.
func (c *consumeCall) handleRequests(ctx context.Context, r *millracev1.ConsumeRequest) error {
	for {
		if err := c.handleRequest(ctx, r); err != nil {
			return err
		}
		var err error
		r, err = c.stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (c *consumeCall) handleRequest(ctx context.Context, r *millracev1.ConsumeRequest) error {
	response := new(millracev1.ConsumeResponse)
	latest := c.held.latest()
	if len(r.Acknowledge)+len(r.Results) > 0 {
		dropped, err := c.acknowledge(ctx, r)
		if err != nil {
			return err
		}
		response.ResultsDropped = dropped
		response.Acknowledged = r.Acknowledge
		c.held.forget(r.Acknowledge, latest)
	}
	if len(r.Fail)+len(r.Release) > 0 {
		if err := c.failAndRelease(ctx, r.Fail, r.Release); err != nil {
			return err
		}
		c.held.forget(slices.Concat(r.Fail, r.Release), latest)
	}
	if len(r.Extend) > 0 || r.Progress != nil {
		extended, err := (&groups{API: c.API}).Extend(ctx, &millracev1.ExtendRequest{
			Stream: c.key, Group: c.group, Consumer: c.consumer, Ids: r.Extend, Progress: r.Progress,
		})
		if err != nil {
			return err
		}
		response.Lost = extended.Lost
		c.held.forget(extended.Lost, latest)
	}
	if len(response.Acknowledged)+len(response.Lost) == 0 {
		return nil
	}
	return c.send(response)
}

// failAndRelease sends the failures first, or an ordered queue could redeliver the released jobs before
// the failed one. A failure there also releases the later jobs. A read in between could deliver them
// again, and the second command would then release jobs that the client is about to receive.
func (c *consumeCall) failAndRelease(ctx context.Context, fail, release []string) error {
	if len(fail) > 0 && len(release) > 0 {
		locked := make(chan struct{})
		go c.unblock(ctx, locked)
		err := c.turn.LockContext(ctx)
		close(locked)
		if err != nil {
			return err
		}
		defer c.turn.Unlock()
	}
	if err := c.release(ctx, fail, xq.Failure{Failed: true}); err != nil {
		return err
	}
	return c.release(ctx, release, xq.Failure{})
}

// acknowledge drops the results if the node has no space for them. An error would end the call, and
// finished jobs would run again.
func (c *consumeCall) acknowledge(ctx context.Context, r *millracev1.ConsumeRequest) (dropped bool, err error) {
	service := &groups{API: c.API}
	request := &millracev1.AcknowledgeRequest{Stream: c.key, Group: c.group, Ids: r.Acknowledge, Results: r.Results}
	_, err = service.Acknowledge(ctx, request)
	if len(r.Results) == 0 || !errcode.Is(err, errcode.OOM, errcode.Misconf) {
		return false, err
	}
	_, err = c.xq(ctx).AckAsDropped(xq.Jobs{Stream: c.key, Group: c.group, IDs: r.Acknowledge})
	return true, err
}

// finish releases the entries that the client did not acknowledge. It deletes a temporary consumer, unless the connection has failed:
// entries that never arrived here may then be pending for the consumer, and deleting the consumer would lose them.
func (c *consumeCall) finish(ctx context.Context, temporary bool, failure xq.Failure) error {
	err := cmp.Or(c.release(ctx, c.held.inOrder(), failure), c.release(ctx, c.unsent, xq.Failure{}))
	if errcode.Is(err, errcode.NoGroup) {
		return nil // a deleted group has nothing to release
	}
	if err != nil {
		c.logger.Debug("failed to release entries of a Consume call; they stay pending until another consumer claims them", "err", err)
		return err
	}
	if temporary && c.conn.Err() == nil && !c.mayHavePending(ctx) {
		_ = c.do(ctx, "XGROUP", "DELCONSUMER", c.key, c.group, c.consumer) // a consumer that remains holds no entries
	}
	return nil
}

// mayHavePending reports whether entries that never arrived may be pending for the consumer. A read of a topic succeeds even if the
// reply of one partition is lost.
func (c *consumeCall) mayHavePending(ctx context.Context) bool {
	pending, err := c.do(ctx, "XPENDING", c.key, c.group, "-", "+", 1, c.consumer).Slice()
	return len(pending) > 0 || err != nil && code(err) != codes.PermissionDenied
}

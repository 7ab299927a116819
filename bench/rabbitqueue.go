//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/bench/payload"
	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"
)

// ackWithin is how long a consumer waits for a full batch before it acknowledges a partial one.
const ackWithin = 10 * time.Millisecond

// quorumQueue is workQueue for RabbitMQ. AMQP has no reply to an acknowledgement, so the time ends when the last one is sent.
func (j *job) quorumQueue(each int) ([]float64, error) {
	clients := make([]*rabbitClient, consumers+queueProducers)
	for i := range clients {
		c, err := dialRabbit(j.addr)
		if err != nil {
			return nil, err
		}
		defer c.conn.Close()
		if err := c.prepare(j.key, i < consumers); err != nil {
			return nil, err
		}
		clients[i] = c
	}
	n := each * queueProducers
	var left atomic.Int64
	left.Store(int64(n))
	last := make([]time.Time, len(clients))
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	running, ctx := errgroup.WithContext(ctx)
	started := time.Now()
	for i, c := range clients {
		running.Go(func() error {
			if i < consumers {
				return c.consume(ctx, &left, &last[i])
			}
			err := c.publish(ctx, j.key, each)
			last[i] = time.Now()
			return err
		})
	}
	if err := running.Wait(); err != nil {
		return nil, err
	}
	if err := j.expectQuorumQueueDone(); err != nil {
		return nil, err
	}
	_, err := clients[0].QueueDelete(j.key, false, false, false)
	return rateUntilLast(n, started, last), err
}

// expectQuorumQueueDone checks that the queue has a member on each node, that the clients' node leads it, and that it holds no ready or
// unacknowledged message. It queries the queue's Raft state, because the counts of list_queues are up to five seconds old.
func (j *job) expectQuorumQueueDone() error {
	query := fmt.Sprintf(`Q = {'%%2F_%s', node()},
		{ok, Members, Leader} = ra:members(Q),
		{ok, {_, Messages}, _} = ra:leader_query(Q, fun rabbit_fifo:query_messages_total/1),
		{length(Members), Leader == Q, Messages}.`, j.key)
	want := fmt.Sprintf("{%d,true,0}", len(j.members))
	for deadline := time.Now().Add(10 * time.Second); ; { // the last acknowledgements may not be committed yet
		got, err := j.bench.rabbitEval(query)
		if err != nil || got == want {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("queue %s: {members, local leader, messages} is %s, want %s", j.key, got, want)
		}
	}
}

// rabbitClient is a producer or a consumer with its own connection.
type rabbitClient struct {
	*amqp.Channel
	conn       *amqp.Connection
	socket     *batchingConn
	confirms   chan amqp.Confirmation // of a producer; closed by the library
	deliveries <-chan amqp.Delivery   // of a consumer; closed by the library
}

func dialRabbit(addr string) (*rabbitClient, error) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &rabbitClient{socket: &batchingConn{Conn: nc, w: bufio.NewWriterSize(nc, 64<<10)}}
	c.conn, err = amqp.DialConfig("amqp://guest:guest@"+addr, amqp.Config{Dial: func(_, _ string) (net.Conn, error) { return c.socket, nil }})
	if err == nil {
		c.Channel, err = c.conn.Channel()
	}
	if err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	return c, nil
}

// prepare declares the queue, whose leader is then on the client's node, and subscribes to messages or confirmations.
func (c *rabbitClient) prepare(queue string, consumer bool) (err error) {
	if _, err := c.QueueDeclare(queue, true, false, false, false, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum}); err != nil {
		return err
	}
	if !consumer {
		c.confirms = c.NotifyPublish(make(chan amqp.Confirmation, queueBatch))
		return c.Confirm(false)
	}
	if err := c.Qos(queueBatch, 0, false); err != nil {
		return err
	}
	c.deliveries, err = c.Consume(queue, "", false, false, false, false, nil)
	return err
}

// publish sends n persistent messages in batches, and waits for the confirmations of each batch.
func (c *rabbitClient) publish(ctx context.Context, queue string, n int) error {
	for ; n > 0; n -= queueBatch {
		c.socket.hold()
		var err error
		for i := 0; i < min(n, queueBatch) && err == nil; i++ {
			err = c.Publish("", queue, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(payload.Small())})
		}
		if err := errors.Join(err, c.socket.release()); err != nil {
			return err
		}
		for range min(n, queueBatch) {
			select {
			case confirmation := <-c.confirms:
				if !confirmation.Ack {
					return errors.New("a message was not confirmed")
				}
			case <-ctx.Done():
				return fmt.Errorf("wait for a confirmation: %w", ctx.Err())
			}
		}
	}
	return nil
}

// consume receives messages until none is left, and acknowledges each batch at once. It stores the time of the latest acknowledgement
// in last.
func (c *rabbitClient) consume(ctx context.Context, left *atomic.Int64, last *time.Time) error {
	for left.Load() > 0 {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("%d messages were not delivered: %w", left.Load(), err)
		}
		n, tag, err := c.receiveBatch()
		if err != nil {
			return err
		}
		if n == 0 {
			continue
		}
		left.Add(-n)
		if err := c.Ack(tag, true); err != nil {
			return err
		}
		*last = time.Now()
	}
	return nil
}

// receiveBatch returns the number of messages in the next batch, and the delivery tag of the last.
func (c *rabbitClient) receiveBatch() (n int64, tag uint64, err error) {
	timeout := time.After(ackWithin)
	for ; n < queueBatch; n++ {
		select {
		case d, open := <-c.deliveries:
			if !open {
				return 0, 0, amqp.ErrClosed
			}
			tag = d.DeliveryTag
		case <-timeout:
			return n, tag, nil
		}
	}
	return n, tag, nil
}

// batchingConn sends a batch of messages in one write, as load.Conn does. The library writes each message separately, which would
// cost RabbitMQ CPU time on a shared machine.
type batchingConn struct {
	net.Conn

	mu      sync.Mutex // guards the fields below against the library's heartbeats
	w       *bufio.Writer
	holding bool
}

func (c *batchingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.holding {
		return c.w.Write(b)
	}
	return c.Conn.Write(b)
}

// hold buffers writes until release.
func (c *batchingConn) hold() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = true
}

func (c *batchingConn) release() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holding = false
	return c.w.Flush()
}

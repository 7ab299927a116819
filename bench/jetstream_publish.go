//go:build linux

package main

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/bench/payload"
	"github.com/nats-io/nats.go"
)

// messageAt returns the subject and the payload of a publisher's message.
type messageAt func(i int) (subject string, value []byte)

func (j *job) smallMessages() messageAt {
	subject := j.subject()
	return func(int) (string, []byte) { return subject, []byte(payload.Small()) }
}

// publishEach publishes n messages, with at most depth of them unacknowledged, by the method that
// is fastest for the server. A standalone server that syncs does so for each message, unless the
// message is part of an atomic batch. Everywhere else, a sliding window of requests is at least
// as fast. PublishAsync and fast-ingest batches are no faster in either case.
func (j *job) publishEach(nc *nats.Conn, n, depth int, message messageAt) error {
	acks, err := nc.SubscribeSync(nc.NewInbox())
	if err != nil {
		return err
	}
	defer acks.Unsubscribe()
	if j.kind == jetstreamSynced && j.members == nil && depth > 1 {
		return publishBatches(nc, acks, n, depth, message)
	}
	for i := range n + depth {
		if i >= depth {
			if err := awaitAck(acks); err != nil {
				return err
			}
		}
		if i < n {
			subject, value := message(i)
			if err := nc.PublishRequest(subject, acks.Subject, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// publishBatches publishes n messages in atomic batches of a size, and waits for each commit.
func publishBatches(nc *nats.Conn, acks *nats.Subscription, n, size int, message messageAt) error {
	var batch string
	for i := range n {
		if i%size == 0 {
			batch = nc.NewInbox()
		}
		m := &nats.Msg{Header: nats.Header{"Nats-Batch-Id": {batch}, "Nats-Batch-Sequence": {strconv.Itoa(i%size + 1)}}}
		m.Subject, m.Data = message(i)
		commits := i%size == size-1 || i == n-1
		if commits {
			m.Reply = acks.Subject
			m.Header.Set("Nats-Batch-Commit", "1")
		}
		if err := nc.PublishMsg(m); err != nil {
			return err
		}
		if commits {
			if err := awaitAck(acks); err != nil {
				return err
			}
		}
	}
	return nil
}

func awaitAck(acks *nats.Subscription) error {
	m, err := acks.NextMsg(time.Minute)
	if err != nil {
		return fmt.Errorf("wait for an acknowledgment: %w", err)
	}
	if !bytes.HasPrefix(m.Data, []byte(`{"stream":`)) { // decoding each one would slow the client
		return fmt.Errorf("JetStream rejected a message: %s", m.Data)
	}
	return nil
}

//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/internal/loadgen"
)

// jetstreamCases compare with NATS JetStream (file storage, one replica): once with
// sync_interval always, which syncs before it acknowledges as Millrace does, and once
// with its default, which acknowledges first.
func jetstreamCases() []*testCase {
	var all []*testCase
	publish := func(peer kind, depth int, goal float64) {
		all = append(all, &testCase{
			name:  fmt.Sprintf("%s/publish/%d", peer, depth),
			title: fmt.Sprintf("%s: append 100 B, 50 connections, depth %d, Millrace synced", peer, depth),
			mode:  always, peers: []kind{peer},
			metrics: []metric{{unit: "entries/s", goal: goal}},
			measure: func(j *job) ([]float64, error) { return j.publishAt(depth) },
		})
	}
	for _, g := range []struct {
		depth            int
		synced, unsynced float64
	}{{1, 6, 0.8}, {16, 50, 2}, {128, 100, 3}} {
		publish(jetstreamSynced, g.depth, g.synced)
		publish(jetstream, g.depth, g.unsynced)
	}
	return append(all, &testCase{
		name:  "jetstream/consume",
		title: "jetstream: 8 consumers, 100 at a time, each entry acknowledged, Millrace synced",
		mode:  always, peers: []kind{jetstream},
		metrics: []metric{{unit: "entries/s", goal: 1.5}},
		measure: func(j *job) ([]float64, error) {
			n := j.scaled(200_000)
			if j.kind == millrace {
				return j.drain(n, 100)
			}
			return j.consumeNATS(n)
		},
	})
}

const publishers = 50

func (j *job) publishAt(depth int) ([]float64, error) {
	n := j.appended(depth) / publishers
	if j.kind == millrace {
		return j.appendAt(n, depth)
	}
	if depth == 1 || j.kind == jetstreamSynced {
		n = max(1, n/10) // the full count would take minutes
	}
	return j.publishNATS(n, depth)
}

// appendAt appends n entries to Millrace on each connection, in pipelines of the given depth. It is the counterpart of publishNATS,
// and also uses a Go client.
func (j *job) appendAt(n, depth int) ([]float64, error) {
	conns, err := load.DialSpread(j.clientAddrs(), publishers)
	if err != nil {
		return nil, err
	}
	defer load.CloseAll(conns)
	took, err := load.Each(conns, func(_ int, c *load.Conn) error {
		return c.Pipeline(n, depth, func(int) []byte { return j.add() })
	})
	if err != nil {
		return nil, err
	}
	return []float64{float64(n*publishers) / took.Seconds()}, j.expectOnEach(n*publishers, "XLEN", j.key)
}

// writeConf writes the configuration file of a nats-server. more holds the extra lines for a cluster member.
func writeConf(dir, addr string, k kind, more ...string) error {
	lines := append(more, "listen: "+addr, "jetstream {", "  store_dir: "+dir)
	if k == jetstreamSynced {
		lines = append(lines, "  sync_interval: always")
	}
	lines = append(lines, "}", "")
	return os.WriteFile(filepath.Join(dir, "nats.conf"), []byte(strings.Join(lines, "\n")), 0o600)
}

// stream creates the stream of this round.
func (j *job) stream() (*nats.Conn, nats.JetStreamContext, error) {
	nc, err := nats.Connect("nats://" + j.addr)
	if err != nil {
		return nil, nil, err
	}
	js, err := nc.JetStream()
	if err == nil {
		err = j.createStream(nc, natsjs.StreamConfig{Subjects: []string{j.subject()}})
	}
	if err != nil {
		nc.Close()
		return nil, nil, err
	}
	return nc, js, nil
}

// createStream completes the configuration of this round's stream, and creates the stream if necessary.
func (j *job) createStream(nc *nats.Conn, config natsjs.StreamConfig) error {
	js, err := natsjs.New(nc)
	if err != nil {
		return err
	}
	config.Name, config.Replicas, config.AllowAtomicPublish = j.subject(), max(1, len(j.members)), true
	_, err = js.CreateStream(context.Background(), config)
	return err
}

// subject returns the name of this round's stream.
func (j *job) subject() string { return strings.ReplaceAll(j.key, ":", "-") }

// expectMessages checks the number of messages in the stream, and deletes the stream.
func (j *job) expectMessages(js nats.JetStreamContext, want int) error {
	return errors.Join(j.countMessages(js, want), js.DeleteStream(j.subject()))
}

func (j *job) countMessages(js nats.JetStreamContext, want int) error {
	info, err := js.StreamInfo(j.subject())
	if err != nil {
		return err
	}
	if info.State.Msgs != uint64(want) {
		return fmt.Errorf("the stream holds %d messages, not %d", info.State.Msgs, want)
	}
	return nil
}

// publishNATS publishes n messages on each connection, with at most depth of them unacknowledged.
func (j *job) publishNATS(n, depth int) ([]float64, error) {
	nc, js, err := j.stream()
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	addrs, err := j.natsClientAddrs(js)
	if err != nil {
		return nil, err
	}
	clients := make([]*nats.Conn, publishers)
	for i := range clients {
		if clients[i], err = nats.Connect("nats://" + addrs[i%len(addrs)]); err != nil {
			return nil, err
		}
		defer clients[i].Close()
	}
	took, err := loadgen.Concurrently(publishers, func(i int) error { return j.publishEach(clients[i], n, depth, j.smallMessages()) })
	if err != nil {
		return nil, err
	}
	return []float64{float64(n*publishers) / took.Seconds()}, j.expectMessages(js, n*publishers)
}

// consumeNATS fetches and acknowledges n messages with pull consumers.
func (j *job) consumeNATS(n int) ([]float64, error) {
	nc, js, err := j.stream()
	if err != nil {
		return nil, err
	}
	defer nc.Close()
	if err := j.publishEach(nc, n, 1000, j.smallMessages()); err != nil {
		return nil, err
	}
	_, err = js.AddConsumer(j.subject(), &nats.ConsumerConfig{Durable: group, AckPolicy: nats.AckExplicitPolicy, MaxAckPending: -1,
		AckWait: 10 * time.Minute, MaxDeliver: 5})
	if err != nil {
		return nil, err
	}
	var got atomic.Int64
	addrs, err := j.natsClientAddrs(js)
	if err != nil {
		return nil, err
	}
	took, err := loadgen.Concurrently(consumers, func(i int) error { return j.pull(addrs[i%len(addrs)], n, &got) })
	if err != nil {
		return nil, err
	}
	return []float64{float64(n) / took.Seconds()}, j.expectMessages(js, n)
}

func (j *job) pull(addr string, n int, got *atomic.Int64) error {
	nc, err := nats.Connect("nats://" + addr)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := nc.JetStream()
	if err != nil {
		return err
	}
	sub, err := js.PullSubscribe(j.subject(), group, nats.Bind(j.subject(), group))
	if err != nil {
		return err
	}
	for got.Load() < int64(n) {
		batch, err := sub.Fetch(100, nats.MaxWait(200*time.Millisecond))
		if err != nil && !errors.Is(err, nats.ErrTimeout) {
			return err
		}
		for _, m := range batch {
			if err := m.Ack(); err != nil {
				return err
			}
		}
		got.Add(int64(len(batch)))
	}
	return nc.Flush()
}

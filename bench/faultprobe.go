//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
)

const (
	probeTimeout = 3 * time.Second
	// minOutage is the shortest time without an acknowledgement that counts as an outage.
	minOutage = 500 * time.Millisecond
	// servedFor is how long before the end of a round the last outage must have ended.
	servedFor = 3 * time.Second
	// latencyWindow is the number of consecutive writes whose median latency must be normal.
	latencyWindow = 20
	// maxNormal keeps a disturbed baseline from making a slow disk look normal.
	maxNormal = 50 * time.Millisecond
)

// prober writes to one partition through one node at a steady rate. It does not wait for replies, so
// its timeout does not add to a measured outage.
type prober struct {
	node *faultNode
	key  string
	idle chan *load.Conn // closed by the result of open; a connection that does not fit is closed

	mu   sync.Mutex // guards acks while run is running
	acks []ack      // in the order of their arrival
}

// ack is an acknowledged write.
type ack struct {
	at      time.Time
	latency time.Duration
}

func (p *prober) run(ctx context.Context, interval time.Duration) {
	defer p.open()()
	var writes sync.WaitGroup
	for ctx.Err() == nil {
		time.Sleep(interval/2 + rand.N(interval)) // probers in step would queue behind each other
		writes.Go(func() { _ = p.probe() })       // a failure shows as a gap
	}
	writes.Wait()
}

// runInTurn is like run, but sends each write as soon as the previous one is acknowledged.
func (p *prober) runInTurn(length time.Duration) (err error) {
	defer p.open()()
	for began := time.Now(); err == nil && time.Since(began) < length; {
		err = p.probe()
	}
	return err
}

// open must precede probe.
func (p *prober) open() (closeAll func()) {
	p.idle = make(chan *load.Conn, 16)
	return func() {
		close(p.idle)
		for c := range p.idle {
			c.Close()
		}
	}
}

// probe makes one write, and records its acknowledgement.
func (p *prober) probe() error {
	sent := time.Now()
	if err := p.write(); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acks = append(p.acks, ack{time.Now(), time.Since(sent)})
	return nil
}

func (p *prober) write() (err error) {
	if p.node.kind == etcd {
		_, err = p.node.putEtcd(p.key)
		return err
	}
	var c *load.Conn
	select {
	case c = <-p.idle:
	default:
		if c, err = load.Dial(p.node.addr); err != nil {
			return err
		}
	}
	_ = c.SetDeadline(time.Now().Add(probeTimeout)) // Do reports a closed connection
	if _, err = c.Do("SET", p.key, payload.Small()); err != nil {
		c.Close()
		return err
	}
	select {
	case p.idle <- c:
	default:
		c.Close()
	}
	return nil
}

// appendTimeline appends a line with each acknowledgement's time and latency.
func (p *prober) appendTimeline(b []byte, began time.Time) []byte {
	b = fmt.Appendf(b, "--- key %s through node %d:", p.key, p.node.id)
	for _, a := range p.acks {
		b = fmt.Appendf(b, " %.1fs=%v", a.at.Sub(began).Seconds(), a.latency.Round(100*time.Microsecond))
	}
	return append(b, '\n')
}

// untilServed returns the seconds from began to the end of the last outage, or +Inf.
func untilServed(acks []ack, began, ended time.Time) float64 {
	resumed, last := began, began
	for _, a := range acks {
		if a.at.Before(began) {
			continue
		}
		if a.at.Sub(last) >= minOutage {
			resumed = a.at
		}
		last = a.at
	}
	if ended.Sub(last) >= minOutage || ended.Sub(resumed) < servedFor {
		return math.Inf(1)
	}
	return resumed.Sub(began).Seconds()
}

// untilFast returns the seconds from began until latency is within twice what it was before, or +Inf.
func untilFast(acks []ack, began, _ time.Time) float64 {
	first := slices.IndexFunc(acks, func(a ack) bool { return a.at.Add(-a.latency).After(began) })
	if first < 0 {
		return math.Inf(1)
	}
	limit := min(2*medianLatency(acks[:first]), maxNormal)
	for rest := acks[first:]; len(rest) >= latencyWindow; rest = rest[1:] {
		if rest[0].latency <= limit && medianLatency(rest[:latencyWindow]) <= limit {
			return rest[0].at.Sub(began).Seconds()
		}
	}
	return math.Inf(1)
}

func medianLatency(acks []ack) time.Duration {
	values := make([]float64, len(acks))
	for i, a := range acks {
		values[i] = float64(a.latency)
	}
	return time.Duration(median(values))
}

//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/internal/loadgen"
)

// followCases measure many clients that follow streams through the API.
func followCases() []*testCase {
	one := func(int) string { return "followed" }
	own := func(i int) string { return "followed:" + strconv.Itoa(i) }
	var all []*testCase
	add := func(name, title string, n int, dial func(*job) (opener, func(), error), streamOf func(int) string) {
		all = append(all, &testCase{
			name: "follows/" + name, title: title, mode: always, api: true, fresh: true, rounds: 3,
			metrics: []metric{
				{name: "memory of one", unit: "bytes", lower: true},
				{name: "until all are open", unit: "s", lower: true},
				{name: "until all have an entry", unit: "s", lower: true},
				{name: "p99 of XADD meanwhile / before", unit: "x", lower: true},
			},
			measure: func(j *job) ([]float64, error) {
				open, hangUp, err := dial(j)
				if err != nil {
					return nil, err
				}
				defer hangUp()
				f := follows{job: j, n: j.scaled(n), open: open, streamOf: streamOf}
				return f.measure()
			},
		})
	}
	add("one", "100,000 follows of one stream over 100 gRPC connections", 100_000, (*job).dialFollows, one)
	add("many", "100,000 follows, each of its own stream, over 100 gRPC connections", 100_000, (*job).dialFollows, own)
	add("events", "5,000 follows of one stream by server-sent events", 5_000, (*job).dialEvents, one)
	return all
}

// An opener starts the i-th Follow call at the end of a stream, and returns once the call is established. next blocks until an entry
// arrives. token is a read token, or "".
type opener func(ctx context.Context, i int, stream, token string) (next func() error, err error)

// follows are the Follow calls of one round.
type follows struct {
	*job
	n        int
	open     opener
	streamOf func(i int) string // the stream of the i-th follow

	received atomic.Int64
	all      chan struct{} // closed when each follow has received an entry
}

// openers is the number of Follow calls that are opened concurrently.
const openers = 100

func (f *follows) measure() ([]float64, error) {
	before, err := f.baselineP99()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var listening sync.WaitGroup
	defer listening.Wait()
	defer cancel()
	f.all = make(chan struct{})
	var opened time.Duration
	memory, err := f.memory(f.n, func() (err error) {
		opened, err = loadgen.Concurrently(openers, func(first int) error {
			for i := first; i < f.n; i += openers {
				next, err := f.open(ctx, i, f.streamOf(i), "")
				if err != nil {
					return err
				}
				listening.Go(func() { f.listen(next) })
			}
			return nil
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	var delivered time.Duration
	beside, err := f.p99During(func(c *load.Conn) (err error) {
		delivered, err = f.deliver(c)
		return err
	})
	return []float64{memory[0], opened.Seconds(), delivered.Seconds(), beside / before}, err
}

// listen counts the entries of a Follow call until the call ends.
func (f *follows) listen(next func() error) {
	for next() == nil {
		if f.received.Add(1) == int64(f.n) {
			close(f.all)
		}
	}
}

// deliver adds an entry to each followed stream, and waits until every Follow call has received its entry.
func (f *follows) deliver(c *load.Conn) (time.Duration, error) {
	streams := f.n
	if f.streamOf(0) == f.streamOf(1) {
		streams = 1
	}
	started := time.Now()
	err := c.Pipeline(streams, 64, func(i int) []byte { return load.Command("XADD", f.streamOf(i), "*", "f", payload) })
	if err != nil {
		return 0, err
	}
	select {
	case <-f.all:
		return time.Since(started), nil
	case <-time.After(2 * time.Minute):
		return 0, fmt.Errorf("%d of %d follows have received an entry after two minutes", f.received.Load(), f.n)
	}
}

// dialFollows connects gRPC clients and returns an opener that uses them.
func (j *job) dialFollows() (opener, func(), error) {
	conns := make([]*grpc.ClientConn, openers)
	for i := range conns {
		var err error
		if conns[i], err = j.dialAPI(); err != nil {
			return nil, nil, err
		}
	}
	open := func(ctx context.Context, i int, stream, token string) (func() error, error) {
		if token != "" {
			ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
		}
		s, err := millracev1.NewStreamsClient(conns[i%len(conns)]).Follow(ctx, &millracev1.FollowRequest{Stream: stream, After: "$"})
		if err != nil {
			return nil, err
		}
		next := func() error {
			_, err := s.Recv()
			return err
		}
		return next, next() // the first response has no entry
	}
	return open, func() {
		for _, c := range conns {
			_ = c.Close() // all its calls have ended
		}
	}, nil
}

// dialEvents returns an opener for server-sent events that uses one connection per call, as browsers do.
func (j *job) dialEvents() (opener, func(), error) {
	client := new(http.Client)
	open := func(ctx context.Context, _ int, stream, token string) (func() error, error) {
		address := fmt.Sprintf("http://%s/v1/streams/%s/follow?after=$", j.api, stream)
		if token != "" {
			address += "&token=" + token
		}
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
		if err != nil {
			return nil, err
		}
		answer, err := client.Do(r)
		if err != nil {
			return nil, err
		}
		if answer.StatusCode != http.StatusOK {
			return nil, errors.New(answer.Status)
		}
		lines := bufio.NewReaderSize(answer.Body, 256)
		next := func(begin string) error {
			for {
				line, err := lines.ReadString('\n')
				if err != nil || strings.HasPrefix(line, begin) {
					return err
				}
			}
		}
		return func() error { return next("data: ") }, next("id: ")
	}
	return open, client.CloseIdleConnections, nil
}

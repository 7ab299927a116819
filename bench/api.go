//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/bench/load"
	"github.com/millrace-io/millrace/bench/payload"
	"github.com/millrace-io/millrace/internal/loadgen"
	"github.com/millrace-io/millrace/internal/testing/ports"
)

// inFlight is the number of entries that the API clients have outstanding at a time.
const inFlight = 64

// An appendMethod runs inFlight clients that append entries to the round's stream; each is the number of entries per client. It
// returns the elapsed time.
type appendMethod func(j *job, each int) (time.Duration, error)

// apiCases append through the API, one entry per call. The baseline is the Redis port of the same binary, with inFlight connections
// that each send one XADD at a time.
func apiCases() []*testCase {
	var all []*testCase
	add := func(method string, mode fsync, title string, by appendMethod, goal float64, peers ...kind) {
		all = append(all, &testCase{
			name:  fmt.Sprintf("api/%s/%s", method, mode),
			title: fmt.Sprintf("%s, 100 B each, %d on their way, fsync %s", title, inFlight, mode),
			mode:  mode, api: true, peers: slices.Concat([]kind{redisPort}, peers),
			metrics: []metric{{unit: "entries/s", goals: map[kind]float64{redisPort: goal}}},
			measure: func(j *job) ([]float64, error) { return j.appendBy(by) },
		})
	}
	for _, mode := range []fsync{always, everysec, never} {
		var peers []kind
		if mode == always {
			peers = []kind{echo, jetstream, jetstreamSynced}
		}
		add("append", mode, "Append over one gRPC connection", (*job).appendCalls, 0.333, peers...)
		add("stream", mode, "AppendStream over one gRPC connection", (*job).appendStream, 1, peers[:min(1, len(peers))]...)
	}
	return all
}

// startAPI starts a server that accepts API clients.
func (b *bench) startAPI(k kind, c *testCase) (*server, error) {
	if k != millrace {
		s, err := b.start(k, c.mode, c.partitions)
		if k == echo && err == nil {
			s.api = s.addr
		}
		return s, err
	}
	addr, err := ports.Addr()
	if err != nil {
		return nil, err
	}
	s, err := b.start(k, c.mode, c.partitions, "--http-addr", addr, "--http-maxclients", "10000")
	if err == nil {
		s.api = addr
	}
	return s, err
}

// appendBy returns the entries per second that an append method achieves. Baseline servers without the API use their own protocol
// instead.
func (j *job) appendBy(by appendMethod) ([]float64, error) {
	each := max(1, j.scaled(150_000)/inFlight)
	switch j.kind {
	case redisPort:
		by = (*job).appendByRedis
	case jetstream, jetstreamSynced:
		by = (*job).publishCalls
		each = max(1, each/10) // the full count would take minutes
	}
	took, err := by(j, each)
	if err == nil && j.speaksRedis() {
		err = j.expectInt(each*inFlight, "XLEN", j.key)
	}
	return []float64{float64(each*inFlight) / took.Seconds()}, err
}

func (j *job) appendByRedis(each int) (time.Duration, error) {
	conns, err := load.DialMany(j.addr, inFlight)
	if err != nil {
		return 0, err
	}
	defer load.CloseAll(conns)
	return load.Each(conns, func(_ int, c *load.Conn) error {
		return c.Pipeline(each, 1, func(int) []byte { return j.add() })
	})
}

// publishCalls is the JetStream equivalent of appendCalls: it publishes over one connection.
func (j *job) publishCalls(each int) (time.Duration, error) {
	nc, js, err := j.stream()
	if err != nil {
		return 0, err
	}
	defer nc.Close()
	took, err := loadgen.Concurrently(inFlight, func(int) error {
		for range each {
			if _, err := js.Publish(j.subject(), []byte(payload.Small())); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return 0, err
	}
	return took, j.expectMessages(js, each*inFlight)
}

// dialAPI connects a gRPC client.
func (j *job) dialAPI() (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:"+j.api, grpc.WithTransportCredentials(insecure.NewCredentials()))
}

// entry returns a request of the API clients.
func (j *job) entry() *millracev1.AppendRequest {
	return &millracev1.AppendRequest{Stream: j.key, Fields: []*millracev1.Field{{Name: "f", Value: []byte(payload.Small())}}}
}

func (j *job) appendCalls(each int) (time.Duration, error) {
	conn, err := j.dialAPI()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	streams := millracev1.NewStreamsClient(conn)
	return loadgen.Concurrently(inFlight, func(int) error {
		for range each {
			if _, err := streams.Append(context.Background(), j.entry()); err != nil {
				return err
			}
		}
		return nil
	})
}

// appendStream appends over one gRPC stream, keeping inFlight entries unacknowledged.
func (j *job) appendStream(each int) (time.Duration, error) {
	conn, err := j.dialAPI()
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	stream, err := millracev1.NewStreamsClient(conn).AppendStream(context.Background())
	if err != nil {
		return 0, err
	}
	window := make(chan struct{}, inFlight)
	return loadgen.Concurrently(2, func(i int) error {
		if i == 0 {
			for range each * inFlight {
				window <- struct{}{}
				if err := stream.Send(j.entry()); err != nil {
					return err
				}
			}
			return stream.CloseSend()
		}
		for range each * inFlight {
			answer, err := stream.Recv()
			if err != nil {
				return err
			}
			if answer.Failure != nil {
				return errors.New(answer.Failure.Message)
			}
			<-window
		}
		return nil
	})
}

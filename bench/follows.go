//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// An opener starts the i-th Follow call at the end of a stream, and returns once the call is established. next blocks until an entry
// arrives. token is a read token, or "".
type opener func(ctx context.Context, i int, stream, token string) (next func() error, err error)

// openers is the number of Follow calls that are opened concurrently.
const openers = 100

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

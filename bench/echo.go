//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"net"

	"google.golang.org/grpc"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// echoService implements the append RPCs of the Streams service but stores nothing, so it measures the cost of gRPC itself. Like the
// other servers, it runs in a separate process.
type echoService struct {
	millracev1.UnimplementedStreamsServer
}

// echoID is as long as the IDs that Millrace generates.
const echoID = "1797870674437-0"

func serveEcho(addr string) error {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	millracev1.RegisterStreamsServer(s, echoService{})
	return s.Serve(ln)
}

func (echoService) Append(context.Context, *millracev1.AppendRequest) (*millracev1.AppendResponse, error) {
	return &millracev1.AppendResponse{Id: echoID}, nil
}

func (echoService) AppendStream(s grpc.BidiStreamingServer[millracev1.AppendRequest, millracev1.AppendStreamResponse]) error {
	for {
		if _, err := s.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := s.Send(&millracev1.AppendStreamResponse{Id: echoID}); err != nil {
			return err
		}
	}
}

package api

import (
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

// registrar registers services with the gRPC server such that each call is authenticated and rate-limited before its request is read.
// gRPC interceptors run too late for this: the request of a unary call has already been read.
type registrar struct {
	*grpc.Server
	api *API
}

// RegisterService implements grpc.ServiceRegistrar. It registers unary calls as streams, which is what they are on the wire.
func (r registrar) RegisterService(d *grpc.ServiceDesc, methods any) {
	all := *d
	all.Methods, all.Streams = nil, slices.Clone(d.Streams)
	for i := range all.Streams {
		s := &all.Streams[i]
		s.Handler = r.stream(s.StreamName, s.Handler)
	}
	for _, m := range d.Methods {
		all.Streams = append(all.Streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: r.unary(m)})
	}
	r.Server.RegisterService(&all, methods)
}

// needsNoLogin reports whether a call is allowed without a login. Such calls only report the node's health, and their requests are
// ignored.
func needsNoLogin(call string) bool {
	return slices.Contains([]string{"Health", "Check", "Watch"}, call)
}

func (r registrar) unary(m grpc.MethodDesc) grpc.StreamHandler {
	return func(service any, s grpc.ServerStream) error {
		ctx, err := r.admit(s.Context(), m.MethodName)
		if err != nil {
			return err
		}
		request := func(into any) error {
			err := r.receive(ctx, m.MethodName, into)
			if errors.Is(err, io.EOF) {
				return invalid("missing request message")
			}
			return err
		}
		response, err := m.Handler(service, ctx, request, r.api.unary)
		if err != nil {
			return err
		}
		return s.SendMsg(response)
	}
}

func (r registrar) stream(call string, run grpc.StreamHandler) grpc.StreamHandler {
	return func(service any, s grpc.ServerStream) error {
		ctx, err := r.admit(s.Context(), call)
		if err != nil {
			return err
		}
		return r.api.stream(service, &admittedStream{s, ctx, r, call}, run)
	}
}

func (r registrar) admit(ctx context.Context, call string) (context.Context, error) {
	if _, admitted := clientFromContext(ctx); admitted || needsNoLogin(call) { // a gRPC-Web call has already been admitted
		return ctx, nil
	}
	ctx, err := r.api.admitGRPC(ctx)
	if err != nil {
		return nil, statusOf(err)
	}
	return ctx, nil
}

// receive reads the next request of a call. Requests of calls that need no login are not read.
func (r registrar) receive(ctx context.Context, call string, into any) error {
	if needsNoLogin(call) {
		return nil
	}
	return r.api.receive(ctx, into.(proto.Message))
}

// admittedStream is a gRPC stream whose client has passed authentication and rate limiting.
type admittedStream struct {
	grpc.ServerStream
	ctx  context.Context
	from registrar
	call string
}

func (s *admittedStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream.
func (s *admittedStream) RecvMsg(into any) error { return s.from.receive(s.ctx, s.call, into) }

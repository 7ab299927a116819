package api

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/millrace-io/millrace/server/web/loopback"
	"github.com/millrace-io/millrace/server/web/readtoken"
)

// clientKey is the context key for the client of a call that has passed authentication and rate limiting.
type clientKey struct{}

func clientFromContext(ctx context.Context) (v loopback.Client, admitted bool) {
	v, admitted = ctx.Value(clientKey{}).(loopback.Client)
	return v, admitted
}

func clientOf(ctx context.Context) loopback.Client {
	v, _ := clientFromContext(ctx)
	return v
}

// grpcClient returns the client of a native gRPC call, with its basic auth credentials, if any.
func grpcClient(ctx context.Context) loopback.Client {
	v := loopback.Client{From: &net.TCPAddr{}, To: &net.TCPAddr{}}
	if p, ok := peer.FromContext(ctx); ok {
		v.From, v.To = p.Addr, p.LocalAddr
	}
	header, _ := metadata.FromIncomingContext(ctx)
	v.Forwarded = loopback.IsForwarded(header)
	if login := header["authorization"]; len(login) > 0 {
		v.Login = loopback.BasicLogin(&http.Request{Header: http.Header{"Authorization": login}})
	}
	return v
}

// admitGRPC authenticates and rate-limits a native gRPC call, and returns the call's context.
func (a *API) admitGRPC(ctx context.Context) (_ context.Context, err error) {
	v := grpcClient(ctx)
	if tokens := bearerTokens(a.node, metadata.ValueFromIncomingContext(ctx, "authorization")); len(tokens) > 0 {
		method, _ := grpc.Method(ctx)
		ctx, v.Login, err = a.verifyToken(ctx, tokens, method)
		if err != nil {
			return nil, err
		}
	}
	return a.admitCall(ctx, v)
}

// admitCall admits a call if its client may run commands and is within http-rate. It runs before the request is read, and returns the
// call's context.
func (a *API) admitCall(ctx context.Context, v loopback.Client) (context.Context, error) {
	if _, err := a.pool.pipe(ctx, v, common); err != nil {
		return nil, err
	}
	if err := a.admit(v.From); err != nil {
		return nil, err
	}
	if err := a.rates.allow(v, a.node.CallRate(), time.Now()); err != nil {
		return nil, err
	}
	return context.WithValue(ctx, clientKey{}, v), nil
}

// unary runs a unary call.
func (a *API) unary(ctx context.Context, request any, _ *grpc.UnaryServerInfo, run grpc.UnaryHandler) (any, error) {
	if err := a.checkSize(request); err != nil {
		return nil, statusOf(err)
	}
	if grant := grantOf(ctx); grant != nil {
		if _, err := checkScope(grant, request); err != nil {
			return nil, statusOf(err)
		}
	}
	response, err := run(ctx, request)
	if err != nil {
		return nil, statusOf(err)
	}
	return response, nil
}

// stream runs a streaming call.
func (a *API) stream(service any, s grpc.ServerStream, run grpc.StreamHandler) error {
	if !a.streams.TryRLock() {
		return statusOf(loopback.ErrUnavailable)
	}
	defer a.streams.RUnlock()
	ctx, cancel := context.WithCancelCause(s.Context())
	defer cancel(nil)
	defer context.AfterFunc(a.serving, func() { cancel(loopback.ErrUnavailable) })()
	call := &checkedStream{ServerStream: s, ctx: ctx, cancel: cancel, api: a, grant: grantOf(ctx)}
	if call.grant != nil {
		defer a.tokenFollows.drop(call)
	}
	err := run(service, call)
	var refused *loopback.Refused
	if err != nil && errors.As(context.Cause(ctx), &refused) {
		err = refused
	}
	if err != nil {
		return statusOf(err)
	}
	return nil
}

// EndStreams ends the streaming calls, and blocks until they have released their entries or ctx is done. The node must still be
// serving clients.
func (a *API) EndStreams(ctx context.Context) {
	a.stop()
	ended := make(chan struct{})
	go func() {
		a.streams.Lock() // never unlocked, so no new stream can start
		close(ended)
	}()
	select {
	case <-ended:
	case <-ctx.Done():
	}
}

// checkedStream is a stream that has a cancelable context and checks the size of each request, and its token's scope.
// If the client is gone, the context is canceled before a method returns the error. The cancellation
// by the transport can arrive later.
type checkedStream struct {
	grpc.ServerStream
	ctx    context.Context
	cancel context.CancelCauseFunc
	api    *API
	grant  *readtoken.Grant // nil without a read token
}

func (s *checkedStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream.
func (s *checkedStream) RecvMsg(request any) error {
	if err := s.ServerStream.RecvMsg(request); err != nil {
		if s.ServerStream.Context().Err() != nil {
			s.cancel(nil)
		}
		return err
	}
	if s.grant != nil {
		stream, err := checkScope(s.grant, request)
		if err != nil {
			return err
		}
		s.api.tokenFollows.add(s, stream)
	}
	return s.api.checkSize(request)
}

// SendMsg implements grpc.ServerStream.
func (s *checkedStream) SendMsg(response any) error {
	err := s.ServerStream.SendMsg(response)
	if err != nil {
		s.cancel(nil)
	}
	return err
}

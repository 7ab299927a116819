package api

import (
	"context"
	"errors"
	"io"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// command is the name of a command, followed by its arguments.
type command []any

// newEntry is an entry to append, with its options.
type newEntry struct {
	stream, id, producer, key string
	maxLength, ttl            int64
	fields                    []*millracev1.Field
}

// command returns the command that appends the entry.
func (e *newEntry) command() (command, error) {
	switch {
	case e.maxLength < 0:
		return nil, invalid("max_length must be positive")
	case e.key != "" && e.producer == "":
		return nil, invalid("idempotency_key requires producer: keys are deduplicated per producer")
	case len(e.fields) == 0:
		return nil, invalid("an entry must have at least one field")
	}
	args := make([]any, 0, 9+2*len(e.fields))
	args = append(args, "XADD", e.stream)
	if e.maxLength > 0 {
		args = append(args, "MAXLEN", "~", e.maxLength)
	}
	if e.key != "" {
		args = append(args, "IDMP", e.producer, e.key)
	}
	if e.id == "" {
		e.id = "*"
	}
	args = append(args, e.id)
	args = appendFields(args, e.fields)
	if e.ttl != 0 {
		return e.withTTL(args)
	}
	return args, nil
}

func commandOf(r *millracev1.AppendRequest) (command, error) {
	e := newEntry{r.Stream, r.Id, r.Producer, r.IdempotencyKey, r.MaxLength, r.TtlMs, r.Fields}
	return e.command()
}

func (s *streams) Append(ctx context.Context, r *millracev1.AppendRequest) (*millracev1.AppendResponse, error) {
	add, err := commandOf(r)
	if err != nil {
		return nil, err
	}
	cmd := redis.NewCmd(ctx, add...)
	if err := s.process(ctx, cmd); err != nil {
		return nil, explainTTL(err)
	}
	id, err := cmd.Text()
	return &millracev1.AppendResponse{Id: id}, err
}

// pendingAppend is an entry of an AppendStream call that is awaiting its response.
type pendingAppend struct {
	*exchange
	err error // set if the entry was not sent
}

// AppendStream sends all entries over one connection to the node, so that they are appended in order.
func (s *streams) AppendStream(stream grpc.BidiStreamingServer[millracev1.AppendRequest, millracev1.AppendStreamResponse]) error {
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	p, err := s.pool.pipe(ctx, clientOf(ctx), writes)
	if err != nil {
		return err
	}
	pending := make(chan pendingAppend, maxInFlight)
	answered := make(chan error, 1)
	go func() { answered <- respondAll(ctx, cancel, stream, pending) }()
	err = sendAll(ctx, stream, p, pending)
	close(pending)
	return errors.Join(<-answered, err)
}

// sendAll forwards entries to the node as they arrive.
func sendAll(ctx context.Context, stream grpc.BidiStreamingServer[millracev1.AppendRequest, millracev1.AppendStreamResponse], p *pipe, pending chan<- pendingAppend) error {
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		var next pendingAppend
		var add command
		add, next.err = commandOf(r)
		if next.err == nil {
			next.exchange, err = p.start(ctx, redis.NewCmd(ctx, add...))
		}
		if err != nil {
			return err
		}
		select {
		case pending <- next:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// respondAll sends the responses in the order of the entries.
func respondAll(ctx context.Context, cancel context.CancelCauseFunc, stream grpc.BidiStreamingServer[millracev1.AppendRequest, millracev1.AppendStreamResponse], pending <-chan pendingAppend) error {
	for next := range pending {
		response, err := new(millracev1.AppendStreamResponse), next.err
		if err == nil {
			err = next.wait(ctx)
		}
		if err == nil {
			response.Id, err = next.cmd.(*redis.Cmd).Text()
		}
		if err != nil {
			response.Failure = failureOf(explainTTL(err))
		}
		if err := stream.Send(response); err != nil {
			cancel(err)
			return err
		}
	}
	return nil
}

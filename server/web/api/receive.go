package api

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/millrace-io/millrace/internal/redisconn"
)

const (
	// bodyTimeout is how long a client may take to finish sending a request.
	bodyTimeout = time.Minute
	// smallBody is the size up to which a request does not count toward maxmemory.
	smallBody = 64 << 10
	// bodyPart is the chunk size for reading a request. Memory is reserved before each chunk.
	bodyPart = 1 << 20
	// copiesOfMessage is the number of copies of a large value, in addition to the received bytes, that are made while decoding it.
	copiesOfMessage = 2
)

// errNoMemory rejects a request that does not fit in memory.
var errNoMemory = redisconn.Error("OOM not enough memory for a request of this size: see maxmemory")

// source is the transport stream from which the gRPC library reads a call. It is read directly, because the library would read a whole
// request before the request could be rejected for lack of memory.
type source interface {
	ReadMessageHeader(header []byte) error
	Read(n int) (mem.BufferSlice, error)
}

// receive reads the next request of a gRPC call.
func (a *API) receive(ctx context.Context, into proto.Message) error {
	from, ok := grpc.ServerTransportStreamFromContext(ctx).(source)
	if !ok {
		return status.Error(codes.Internal, "cannot read requests: incompatible version of the gRPC library")
	}
	var header [5]byte
	if err := from.ReadMessageHeader(header[:]); err != nil {
		return err
	}
	if header[0] != 0 {
		return status.Error(codes.Unimplemented, "compressed requests are not supported")
	}
	size := int(binary.BigEndian.Uint32(header[1:]))
	if limit := a.node.MaxRequestSize(); size > limit {
		return statusOf(&tooLarge{limit})
	}
	if size > smallBody && grantOf(ctx) != nil {
		return errTokenRequestSize
	}
	if size <= smallBody {
		body, err := from.Read(size)
		if err != nil {
			return err
		}
		defer body.Free()
		return decode(body, into)
	}
	return a.receiveLarge(from, size, into)
}

// receiveLarge reads a request that counts toward maxmemory.
func (a *API) receiveLarge(from source, size int, into proto.Message) error {
	read := make(chan error, 1)
	body := largeBody{node: a.node}
	go func() { read <- body.read(from, size) }() // exits when the call ends, at the latest
	select {
	case err := <-read:
		defer body.free()
		if err != nil {
			return statusOf(err)
		}
		return body.decode(into)
	case <-time.After(bodyTimeout):
		go func() {
			<-read
			body.free()
		}()
		return status.Error(codes.DeadlineExceeded, fmt.Sprintf("timed out after %s while reading the request", bodyTimeout))
	}
}

// largeBody is a request that is read in chunks.
type largeBody struct {
	node  Node
	parts mem.BufferSlice
	held  int
}

func (b *largeBody) read(from source, size int) error {
	for size > 0 {
		n := min(size, bodyPart)
		if !b.node.Reserve(n) {
			return errNoMemory
		}
		b.held += n
		part, err := from.Read(n)
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return err
		}
		b.parts = append(b.parts, part...)
		size -= n
	}
	if more := copiesOfMessage * b.held; b.node.Reserve(more) {
		b.held += more
		return nil
	}
	return errNoMemory
}

// decode decodes the request, if the memory for its arguments is available.
func (b *largeBody) decode(into proto.Message) error {
	whole := b.parts.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	held, err := reserveArguments(b.node, protoArguments(whole.ReadOnlyData(), into.ProtoReflect().Descriptor()))
	if err != nil {
		return statusOf(err)
	}
	b.held += held
	return decode(mem.BufferSlice{whole}, into)
}

func (b *largeBody) free() {
	b.parts.Free()
	b.node.Free(b.held)
}

func decode(body mem.BufferSlice, into proto.Message) error {
	if err := encoding.GetCodecV2(protocodec.Name).Unmarshal(body, into); err != nil {
		return invalid("parse request: " + err.Error())
	}
	return nil
}

package api

import (
	"context"
	"errors"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/xq"
)

const (
	// maxWatches limits the dedicated connections of Jobs.Follow and Workflows.Wait, which count toward
	// maxclients. Anyone may hold a token, and one gRPC connection carries up to maxStreams calls.
	maxWatches = 256
	// pollEvery is how often a call reads its job or workflow if it cannot block.
	pollEvery = time.Second
)

var errTooManyWatches = errors.New("too many calls are blocked")

// watch waits for a change on a dedicated connection. Its users discard the replies, because a token
// or a login may be revoked while a command blocks.
type watch struct {
	api  *API
	conn *redisconn.Conn // unless nil, it has an element in API.watches
}

// block runs a blocking command, which ctx interrupts. After an error, the caller must poll.
func (w *watch) block(ctx context.Context, command func(xq.Client) error) error {
	if w.conn == nil {
		if err := w.connect(ctx); err != nil {
			return err
		}
	}

	conn := w.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // interrupts the command
	err := command(xq.On(ctx, conn))
	if err != nil {
		w.close()
	}
	return err
}

func (w *watch) connect(ctx context.Context) error {
	select {
	case w.api.watches <- struct{}{}:
	default:
		return errTooManyWatches
	}

	client, err := w.api.currentClient(ctx)
	if err == nil {
		w.conn, err = w.api.pool.dial(ctx, client)
	}
	if err != nil {
		<-w.api.watches
	}
	return err
}

func (w *watch) close() {
	if w.conn != nil {
		_ = w.conn.Close() // it has only read
		w.conn = nil
		<-w.api.watches
	}
}

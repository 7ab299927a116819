package api

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

const (
	// maxJobWatches limits the dedicated connections of Jobs.Follow, which count toward maxclients.
	// Anyone may hold a token, and one gRPC connection carries up to maxStreams calls.
	maxJobWatches = 256
	// jobPollEvery is how often a call without such a connection, or whose job cannot block, reads its job.
	jobPollEvery = time.Second
	// pausePerDependency limits the messages about a job with many dependencies, because each lists them all.
	pausePerDependency = 100 * time.Microsecond
)

func (j *jobs) Follow(r *millracev1.JobRequest, stream grpc.ServerStreamingServer[millracev1.Job]) error {
	ctx := stream.Context()
	if ctx.Value(lastEventKey{}) == endEventID {
		return nil
	}
	r = &millracev1.JobRequest{Stream: r.Stream, Group: r.Group, Id: r.Id}
	watch := jobWatch{api: j.API, job: r}
	defer watch.close()
	var sent *millracev1.Job
	for {
		job, err := j.readJob(ctx, r)
		if err != nil {
			return err
		}
		r.Id = cmp.Or(job.ID, r.Id) // the name of a recurring schedule would move on to its next job
		if visible := visibleJob(ctx, job); !proto.Equal(visible, sent) {
			if err := stream.Send(visible); err != nil || !job.Ongoing() {
				return err
			}
			sent = visible
		}
		if job.Waits != nil {
			syncx.Sleep(ctx, time.Duration(len(job.Waits.After))*pausePerDependency)
		}
		if !job.CanBlock() || !watch.await(ctx, job) {
			syncx.Sleep(ctx, jobPollEvery)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// readJob retries while reads are unavailable.
func (j *jobs) readJob(ctx context.Context, r *millracev1.JobRequest) (xqreply.Job, error) {
	for {
		job, err := j.find(ctx, r)
		if err == nil {
			return job, nil
		}
		if err := j.awaitRetry(ctx, err); err != nil {
			return job, err
		}
	}
}

// jobWatch waits for changes of a job on a dedicated connection. It discards the replies, because a
// token or a login may be revoked while a command blocks.
type jobWatch struct {
	api  *API
	job  *millracev1.JobRequest
	conn *redisconn.Conn // unless nil, it has an element in API.jobWatches

	pollsName bool // the node cannot block while the job is scheduled
}

// await blocks until the job may have another revision. It returns false if it cannot wait.
func (w *jobWatch) await(ctx context.Context, job xqreply.Job) bool {
	scheduled := job.State == xqreply.JobScheduled
	if scheduled && w.pollsName {
		return false
	}
	if w.conn == nil && !w.connect(ctx) {
		return false
	}
	conn := w.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // interrupts the command
	await := xq.On(ctx, conn).AwaitJob
	if scheduled {
		await = xq.On(ctx, conn).AwaitNamedJob
	}
	_, err := await(w.job.Stream, w.job.Group, w.job.Id, job.Revision, maxWait)
	if err != nil {
		w.pollsName = errors.Is(err, xq.ErrMustPoll)
		w.close()
	}
	return err == nil
}

func (w *jobWatch) connect(ctx context.Context) bool {
	select {
	case w.api.jobWatches <- struct{}{}:
	default:
		return false
	}
	client, err := w.api.currentClient(ctx)
	if err == nil {
		w.conn, err = w.api.pool.dial(ctx, client)
	}
	if err != nil {
		<-w.api.jobWatches
	}
	return err == nil
}

func (w *jobWatch) close() {
	if w.conn != nil {
		_ = w.conn.Close() // it has only read
		w.conn = nil
		<-w.api.jobWatches
	}
}

package api

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// pausePerDependency limits the messages about a job with many dependencies, because each lists them all.
const pausePerDependency = 100 * time.Microsecond

func (j *jobs) Follow(r *millracev1.JobRequest, stream grpc.ServerStreamingServer[millracev1.Job]) error {
	ctx := stream.Context()
	if ctx.Value(lastEventKey{}) == endEventID {
		return nil
	}
	r = &millracev1.JobRequest{Stream: r.Stream, Group: r.Group, Id: r.Id}
	watch := jobWatch{watch: watch{api: j.API}, job: r}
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
			syncx.Sleep(ctx, pollEvery)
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

// jobWatch waits for changes of a job.
type jobWatch struct {
	watch
	job       *millracev1.JobRequest
	pollsName bool // the node cannot block while the job is scheduled
}

// await blocks until the job may have another revision. It returns false if it cannot wait.
func (w *jobWatch) await(ctx context.Context, job xqreply.Job) bool {
	scheduled := job.State == xqreply.JobScheduled
	if scheduled && w.pollsName {
		return false
	}

	err := w.block(ctx, func(c xq.Client) error {
		await := c.AwaitJob
		if scheduled {
			await = c.AwaitNamedJob
		}
		_, err := await(w.job.Stream, w.job.Group, w.job.Id, job.Revision, maxWait)
		return err
	})
	w.pollsName = errors.Is(err, xq.ErrMustPoll)
	return err == nil
}

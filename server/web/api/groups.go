package api

import (
	"context"
	"math"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// groups implements the Groups service. The calls that deliver entries are in consume.go.
type groups struct {
	millracev1.UnimplementedGroupsServer
	*API
}

// groupPosition is like readAfter for a group, which must not skip future entries.
func groupPosition(text string) (string, error) {
	text, err := pastPosition(text)
	if err != nil {
		return "", err
	}
	return readAfter(text)
}

// pastPosition rejects a time in the future. One that differs only by clock skew becomes the current time.
func pastPosition(text string) (string, error) {
	now := time.Now().UTC()
	ms, isTime, err := timeOf(text)
	if !isTime || ms <= uint64(now.UnixMilli()) {
		return text, err
	}
	if err := plan.CheckTime(time.UnixMilli(int64(min(ms, math.MaxInt64>>8))).UTC(), now); err != nil {
		return "", invalid(err.Error())
	}
	return strconv.FormatInt(now.UnixMilli(), 10), nil
}

func (g *groups) Create(ctx context.Context, r *millracev1.CreateGroupRequest) (*millracev1.CreateGroupResponse, error) {
	after, err := groupPosition(r.After)
	if err != nil {
		return nil, err
	}
	err = g.do(ctx, "XGROUP", "CREATE", r.Stream, r.Group, after, "MKSTREAM").Err()
	return &millracev1.CreateGroupResponse{}, err
}

func (g *groups) SetPosition(ctx context.Context, r *millracev1.SetPositionRequest) (*millracev1.SetPositionResponse, error) {
	after, err := groupPosition(r.After)
	if err != nil {
		return nil, err
	}
	err = g.do(ctx, "XGROUP", "SETID", r.Stream, r.Group, after).Err()
	return &millracev1.SetPositionResponse{}, err
}

func (g *groups) Delete(ctx context.Context, r *millracev1.DeleteGroupRequest) (*millracev1.DeleteGroupResponse, error) {
	deleted, err := g.do(ctx, "XGROUP", "DESTROY", r.Stream, r.Group).Int64()
	return &millracev1.DeleteGroupResponse{Deleted: deleted == 1}, err
}

var errNoIDs = invalid("ids must have at least one ID")

func (g *groups) Acknowledge(ctx context.Context, r *millracev1.AcknowledgeRequest) (*millracev1.AcknowledgeResponse, error) {
	switch {
	case len(r.Results) > 0 && len(r.Results) != len(r.Ids):
		return nil, invalid("results must be empty, or have one result for each ID")
	case len(r.Ids) == 0:
		return nil, errNoIDs
	}
	done, err := g.xq(ctx).Ack(xq.Jobs{Stream: r.Stream, Group: r.Group, IDs: r.Ids}, r.Results)
	return &millracev1.AcknowledgeResponse{Acknowledged: done}, err
}

func (g *groups) Release(ctx context.Context, r *millracev1.ReleaseRequest) (*millracev1.ReleaseResponse, error) {
	if len(r.Ids) == 0 {
		return nil, errNoIDs
	}
	failure := xq.Failure{Failed: r.Failed, Fatal: r.Fatal, DelayMs: r.DelayMs, Error: r.Error}
	lost, err := g.xq(ctx).Nack(xq.Jobs{Stream: r.Stream, Group: r.Group, Consumer: r.Consumer, IDs: r.Ids}, failure)
	return &millracev1.ReleaseResponse{Released: int64(len(r.Ids) - len(lost)), Lost: lost}, err
}

func (g *groups) Extend(ctx context.Context, r *millracev1.ExtendRequest) (*millracev1.ExtendResponse, error) {
	owned := xq.Jobs{Stream: r.Stream, Group: r.Group, Consumer: r.Consumer, IDs: r.Ids}
	var lost []string
	var err error
	switch {
	case r.Progress != nil && len(r.Ids) != 1:
		err = invalid("progress needs exactly one ID to extend")
	case len(r.Ids) == 0:
		err = errNoIDs
	case r.Progress != nil:
		lost, err = g.xq(ctx).Progress(owned, r.Progress)
	default:
		lost, err = g.xq(ctx).Touch(owned)
	}
	return &millracev1.ExtendResponse{Lost: lost}, err
}

func (g *groups) Pending(ctx context.Context, r *millracev1.PendingRequest) (*millracev1.PendingResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}
	from := "-"
	if r.After != "" {
		from = "(" + r.After
	}
	args := []any{"XPENDING", r.Stream, r.Group}
	if r.MinIdleMs > 0 {
		args = append(args, "IDLE", r.MinIdleMs)
	}
	args = append(args, from, "+", count)
	if r.Consumer != "" {
		args = append(args, r.Consumer)
	}
	pending := redis.NewXPendingExtCmd(ctx, args...)
	if err := g.process(ctx, pending); err != nil {
		return nil, err
	}
	response := new(millracev1.PendingResponse)
	for _, e := range pending.Val() {
		response.Entries = append(response.Entries, &millracev1.PendingEntry{
			Id: e.ID, Consumer: textOf(e.Consumer), IdleMs: max(e.Idle.Milliseconds(), 0), Deliveries: e.RetryCount,
		})
	}
	return response, nil
}

func (g *groups) List(ctx context.Context, r *millracev1.ListGroupsRequest) (*millracev1.ListGroupsResponse, error) {
	list := redis.NewXInfoGroupsCmd(ctx, r.Stream)
	if err := g.process(ctx, list); err != nil {
		return nil, err
	}
	response, queues := new(millracev1.ListGroupsResponse), g.queuesOf(ctx, r.Stream)
	for _, one := range list.Val() {
		info := &millracev1.GroupInfo{
			Group: textOf(one.Name), Consumers: one.Consumers, Pending: one.Pending, LastDeliveredId: one.LastDeliveredID,
		}
		if queue, ok := queues[one.Name]; ok {
			info.Rules = rulesOf(queue)
			info.Backlog, info.Runnable = new(queue.Backlog), queue.Runnable
			for _, t := range queue.RunnableByType {
				info.RunnableByType = append(info.RunnableByType, &millracev1.TypeBacklog{Type: textOf(string(t.Type)), Runnable: t.Runnable})
			}
		}
		if one.Lag != -1 { // go-redis' value for an unknown lag
			info.Lag = &one.Lag
		}
		response.Groups = append(response.Groups, info)
	}
	return response, nil
}

func (g *groups) Info(ctx context.Context, r *millracev1.GroupInfoRequest) (*millracev1.GroupInfo, error) {
	all, err := g.List(ctx, &millracev1.ListGroupsRequest{Stream: r.Stream})
	if err != nil {
		return nil, err
	}
	for _, one := range all.Groups {
		if one.Group == r.Group {
			return one, nil
		}
	}
	return nil, status.Errorf(codes.NotFound, "consumer group %q does not exist on this stream", r.Group)
}

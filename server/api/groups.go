package api

import (
	"context"

	"github.com/gomodule/redigo/redis"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// groups implements the Groups service. The calls that deliver entries are in consume.go.
type groups struct {
	millracev1.UnimplementedGroupsServer
	*API
}

func (g *groups) Create(ctx context.Context, r *millracev1.CreateGroupRequest) (*millracev1.CreateGroupResponse, error) {
	after, err := readAfter(r.After)
	if err != nil {
		return nil, err
	}
	_, err = g.do(ctx, "XGROUP", "CREATE", r.Stream, r.Group, after, "MKSTREAM")
	return &millracev1.CreateGroupResponse{}, err
}

func (g *groups) SetPosition(ctx context.Context, r *millracev1.SetPositionRequest) (*millracev1.SetPositionResponse, error) {
	after, err := readAfter(r.After)
	if err != nil {
		return nil, err
	}
	_, err = g.do(ctx, "XGROUP", "SETID", r.Stream, r.Group, after)
	return &millracev1.SetPositionResponse{}, err
}

func (g *groups) Delete(ctx context.Context, r *millracev1.DeleteGroupRequest) (*millracev1.DeleteGroupResponse, error) {
	deleted, err := redis.Int64(g.do(ctx, "XGROUP", "DESTROY", r.Stream, r.Group))
	return &millracev1.DeleteGroupResponse{Deleted: deleted == 1}, err
}

func (g *groups) Acknowledge(ctx context.Context, r *millracev1.AcknowledgeRequest) (*millracev1.AcknowledgeResponse, error) {
	done, err := redis.Int64(g.do(ctx, "XACK", appendTexts([]any{r.Stream, r.Group}, r.Ids)...))
	return &millracev1.AcknowledgeResponse{Acknowledged: done}, err
}

func (g *groups) Release(ctx context.Context, r *millracev1.ReleaseRequest) (*millracev1.ReleaseResponse, error) {
	mode := "SILENT"
	switch {
	case r.Fatal:
		mode = "FATAL"
	case r.Failed:
		mode = "FAIL"
	}
	args := appendTexts([]any{r.Stream, r.Group, r.Consumer, mode, "IDS", len(r.Ids)}, r.Ids)
	if r.DelayMs != 0 {
		args = append(args, "DELAY", r.DelayMs)
	}
	if r.Error != "" {
		args = append(args, "ERROR", r.Error)
	}
	lost, err := g.lostOf(ctx, r.Ids, "XQ.NACK", args)
	return &millracev1.ReleaseResponse{Released: int64(len(r.Ids) - len(lost)), Lost: lost}, err
}

func (g *groups) Extend(ctx context.Context, r *millracev1.ExtendRequest) (*millracev1.ExtendResponse, error) {
	lost, err := g.lostOf(ctx, r.Ids, "XQ.TOUCH", appendTexts([]any{r.Stream, r.Group, r.Consumer, "IDS", len(r.Ids)}, r.Ids))
	return &millracev1.ExtendResponse{Lost: lost}, err
}

// lostOf runs a command that replies with a number per ID, and returns the IDs that the consumer did not own.
func (g *groups) lostOf(ctx context.Context, ids []string, name string, args []any) (lost []string, err error) {
	states, err := redis.Ints(g.do(ctx, name, args...))
	if err != nil {
		return nil, err
	}
	for i, state := range states {
		if state < 0 && i < len(ids) {
			lost = append(lost, ids[i])
		}
	}
	return lost, nil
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
	args := []any{r.Stream, r.Group}
	if r.MinIdleMs > 0 {
		args = append(args, "IDLE", r.MinIdleMs)
	}
	args = append(args, from, "+", count)
	if r.Consumer != "" {
		args = append(args, r.Consumer)
	}
	list, err := redis.Values(g.do(ctx, "XPENDING", args...))
	if err != nil {
		return nil, err
	}
	response := &millracev1.PendingResponse{Entries: make([]*millracev1.PendingEntry, len(list))}
	for i, one := range list {
		e := new(millracev1.PendingEntry)
		parts, err := redis.Values(one, nil)
		if err == nil {
			_, err = redis.Scan(parts, &e.Id, &e.Consumer, &e.IdleMs, &e.Deliveries)
		}
		if err != nil {
			return nil, err
		}
		e.Consumer, e.IdleMs = textOf(e.Consumer), max(e.IdleMs, 0)
		response.Entries[i] = e
	}
	return response, nil
}

func (g *groups) List(ctx context.Context, r *millracev1.ListGroupsRequest) (*millracev1.ListGroupsResponse, error) {
	list, err := redis.Values(g.do(ctx, "XINFO", "GROUPS", r.Stream))
	if err != nil {
		return nil, err
	}
	response, rules := new(millracev1.ListGroupsResponse), g.rulesOf(ctx, r.Stream)
	for _, one := range list {
		fields, err := readInfo(one)
		if err != nil {
			return nil, err
		}
		info := &millracev1.GroupInfo{
			Group: textOf(fields.text("name")), Consumers: fields.int("consumers"), Pending: fields.int("pending"), LastDeliveredId: fields.text("last-delivered-id"),
			Rules: rules[fields.text("name")],
		}
		if lag, known := fields["lag"].(int64); known {
			info.Lag = &lag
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

package api

import (
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/server/xq/plan"
)

// queueOptions and retentionOptions describe the messages QueueSettings and Retention.
var queueOptions, retentionOptions = options{queueopts.Group}, options{queueopts.Stream}

func (s *streams) GetRetention(ctx context.Context, r *millracev1.GetRetentionRequest) (*millracev1.Retention, error) {
	info, err := s.xq(ctx).Info(r.Stream)
	if err != nil {
		return nil, err
	}
	retention := new(millracev1.Retention)
	err = retentionOptions.decode(info.Settings, retention.ProtoReflect())
	makeTextsValid(retention.ProtoReflect())
	return retention, err
}

// makeTextsValid applies textOf to the strings of a message, except for those in lists.
func makeTextsValid(m protoreflect.Message) {
	for f, value := range m.Range {
		if text, ok := value.Interface().(string); ok {
			m.Set(f, protoreflect.ValueOfString(textOf(text)))
		}
	}
}

func (s *streams) UpdateRetention(ctx context.Context, r *millracev1.UpdateRetentionRequest) (*millracev1.UpdateRetentionResponse, error) {
	err := s.alter(ctx, retentionOptions, r.Retention, r.Unset, r.Stream)
	return &millracev1.UpdateRetentionResponse{}, withFieldNames(err, retentionOptions.fieldNames())
}

func (g *groups) GetSettings(ctx context.Context, r *millracev1.GetSettingsRequest) (*millracev1.QueueSettings, error) {
	settings, err := g.settingsOf(ctx, r.Stream, r.Group)
	if err != nil {
		return nil, err
	}
	makeTextsValid(settings.ProtoReflect())
	for i, filter := range settings.Filter {
		settings.Filter[i] = textOf(filter)
	}
	return settings, nil
}

// settingsOf returns the settings of a group. Their strings may not be valid UTF-8.
func (g *groups) settingsOf(ctx context.Context, stream, group string) (*millracev1.QueueSettings, error) {
	info, err := g.xq(ctx).Group(stream, group)
	if err != nil {
		return nil, err
	}
	settings := new(millracev1.QueueSettings)
	return settings, queueOptions.decode(info.Settings, settings.ProtoReflect())
}

func (g *groups) UpdateSettings(ctx context.Context, r *millracev1.UpdateSettingsRequest) (*millracev1.UpdateSettingsResponse, error) {
	settings, err := g.withWholePairs(ctx, r)
	if err != nil {
		return nil, err
	}
	first, longest := settings.GetBackoffFirstMs(), settings.GetBackoffLongestMs()
	if err := plan.CheckBackoff(first, longest); err != nil && longest >= 0 {
		return nil, invalid(fmt.Sprintf("backoff_first_ms (%d), backoff_longest_ms (%d): %v", first, longest, err))
	}
	err = g.alter(ctx, queueOptions, settings, r.Unset, r.Stream, "GROUP", r.Group)
	err = withFieldNames(explainAckWait(err, r), queueOptions.fieldNames())
	if dead := settings.GetDeadLetterStream(); dead != "" {
		err = redisconn.ExplainDeadLetterKey(err, r.Stream, dead, "write")
	}
	return &millracev1.UpdateSettingsResponse{}, err
}

// withWholePairs returns the settings of a request, in which each half of a pair has the current or
// the default value of the other.
func (g *groups) withWholePairs(ctx context.Context, r *millracev1.UpdateSettingsRequest) (*millracev1.QueueSettings, error) {
	halves := queueOptions.missingHalves(r.Settings.ProtoReflect())
	if len(halves) == 0 {
		return r.Settings, nil
	}
	current, err := g.settingsOf(ctx, r.Stream, r.Group)
	if err != nil {
		return nil, err
	}
	known := &millracev1.QueueSettings{
		BackoffFirstMs: new(queueopts.DefaultBackoffFirst), BackoffLongestMs: new(queueopts.DefaultBackoffLongest),
		DeadLetterStream: new(queueopts.DeadLetterName(r.Stream)),
	}
	proto.Merge(known, current)
	whole := proto.CloneOf(r.Settings)
	for _, h := range halves {
		if !known.ProtoReflect().Has(h.missing) {
			return nil, invalid(string(h.given.Name() + " needs " + h.missing.Name()))
		}
		whole.ProtoReflect().Set(h.missing, known.ProtoReflect().Get(h.missing))
	}
	return whole, nil
}

// explainAckWait rewords the reply that lists all options that need ACKWAIT, so that it names the
// field of the request. It returns other errors unchanged.
func explainAckWait(err error, r *millracev1.UpdateSettingsRequest) error {
	if !errcode.Is(err, errcode.NeedsAckWait) {
		return err
	}
	given := r.Settings.ProtoReflect()
	for o, i := range queueopts.Group.Values {
		if name := o.Values[i].API; o.Basic() && given.Has(given.Descriptor().Fields().ByTextName(name)) {
			return redisconn.Error("ERR " + name + " needs ack_wait_ms, which makes the group a work queue: set both")
		}
	}
	return redisconn.Error("ERR ack_wait_ms cannot be unset while backoff_first_ms, max_deliveries, order_by or max_in_flight is set: unset them too")
}

// alter runs XQ.ALTER for a stream, or with GROUP and its name for a group.
func (a *API) alter(ctx context.Context, known options, settings proto.Message, unset []string, target ...any) error {
	set, off, err := known.encode(settings.ProtoReflect(), unset)
	if err != nil {
		return err
	}
	return a.xq(ctx).Alter(target, set, off)
}

package jobs

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// This file makes sure that the server will honor a job's Key, Priority, Tenant and Unique.

// viewLife is how long a view is used. Reading one for each job would double the round trips.
const viewLife = time.Second

const fairOrder = "FAIRBY " + fieldTenant

// view is a reply of XQ.INFO for the queue.
type view struct {
	xqreply.Info
	err error
	at  time.Time
}

// prepare rejects the options that the queue's settings defeat, and sets UNIQUEBY if it is needed.
func (q *Queue) prepare(ctx context.Context, o *Options) error {
	if !o.isSorted() && o.Unique == "" {
		return nil
	}
	v := q.recentView(ctx)
	if q.check(v, o) == nil && !v.lacksIndex(o) {
		return nil
	}
	v = q.readView(ctx) // an operator may just have acted
	if err := q.check(v, o); err != nil || !v.lacksIndex(o) {
		return err
	}
	return q.broker.Configure(ctx, q.name, millrace.TopicSettings{UniqueBy: fieldUnique})
}

// recentView lets one caller at a time replace an old view. XQ.INFO needs every shard, so the others
// must not wait for it.
func (q *Queue) recentView(ctx context.Context) *view {
	v := q.view.Load()
	if v == nil {
		return q.readView(ctx)
	}
	if time.Since(v.at) < viewLife || !q.refreshing.CompareAndSwap(false, true) {
		return v
	}
	defer q.refreshing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, viewLife)
	defer cancel()
	return q.readView(ctx)
}

func (q *Queue) readView(ctx context.Context) *view {
	reply, err := q.broker.Client().Do(ctx, "XQ.INFO", q.name).Result()
	v := &view{Info: xqreply.InfoOf(reply), err: err, at: time.Now()}
	if errcode.Is(err, errcode.NoSuchKey) {
		v.err = nil
		v.Layout = xqreply.Layout{Shards: q.broker.Shards, Key: q.shardKey()} // as the broker will create it
	}
	q.view.Store(v)
	return v
}

// check returns an error if the server would ignore an option. Only Unique needs a view.
func (q *Queue) check(v *view, o *Options) error {
	switch {
	case o.Unique == "":
		return v.checkOrder(o)
	case errcode.Is(v.err, errcode.UnknownCommand):
		return unsupported("Unique needs Millrace 0.8 or later")
	case v.err != nil:
		return q.broker.Failure(v.err)
	}
	return cmp.Or(v.checkOrder(o), v.checkUnique())
}

func (v *view) checkOrder(o *Options) error {
	option, needs := "Key", "ORDERBY "+fieldKey
	switch {
	case o.Priority != 0:
		option, needs = "Priority", "PRIORITYBY "+fieldPriority
	case o.Tenant != "" && v.Layout.Shards > 0 && v.Layout.Key != fieldTenant:
		return unsupported("Tenant needs a plain stream, or a topic with KEY %s", fieldTenant)
	case o.Tenant != "":
		option, needs = "Tenant", fairOrder
	case o.Key == "":
		return nil
	case v.Layout.Shards > 0 && v.Layout.Key == "":
		return unsupported("the topic is sharded without a KEY, so it cannot keep the order of a Key")
	case slices.Contains([]string{fieldType, fieldData, fieldUnique, fieldPriority}, v.Layout.Key):
		return unsupported("the topic is sharded by the field %s, so it cannot keep the order of a Key", v.Layout.Key)
	case v.Layout.Shards > 0:
		needs = "ORDERBY " + v.Layout.Key
	}
	_, field, _ := strings.Cut(needs, " ")
	if unique, _ := queueopts.Get(v.Settings, "UNIQUEBY"); slices.Equal(unique, []string{field}) {
		return unsupported("the stream has UNIQUEBY %s, so it would drop jobs that share a %s", field, option)
	}
	group, _ := v.Group(Group)
	switch has := queueopts.Sorting(group.Settings); {
	case has == "" && group.Consumers > 0: // a group without workers is yet to get its settings
		return unsupported("%s needs %s in the group %q, whose workers have not set it", option, needs, Group)
	case has != "" && has != needs:
		return unsupported("%s needs %s in the group %q, which has %s", option, needs, Group, has)
	}
	return nil
}

// acceptsTenant reports whether the queue is fair, or is declared fair and is yet to be set up.
func (q *Queue) acceptsTenant(ctx context.Context, tenant string) (bool, error) {
	v := q.recentView(ctx)
	if err := q.broker.Failure(v.err); err != nil && messaging.Classify(err) != messaging.Hopeless {
		q.view.CompareAndSwap(v, nil) // so that the retry asks again
		return false, err
	}

	group, _ := v.Group(Group)
	isFair := q.Fair || queueopts.Sorting(group.Settings) == fairOrder
	return isFair && v.checkOrder(&Options{Tenant: tenant}) == nil, nil
}

func (v *view) checkUnique() error {
	if v.Layout.Shards > 0 {
		return unsupported("Unique needs a plain stream, not a sharded topic")
	}
	for _, index := range []string{"UNIQUEBY", "COMPACTBY"} {
		field, isSet := queueopts.Get(v.Settings, index)
		isOurs := index == "UNIQUEBY" && slices.Equal(field, []string{fieldUnique})
		if isSet && !isOurs {
			return unsupported("Unique needs the stream's only index, which is %s %s", index, field[0])
		}
	}
	for _, group := range v.Groups {
		for _, setting := range queueopts.Split(group.Settings) {
			if setting[0] == "FILTER" && setting[1] != fieldUnique {
				return unsupported("Unique has no effect while the group %q filters on %q", group.Name, setting[1])
			}
		}
	}
	return nil
}

func (v *view) lacksIndex(o *Options) bool {
	if o.Unique == "" {
		return false
	}
	_, has := queueopts.Get(v.Settings, "UNIQUEBY")
	return !has
}

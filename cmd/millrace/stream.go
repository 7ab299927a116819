package main

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

func newStream() *cobra.Command {
	return parentCommand("stream", "List, create, configure, query, trim and delete streams",
		newStreamList(), newStreamInfo(), newStreamCreate(), newStreamSet(), newStreamGet(),
		newStreamTrim(), newStreamDelete())
}

func newStreamList() *cobra.Command {
	c := newClientCommand("list [pattern]", "List streams and topics", "  millrace stream list 'orders*'")
	limit := c.addLimit()
	return c.prints(admin.Streams{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.ListStreams(ctx, append(args, "*")[0], *limit)
	})
}

func newStreamInfo() *cobra.Command {
	c := newClientCommand("info stream", "Show a stream with its settings and groups", "  millrace stream info orders")
	return c.prints(admin.Stream{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.StreamInfo(ctx, args[0])
	})
}

func newStreamCreate() *cobra.Command {
	c := newClientCommand("create name", "Create an empty stream or topic",
		"  millrace stream create orders --shards 16 --key-field customer --max-age 7d")
	var shards int
	c.own.Flags.Var(numberFlag(&shards, 1, topic.MaxShards), "shards", "create a topic with this many shards, a power of two")
	key := c.own.Flags.String("key-field", "", "create a topic in which this `field` selects the shard")
	settings := newSettingFlags(queueopts.Stream)
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		change, err := settings.parse()
		if err != nil {
			return nil, err
		}
		return a.CreateStream(ctx, args[0], shards, *key, change)
	}, settings.FlagGroup)
}

func newStreamSet() *cobra.Command {
	c := newClientCommand("set stream", "Change the named settings of a stream",
		"  millrace stream set orders --max-age 30d --unset max-len")
	settings := newSettingFlags(queueopts.Stream).withUnset()
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		change, err := settings.parse()
		if err != nil {
			return nil, err
		}
		return a.SetStream(ctx, args[0], change)
	}, settings.FlagGroup)
}

func newStreamGet() *cobra.Command {
	c := newClientCommand("get stream value", "Show the latest entry for a key of a compacted stream", "  millrace stream get prices sku-17")
	return c.prints(admin.Latest{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.Latest(ctx, args[0], args[1])
	})
}

func newStreamTrim() *cobra.Command {
	c := newClientCommand("trim stream", "Delete the oldest entries, even unprocessed ones",
		"  millrace stream trim orders --before 7d")
	keep, before := -1, streams.ID{}
	c.own.Flags.Var(numberFlag(&keep, 0, math.MaxInt), "keep", "newest entries to keep; for a topic, in each shard")
	c.own.Flags.Var(positionFlag(&before, 0), "before", "delete the entries before this time or ID")
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		if err := cmp.Or(c.require("keep", "before"), c.exclude("keep", "before")); err != nil {
			return nil, err
		}
		if keep < 0 {
			return a.TrimBefore(ctx, args[0], before)
		}
		return a.TrimTo(ctx, args[0], keep)
	})
}

func newStreamDelete() *cobra.Command {
	c := newClientCommand("delete stream", "Delete a stream with its entries and groups", "  millrace stream delete orders")
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.DeleteStream(ctx, args[0])
	})
}

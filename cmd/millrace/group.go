package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/streams"
)

func newGroup() *cobra.Command {
	return parentCommand("group", "List, configure, move and pause consumer groups",
		newGroupList(), newGroupInfo(), newGroupCreate(), newGroupSet(), newGroupPending(),
		newGroupSeek(), newGroupPause(), newGroupResume(), newGroupDelete())
}

func newGroupList() *cobra.Command {
	c := newClientCommand("list stream", "List the groups of a stream", "  millrace group list orders")
	return c.prints(admin.Groups{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		s, err := a.StreamInfo(ctx, args[0])
		return admin.Groups{Groups: s.Groups}, err
	})
}

func newGroupInfo() *cobra.Command {
	c := newClientCommand("info stream group", "Show a group with its settings and consumers",
		"  millrace group info orders billing")
	return c.prints(admin.GroupInfo{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.GroupInfo(ctx, args[0], args[1])
	})
}

func newGroupCreate() *cobra.Command {
	c := newClientCommand("create stream name", "Create a group or a work queue",
		"  millrace group create jobs crew --ack-wait 30s --max-attempts 5")
	var from streams.ID
	c.own.Flags.Var(positionFlag(&from, 0), "from", "first entry to deliver: start (the default), end, a time or an ID")
	settings := newSettingFlags(admin.GroupSettings)
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		change, err := settings.parse()
		if err != nil {
			return nil, err
		}
		return a.CreateGroup(ctx, args[0], args[1], from, change)
	}, settings.FlagGroup)
}

func newGroupSet() *cobra.Command {
	c := newClientCommand("set stream group", "Change the named settings of a group", "  millrace group set jobs crew --rate 100/1s")
	settings := newSettingFlags(admin.GroupSettings).withUnset()
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		change, err := settings.parse()
		if err != nil {
			return nil, err
		}
		return a.SetGroup(ctx, args[0], args[1], change)
	}, settings.FlagGroup)
}

func newGroupPending() *cobra.Command {
	c := newClientCommand("pending stream group", "List the unacknowledged entries of a group", "  millrace group pending jobs crew")
	limit := c.addLimit()
	return c.prints(admin.PendingList{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.ListPending(ctx, args[0], args[1], *limit)
	})
}

func newGroupSeek() *cobra.Command {
	c := newClientCommand("seek stream group", "Move a group, to replay or skip entries",
		"  millrace group seek orders billing --to 'yesterday 14:00'")
	var to streams.ID
	c.own.Flags.Var(positionFlag(&to, 0), "to", "next entry to deliver: start, end, a time or an ID")
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		if err := c.require("to"); err != nil {
			return nil, err
		}
		return a.Seek(ctx, args[0], args[1], to)
	})
}

func newGroupPause() *cobra.Command {
	c := newClientCommand("pause stream group", "Stop the deliveries of a group", "  millrace group pause jobs crew --for 10m")
	var length time.Duration
	c.own.Flags.Var(lengthFlag(&length), "for", "resume after this `duration`")
	return c.prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.Pause(ctx, args[0], args[1], length)
	})
}

func newGroupResume() *cobra.Command {
	c := newClientCommand("resume stream group", "End the pause of a group", "  millrace group resume jobs crew")
	return c.prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.Resume(ctx, args[0], args[1])
	})
}

func newGroupDelete() *cobra.Command {
	c := newClientCommand("delete stream group", "Delete a group", "  millrace group delete orders billing")
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.DeleteGroup(ctx, args[0], args[1])
	})
}

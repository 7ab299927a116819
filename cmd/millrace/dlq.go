package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/streams"
)

const deadLetterFilterUsage = "only dead letters that match `field=pattern`, such as dead-reason=fatal; can be repeated"

func newDLQ() *cobra.Command {
	return parentCommand("dlq", "List and redrive dead letters",
		newDLQList(), newDLQRedrive())
}

func newDLQList() *cobra.Command {
	c := newClientCommand("list stream", "List the dead letters of a work queue",
		"  millrace dlq list jobs\n  millrace dlq list '{jobs}.dead'")
	group := c.own.Flags.StringP("group", "g", "", "`name` of the group (default: all)")
	filters := c.own.Flags.StringArray("filter", nil, deadLetterFilterUsage)
	limit := c.addLimit()
	return c.prints(admin.DeadLetters{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		only, err := c.parseFilter(*filters)
		if err != nil {
			return nil, err
		}
		return a.ListDeadLetters(ctx, args[0], *group, only, *limit)
	})
}

func newDLQRedrive() *cobra.Command {
	c := newClientCommand("redrive stream [id ...]", "Return all or some dead letters to their group",
		"  millrace dlq redrive jobs\n  millrace dlq redrive jobs --group crew --filter dead-reason=fatal")
	group := c.addQueue()
	filters := c.own.Flags.StringArray("filter", nil, deadLetterFilterUsage)
	return c.acceptsYes().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		only, err := c.parseFilter(*filters)
		if err != nil {
			return nil, err
		}
		if only != nil && len(args) > 1 {
			return nil, usageError{errors.New("--filter and IDs cannot be combined")}
		}
		var ids []streams.ID
		for _, text := range args[1:] {
			id, ok := streams.ParseID([]byte(text), 0)
			if !ok {
				return nil, usageError{fmt.Errorf("%q is not the ID of a dead letter", text)}
			}
			ids = append(ids, id)
		}
		return a.Redrive(ctx, args[0], *group, ids, only)
	})
}

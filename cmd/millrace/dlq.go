package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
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
	c.Long = c.Short + ".\n\n" +
		"Name a dead letter by its own ID or, if the group has --history, by the ID or\n" +
		"name of its job. If a job and a dead letter have the same ID, it means the dead\nletter."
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
		return a.Redrive(ctx, args[0], *group, args[1:], only)
	})
}

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/internal/cron"
)

func newSchedule() *cobra.Command {
	return parentCommand("schedule", "List, add and cancel delayed and recurring entries",
		newScheduleList(), newScheduleAdd(), newScheduleCancel())
}

func newScheduleList() *cobra.Command {
	c := newClientCommand("list stream", "List the scheduled entries of a stream", "  millrace schedule list jobs")
	limit := c.addLimit()
	return c.prints(admin.Schedule{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		list, err := a.ListScheduled(ctx, args[0], *limit)
		for _, s := range list.Scheduled {
			c.warnOfRule(string(s.Name), string(s.Cron))
		}
		return list, err
	})
}

func newScheduleAdd() *cobra.Command {
	c := newClientCommand("add stream name field=value ...", "Schedule an entry",
		"  millrace schedule add jobs report --at 'tomorrow 9:00' --every 1d task=report\n"+
			"  millrace schedule add jobs digest --cron '0 9 * * mon-fri' --tz Europe/Berlin task=digest")
	var when admin.When
	c.own.Flags.Var(lengthFlag(&when.In), "in", "add the entry after this `duration`")
	c.own.Flags.Var(parsedFlag{kind: "time", set: func(text string) (err error) {
		when.At, err = parseFutureTime(text, time.Now())
		return err
	}}, "at", "add the entry at this time")
	c.own.Flags.Var(lengthFlag(&when.Every), "every", "repeat it after each `duration`")
	c.own.Flags.BoolVar(&when.KeepDue, "keep-due", false, "like --replace, but keep the due time if --every is unchanged")
	c.own.Flags.StringVar(&when.Cron, "cron", "", "repeat it by this cron `rule`")
	c.own.Flags.StringVar(&when.Zone, "tz", "UTC", "time `zone` of --cron")
	c.own.Flags.BoolVar(&when.Replace, "replace", false, "overwrite a scheduled entry with this name")
	return c.prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		fields, err := splitPairs(args[2:])
		if err := cmp.Or(err, checkTiming(c, when)); err != nil {
			return nil, err
		}
		if strings.Contains(args[1], "=") {
			return nil, usageError{fmt.Errorf("%q looks like a field: a name for the entry comes first", args[1])}
		}
		when.In = cmp.Or(when.In, when.Every)
		when.Replace = when.Replace || when.KeepDue
		done, err := a.AddScheduled(ctx, args[0], args[1], when, fields)
		if rule, invalid := cron.Parse(when.Cron, when.Zone); err == nil && invalid == nil {
			c.notify("Next times:")
			for _, at := range rule.Preview(time.Now()) {
				c.notify("  " + at)
			}
			c.warnOfRule(args[1], when.Cron)
		}
		return done, err
	})
}

func (c *clientCommand) warnOfRule(name, rule string) {
	for _, warning := range cron.Warnings(rule) {
		c.notify(fmt.Sprintf("warning: schedule %q: %s", name, warning))
	}
}

// checkTiming validates the flags of schedule add.
func checkTiming(c *clientCommand, when admin.When) error {
	err := cmp.Or(c.require("in", "at", "every", "cron"), c.exclude("in", "at"), c.exclude("cron", "in", "at", "every", "keep-due"))
	switch {
	case err != nil:
		return err
	case when.KeepDue && when.Every == 0:
		return usageError{errors.New("--keep-due requires --every")}
	case !c.Flags().Changed("cron") && c.Flags().Changed("tz"):
		return usageError{errors.New("--tz requires --cron")}
	case c.Flags().Changed("cron") && when.Cron == "":
		return usageError{errors.New("--cron is empty: give a rule such as '0 9 * * mon-fri'")}
	}
	return nil
}

func newScheduleCancel() *cobra.Command {
	c := newClientCommand("cancel stream name", "Cancel a scheduled entry", "  millrace schedule cancel jobs report")
	return c.acceptsYes().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.CancelScheduled(ctx, args[0], args[1])
	})
}

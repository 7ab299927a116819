package main

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/cmd/millrace/consume"
)

func newConsume() *cobra.Command {
	c := newClientCommand("consume stream [-- argument ...]", "Print a group's jobs, or run a program for each",
		"  millrace consume jobs --group crew\n  millrace consume jobs -g crew --ack-wait 1m --max-attempts 5 --exec ./send-mail\n"+
			"  millrace consume jobs -g crew --concurrency 4 --exec python3 -- worker.py")
	c.Long = "Print and acknowledge the entries of a consumer group, which is created if it is\n" +
		"missing. With --exec, run a program for each. It receives the entry as JSON on\n" +
		"standard input, and JOB_ID, JOB_ATTEMPT, JOB_STREAM and JOB_GROUP in its\n" +
		"environment. Exit status 0 acknowledges the job, 65 fails it permanently, and\n" +
		"any other retries it. With --exec, a new group is a work queue. In an existing\n" +
		"one, only the settings that flags name are changed."
	o := consume.Options{Prints: true, Batch: 100, Concurrency: 1, ClaimAfter: 30 * time.Second, Drain: 25 * time.Second}
	var program consume.Program
	flags := c.own.Flags
	flags.StringVarP(&o.Group, "group", "g", "", "`name` of the consumer group")
	flags.StringVar(&o.Consumer, "consumer", "", "unique `name` of this consumer (default: generated)")
	path := flags.String("exec", "", "`program` to run for each job; its arguments follow --")
	flags.BoolVar(&program.Result, "result", false, "store a program's standard output as its job's result")
	flags.BoolVar(&program.Progress, "progress", false, "store each line on file descriptor 3 as the job's progress")
	flags.Var(numberFlag(&o.Concurrency, 1, 1000), "concurrency", "programs that run at a time")
	flags.Var(lengthFlag(&program.Timeout), "timeout", "stop a program after this `duration`, and retry its job")
	flags.Var(lengthFlag(&o.Drain), "drain", "`duration` for which programs may finish after SIGTERM")
	flags.VarP(numberFlag(&o.Count, 1, math.MaxInt), "count", "n", "exit after this many deliveries")
	flags.Var(lengthFlag(&o.Idle), "idle-exit", "exit after this `duration` without a job")
	flags.Var(lengthFlag(&o.ClaimAfter), "claim-after", "in a plain group, claim entries that are idle for this `duration`")
	format, settings := c.asks().addEntryFormat(), newSettingFlags(admin.GroupSettings)
	return c.runs(func(args []string) error {
		change, err := settings.parse()
		if err := cmp.Or(c.require("group"), err); err != nil {
			return err
		}
		o.Stream, o.Handle = args[0], consume.Print(c.OutOrStdout(), format())
		var ackWait time.Duration
		switch {
		case len(args) > 1 && c.ArgsLenAtDash() != 1:
			return usageError{fmt.Errorf("unexpected argument %q: the arguments of a program follow --", args[1])}
		case c.Flags().Changed("exec"):
			if _, err := exec.LookPath(*path); err != nil {
				return usageError{fmt.Errorf("--%w; no shell is used, so put arguments after --", err)}
			}
			program.Args, program.Stream, program.Group = append([]string{*path}, args[1:]...), o.Stream, o.Group
			program.Stdout, program.Stderr = c.OutOrStdout(), c.ErrOrStderr()
			o.Handle, o.Prints, o.Batch, o.StoresResults = program.Handle, false, 1, program.Result
			ackWait = max(o.ClaimAfter, time.Millisecond)
		case len(args) > 1 || o.Concurrency > 1 || program.Timeout > 0 || program.Result || program.Progress:
			return usageError{errors.New("--concurrency, --timeout, --result, --progress and arguments need --exec")}
		case client.IsPipe(c.OutOrStdout()):
			o.Batch = 1 // each job is acknowledged before the next is written
		}
		return c.connected(func(s *client.Session) error {
			c.outlastOutages(s)
			a := admin.Admin{Session: s, Confirm: c.confirm, Caution: c.caution}
			if err := a.Join(c.Context(), o.Stream, o.Group, change, ackWait); err != nil {
				return err
			}
			ctx, hurry, stop := twoInterrupts(c.Context())
			defer stop()
			o.Hurry = hurry
			return consume.Run(ctx, s, o)
		})
	}, settings.FlagGroup)
}

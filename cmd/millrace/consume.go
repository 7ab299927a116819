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
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/groupfilter"
)

func newConsume() *cobra.Command {
	c := newClientCommand("consume stream [-- argument ...]", "Print a group's jobs, or run a program for each",
		"  millrace consume jobs --group crew\n  millrace consume jobs -g crew --ack-wait 1m --max-attempts 5 --exec ./send-mail\n"+
			"  millrace consume jobs -g crew --concurrency 4 --exec python3 -- worker.py")
	c.Long = "Print and acknowledge the entries of a consumer group, which is created if it is\n" +
		"missing. With --exec, run a program for each.\n\n" +
		"Printing:\n" +
		"  - In a pipe, the command fetches one job at a time, and acknowledges it once\n" +
		"    the reader has read all of it. If the reader ends, the unread job returns to\n" +
		"    the group without using an attempt.\n" +
		"  - Windows and the BSDs cannot report what was read, so there a job is\n" +
		"    acknowledged once it is written.\n" +
		"  - Output to a file is faster, because the command fetches 100 jobs at a time.\n\n" +
		"Running a program:\n" +
		"  - The program starts without a shell, and its output is passed through. It\n" +
		"    receives the entry as JSON on standard input, and JOB_ID, JOB_ATTEMPT,\n" +
		"    JOB_STREAM and JOB_GROUP in its environment.\n" +
		"  - Exit status 0 acknowledges the job. Status 65 makes it a dead letter, or\n" +
		"    parks it if the group has no dead-letter stream.\n" +
		"  - After any other status, or after --timeout, the job is retried. The end of\n" +
		"    the program's standard error is recorded as the job's error, below a line\n" +
		"    with its message.\n" +
		"  - The worker sends heartbeats while a program runs, and stops the program if\n" +
		"    its job is canceled or delivered to another worker.\n" +
		"  - If the worker crashes, the job is redelivered. Its last attempt runs alone,\n" +
		"    so that it cannot turn other jobs into dead letters.\n\n" +
		"Progress and results, in a work queue:\n" +
		"  - With --progress, each line on file descriptor 3, as in echo 40% >&3,\n" +
		"    replaces the job's progress. A line over the size limit is truncated.\n" +
		"  - With --result, standard output becomes the job's result instead of being\n" +
		"    passed through. Text loses its final newline. The group needs --history. The\n" +
		"    result is dropped if it is too large, or if a background process still has\n" +
		"    the output open a second after the program has ended.\n\n" +
		"Group settings:\n" +
		"  - With --exec or --ack-wait, a new group is a work queue, whose ACKWAIT\n" +
		"    defaults to --claim-after. Flags that need a work queue, such as\n" +
		"    --max-attempts, also need --ack-wait.\n" +
		"  - Otherwise a new group is a plain consumer group, like every group on Redis.\n" +
		"    Its workers claim entries that have been idle for --claim-after, with no\n" +
		"    limit on attempts. To park a job, they leave it pending with a delivery\n" +
		"    count of 1,000,000,000.\n" +
		"  - If the user has permission, a new group gets --consumer-idle 1h, which\n" +
		"    deletes the consumers of dead workers. In an existing group, only the\n" +
		"    settings that you pass change.\n" +
		"  - --filter changes the filter of a group that is in use only together with\n" +
		"    --replace-filter. While the group has another filter, the worker returns the\n" +
		"    jobs that do not match its own, without using an attempt.\n" +
		"  - On a stream that is compacted, or has a retention limit without ACKED,\n" +
		"    --exec needs a work queue. It converts a plain group that has delivered\n" +
		"    nothing, and rejects any other until you pass --ack-wait.\n" +
		"  - The group outlasts the command. If a new group holds back retention or\n" +
		"    compaction, the command reports that when it ends.\n\n" +
		"Shutdown:\n" +
		"  - On SIGTERM or Ctrl-C, the worker lets running programs finish for the\n" +
		"    duration of --drain. After that, or at a second signal, it stops them and\n" +
		"    releases their jobs. It also releases a job if the same signal has\n" +
		"    terminated the program. A released job does not use an attempt.\n" +
		"  - To stop a program, the worker sends SIGTERM to its process group, and\n" +
		"    SIGKILL 5 seconds later. The job is not acknowledged, even if the program\n" +
		"    exits with 0.\n" +
		"  - If the worker itself gets SIGKILL, a watchdog process, which needs /bin/sh,\n" +
		"    kills those process groups.\n" +
		"  - As PID 1 in a container, the worker reaps orphaned processes."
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
	replacesFilter := flags.Bool("replace-filter", false, "let --filter change the filter of a group that is in use")
	format, settings := c.asks().addEntryFormat(), newSettingFlags(admin.GroupSettings)
	return c.runs(func(args []string) error {
		change, err := settings.parse()
		if err := cmp.Or(c.require("group"), err); err != nil {
			return err
		}
		if o.Filter, err = filter.New(groupfilter.Terms(change.Set)); err != nil {
			return usageError{fmt.Errorf("--filter: %w", err)}
		}
		if *replacesFilter && o.Filter == nil {
			return usageError{errors.New("--replace-filter needs --filter")}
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
			if !*replacesFilter {
				if err := consume.CheckFilter(c.Context(), s, o); err != nil {
					return err
				}
			}

			a := admin.Admin{Session: s, Confirm: c.confirm, Caution: c.caution}
			notice, err := a.Join(c.Context(), o.Stream, o.Group, change, ackWait)
			if notice != "" {
				defer c.notify(notice)
			}
			if err != nil {
				return err
			}

			ctx, hurry, stop := twoInterrupts(c.Context())
			defer stop()
			o.Hurry = hurry
			return consume.Run(ctx, s, o)
		})
	}, settings.FlagGroup)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// The exit codes of job wait and workflow wait, if the job or the workflow is not done.
const (
	exitJobFailed     = 3
	exitJobCancelled  = 4
	exitJobUnknown    = 5
	exitJobUnfinished = 6
)

func newJob() *cobra.Command {
	cmd := parentCommand("job", "List, show, wait for, retry, cancel and find the jobs of a work queue",
		newJobList(), newJobShow(), newJobWait(), newJobRetry(), newJobCancel(), newJobFind())
	cmd.Long = cmd.Short + ".\n\n" +
		"Name a job by its ID, by the name of its schedule or step, or by the ID of its\n" +
		"dead letter. If a job and a dead letter have the same ID, it means the job."
	return cmd
}

// addQueue adds --group to a command that defaults to the only work queue.
func (c *clientCommand) addQueue() *string {
	return c.own.Flags.StringP("group", "g", "", "`name` of the group, if the stream has several work queues")
}

func (c *clientCommand) addJobFilter() *[]string {
	return c.own.Flags.StringArray("filter", nil, "only jobs that match `field=pattern`, such as type=mail; can be repeated")
}

// addJobRef adds the flags that select a job together with the arguments.
func (c *clientCommand) addJobRef() func(args []string) admin.JobRef {
	group := c.addQueue()
	byName := c.own.Flags.Bool("name", false, "the argument is the name of a schedule or step, even if it looks like an ID")
	return func(args []string) admin.JobRef {
		return admin.JobRef{Stream: args[0], Group: *group, Job: args[1], ByName: *byName || !xqreply.IsFullID(args[1])}
	}
}

func (c *clientCommand) addTimeout() *time.Duration {
	timeout := new(time.Duration)
	c.own.Flags.Var(lengthFlag(timeout), "timeout", "stop waiting after this `duration`")
	return timeout
}

// pointToWorkflow prints the command for a workflow, if the arguments name one, and reports whether they do.
func (c *clientCommand) pointToWorkflow(ctx context.Context, a *admin.Admin, args []string) bool {
	hint := a.WorkflowHint(ctx, c.Name(), args[0], args[1])
	if hint != "" {
		c.notify(hint)
	}
	return hint != ""
}

func newJobList() *cobra.Command {
	c := newClientCommand("list stream [state]", "Count the jobs in each state, or list those in one",
		"  millrace job list jobs\n  millrace job list jobs retrying --filter type=mail --limit 20")
	c.Long = "Count the jobs in each state, or list those in one state, the finished ones newest first.\n" +
		"The states are " + strings.Join(xqreply.ListedStates(), ", ") + ".\nFinished jobs are known only if the group has --history.\n\n" +
		"Without --history, the counts of done, dead and cancelled jobs show a dash.\n" +
		"JSON omits those counts, and history is false. millrace dlq list still lists the\n" +
		"dead letters.\n\n" +
		"The list shows each job's type and the start of its data. For a scheduled job\n" +
		"with dependencies, it shows \"waits for 2 jobs\" or \"blocked by mail-7\" in place\n" +
		"of a due time."
	group, filters, limit := c.addQueue(), c.addJobFilter(), c.addLimit()
	return c.prints(admin.JobList{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		state := strings.ToLower(strings.Join(args[1:], ""))
		if len(args) > 1 && !slices.Contains(xqreply.ListedStates(), state) {
			return nil, usageError{fmt.Errorf("%q is not a state: use one of %s", args[1], strings.Join(xqreply.ListedStates(), ", "))}
		}
		only, err := c.parseFilter(*filters)
		if err != nil {
			return nil, err
		}
		return a.ListJobs(ctx, args[0], *group, state, only, *limit)
	})
}

func newJobShow() *cobra.Command {
	c := newClientCommand("show stream id|name", "Show the state of a job, by its ID or name",
		"  millrace job show jobs 1798761600000-0\n  millrace job show jobs report --group crew")
	ref := c.addJobRef()
	return c.prints(admin.Job{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		j, err := a.ShowJob(ctx, ref(args))
		if j.State == xqreply.JobUnknown && !c.pointToWorkflow(ctx, a, args) {
			c.notify("The job " + whyUnknown + ".")
		}
		return j, err
	})
}

func newJobWait() *cobra.Command {
	c := newClientCommand("wait stream id|name", "Wait for the outcome of a job",
		"  millrace job wait jobs 1798761600000-0 --timeout 5m")
	c.Long = "Wait for the outcome of a job, through any outage, and show it. The exit code is\n" +
		"0 if the job is done, 3 if it is dead, parked or blocked by a failed dependency,\n" +
		"4 if it is cancelled, 5 if it is unknown, and 6 if it is unfinished after\n" +
		"--timeout. A finished job is unknown unless its group has --history.\n\n" +
		"The exit code is 1 if the state could not be read, as when --timeout expires\n" +
		"during an outage. For a blocked job, the error names the dependency. If a\n" +
		"redrive has given the job a new ID, the command continues with that ID."
	ref := c.addJobRef()
	timeout := c.addTimeout()
	output := c.addJSON(admin.Job{})
	return c.runs(func(args []string) error {
		return c.connected(func(s *client.Session) error {
			c.outlastOutages(s)
			a := &admin.Admin{Session: s}
			j, err := a.AwaitJob(c.Context(), ref(args), *timeout)
			if err != nil {
				return err
			}
			if j.State == xqreply.JobUnknown {
				c.pointToWorkflow(c.Context(), a, args)
			}
			err = output.write(c.OutOrStdout(), j, j.String())
			if d, blocked := j.Blocker(); blocked {
				return fmt.Errorf("%w by its dependency %s, which is %s", outcomeError(xqreply.JobBlocked), d.Name, d.State)
			}
			if j.State != xqreply.JobDone { // a closed pipe must not turn this into a success
				return outcomeError(j.State)
			}
			return err
		})
	})
}

const whyUnknown = "does not exist, was skipped or cancelled before it was due, or has no record: " +
	"only a group with --history records finished jobs, for that long"

// outcomeError is the state of a job that is not done at the end of a wait.
type outcomeError string

func (e outcomeError) Error() string {
	switch e.exitCode() {
	case exitJobUnknown:
		return "the job " + whyUnknown
	case exitJobUnfinished:
		return "the job is still " + string(e) + " after --timeout"
	}
	return "the job is " + string(e)
}

func (e outcomeError) exitCode() int {
	switch e {
	case xqreply.JobDead, xqreply.JobParked, xqreply.JobBlocked:
		return exitJobFailed
	case xqreply.JobCancelled:
		return exitJobCancelled
	case xqreply.JobScheduled, xqreply.JobWaiting, xqreply.JobRunning, xqreply.JobRetrying:
		return exitJobUnfinished
	}
	return exitJobUnknown
}

var errFilterWithIDs = usageError{errors.New("--filter cannot be combined with IDs or names")}

func newJobRetry() *cobra.Command {
	c := newClientCommand("retry stream id|name ...", "Retry parked and dead jobs, end the delay of retrying ones, or run blocked ones",
		"  millrace job retry jobs 1798761600000-0\n  millrace job retry jobs --all\n  millrace job retry jobs --filter type=mail")
	c.Long = "Retry parked jobs, or end the delay of retrying or returned ones. If you name a\n" +
		"dead job, it is redriven. If you name a job that is blocked by a failed dependency,\n" +
		"it runs now, without its failed or unfinished dependencies. --all and --filter\n" +
		"do neither: for many dead jobs, use millrace dlq redrive."
	group, filters := c.addQueue(), c.addJobFilter()
	all := c.own.Flags.Bool("all", false, "retry all jobs that are parked, retrying or returned now, oldest first")
	c.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case *all && len(args) > 1:
			return usageError{errors.New("--all cannot be combined with IDs or names")}
		case len(*filters) > 0 && len(args) > 1:
			return errFilterWithIDs
		case !*all && len(*filters) == 0 && len(args) == 1:
			return usageError{errors.New("pass the IDs or names of the jobs, or --all or --filter")}
		}
		return wantArgs(1, math.MaxInt)(cmd, args)
	}
	return c.prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		if len(args) > 1 {
			return a.RetryJobs(ctx, args[0], *group, args[1:])
		}
		only, err := c.parseFilter(*filters)
		if err != nil {
			return nil, err
		}
		return a.RetryAllJobs(ctx, args[0], *group, only)
	})
}

func newJobCancel() *cobra.Command {
	c := newClientCommand("cancel stream id ...", "Cancel jobs and delete their entries, for all groups",
		"  millrace job cancel jobs 1798761600000-0\n  millrace job cancel jobs report\n  millrace job cancel jobs --filter type=mail")
	c.Long = "Cancel jobs and delete their entries, for all groups. The name of a schedule or\nstep works in place of an ID. With --filter, the command counts the unfinished jobs\n" +
		"that match, asks, and cancels only those. It keeps recurring schedules.\n" +
		"Jobs that wait for a canceled job are canceled too, unless they have ALWAYS.\n" +
		"The printed count does not include them.\n\n" +
		"With IDs or names, the command does not ask for confirmation. If some of the\n" +
		"jobs have already finished, it cancels the others, and then exits with an error.\n" +
		"If a redrive has given a job a new ID, the command continues with that ID."
	group, filters := c.addQueue(), c.addJobFilter()
	c.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case len(*filters) == 0 && *group != "":
			return usageError{errors.New("--group needs --filter: an ID is canceled for all groups")}
		case len(*filters) == 0:
			return wantArgs(2, math.MaxInt)(cmd, args)
		case len(args) > 1:
			return errFilterWithIDs
		}
		return wantArgs(1, 1)(cmd, args)
	}
	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		if len(args) > 1 {
			return a.CancelJobs(ctx, args[0], args[1:])
		}
		only, err := c.parseFilter(*filters)
		if err != nil {
			return nil, err
		}
		return a.CancelMatches(ctx, args[0], *group, only)
	})
}

func newJobFind() *cobra.Command {
	c := newClientCommand("find stream [field=pattern ...]", "Search entries, dead letters and schedules, and show their states",
		"  millrace job find jobs customer=42 --since yesterday")
	group := c.addQueue()
	within := client.Whole("")
	c.own.Flags.Var(positionFlag(&within.From, 0), "since", "only jobs that were added, dead-lettered or due from this time on")
	c.own.Flags.Var(positionFlag(&within.To, math.MaxUint64), "until", "only jobs that were added or due up to this time")
	limit := c.addLimit()
	return c.prints(admin.FoundJobs{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		f, err := c.parseFilter(args[1:])
		if err != nil {
			return nil, err
		}
		if within.To.Less(within.From) {
			return nil, usageError{errors.New("--until is before --since")}
		}
		within.Stream = args[0]
		return a.FindJobs(ctx, admin.JobSearch{Range: within, Group: *group, Filter: f, Limit: *limit})
	})
}

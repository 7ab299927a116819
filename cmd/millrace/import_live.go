package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/migrate/redisimport"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// live replicates from a running Redis until clients can switch over.
func (i *importCommand) live() error {
	i.from = withScheme(i.from)
	source, err := i.source.at(i.from)
	if err != nil {
		return err
	}
	switch {
	case i.match != "*" || i.replace || i.point.given():
		return usageError{errors.New("--match, --replace, --at and --before cannot be used with a running Redis server: all of its current data is imported")}
	case i.source.undo && (i.dryRun || i.source.atOnce):
		return usageError{errors.New("--undo-fence cannot be combined with --dry-run or --switch")}
	case source.TLS == nil && i.source.tls.authority+i.source.tls.cert != "":
		i.notify("Warning: the connection to Redis does not use TLS. --from-ca-cert and --from-cert require a rediss:// address.")
	}
	if i.source.undo {
		return i.undoFence(source)
	}
	if namesOneDatabase(i.from) {
		i.notify("The database number in the URL is ignored: all databases are imported, and keep their numbers.")
	}
	if i.dryRun {
		return i.withLimits(func(ctx context.Context, limits redisimport.Limits, node *redisimport.Node) error {
			return i.examineLive(ctx, source, limits, node)
		})
	}
	return i.withNode(func(ctx context.Context, node *redisimport.Node) error {
		f, err := redisimport.Follow(ctx, source, node, i.leaveOut, func(line string) { i.notify(line) })
		if err != nil {
			return err
		}
		return i.followAndReport(ctx, f, source)
	})
}

func (i *importCommand) undoFence(source *redisimport.Source) error {
	warnings, err := source.Unfence(i.cmd.Context())
	i.notify(warnings...)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(i.cmd.OutOrStdout(), "%s accepts writes.\n", source.Name)
	return err
}

// examineLive is the dry run for a running Redis. node may be nil.
func (i *importCommand) examineLive(ctx context.Context, source *redisimport.Source, limits redisimport.Limits, node *redisimport.Node) error {
	if node != nil {
		if err := node.CheckEmpty(); err != nil {
			return err
		}
	}
	content, masters, err := source.Examine(ctx, limits, func(from io.ReadCloser) io.ReadCloser { return watch(from, i.cmd.ErrOrStderr()) })
	if err != nil {
		return err
	}
	err = i.reportContent(listed("master", masters), content)
	fmt.Fprint(i.cmd.OutOrStdout(), sentinelAdvice(content.Sentinels))
	return err
}

// sentinelAdvice explains how to replace the Sentinels of a source. It returns "" if there are none.
func sentinelAdvice(m redisimport.Monitoring) string {
	if !m.Active {
		return ""
	}
	name := "the name of your master"
	if m.MasterName != "" {
		name = strconv.Quote(m.MasterName)
	}
	return "To replace the Sentinels, set sentinel-addr on every node, and sentinel-name to " + name + ".\n" +
		"Give Sentinel clients those addresses. \"millrace config from sentinel.conf\" prints the settings.\n"
}

// followAndReport replicates from Redis, and reports progress to the node's web console. Reports use their own connection, so that
// they do not wait for the keys being sent.
func (i *importCommand) followAndReport(ctx context.Context, f *redisimport.Follower, source *redisimport.Source) error {
	to := i.to
	to.wait = maxReportWait
	name, from := shownAddress(i.from, source.Password != "")
	first := overview.ImportReport{Name: display.Text(name), From: display.Text(from), To: display.Text(to.addr(i.cmd, i.settings)), AtOnce: i.source.atOnce}
	r := redisimport.NewReporter(f, first, func() (*redisconn.Conn, error) { return to.connect(i.cmd, i.settings) })
	reporting, end := context.WithCancel(context.WithoutCancel(ctx)) // outlives ctx, so that an interrupt is also reported
	var running sync.WaitGroup
	defer running.Wait()
	defer end()
	running.Go(func() { r.Run(reporting) })
	outcome, err := i.follow(ctx, f, r)
	switch {
	case err == nil:
		r.Succeeded(outcome)
		return i.reportOutcome(outcome)
	case errors.Is(err, redisimport.ErrStopped), ctx.Err() != nil:
		r.Stopped()
	default:
		r.Failed(err.Error())
	}
	return err
}

// maxReportWait is the timeout for sending a progress report to the node. It is short because the import waits for its final report.
const maxReportWait = 3 * time.Second

// notify prints messages for the operator.
func (i *importCommand) notify(lines ...string) {
	for _, line := range lines {
		fmt.Fprintln(i.cmd.ErrOrStderr(), line)
	}
}

// follow runs the replication from Redis, and passes on the operator's requests to stop or to switch over.
func (i *importCommand) follow(ctx context.Context, f *redisimport.Follower, r *redisimport.Reporter) (*redisimport.Outcome, error) {
	ctx, stop := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer stop(nil)
	running.Go(func() {
		select {
		case <-r.Stop():
			stop(redisimport.ErrStopped)
		case <-ctx.Done():
		}
	})
	running.Go(func() {
		i.waitForSwitch(ctx, f, r)
		f.Switch()
		i.showWaiting(ctx, f)
	})
	return f.Run(ctx, r.Switching)
}

// waitCaughtUp shows progress until the node has caught up. It returns false if ctx is done first.
func (i *importCommand) waitCaughtUp(ctx context.Context, f *redisimport.Follower) bool {
	p := newProgress(i.cmd.ErrOrStderr(), 0)
	defer p.end()
	each := time.NewTicker(20 * time.Millisecond)
	defer each.Stop()
	for s := f.State(); !s.CaughtUp(); s = f.State() {
		p.bytes = s.Sent
		p.show(func() string {
			return fmt.Sprintf("%s, %.1f MB buffered on the local disk, %d key comparisons", p.total(), float64(s.Waiting)/1e6, s.Compared)
		})
		select {
		case <-ctx.Done():
			return false
		case <-each.C:
		}
	}
	return true
}

// waitForSwitch blocks until the node has caught up and the operator has requested the switchover, or until ctx is done. It prompts
// again if the copy restarts.
func (i *importCommand) waitForSwitch(ctx context.Context, f *redisimport.Follower, r *redisimport.Reporter) {
	enter := sync.OnceValue(i.awaitEnter)
	each := time.NewTicker(50 * time.Millisecond)
	defer each.Stop()
	for i.waitCaughtUp(ctx, f) && !i.source.atOnce {
		i.notify("The node has caught up with Redis. Press Enter to cut over; Redis will then reject writes.")
		for f.State().Verified {
			select {
			case <-each.C:
			case <-ctx.Done():
				return
			case <-enter():
				return
			case <-r.Switch():
				i.notify("Cutover was requested in the console.")
				return
			}
		}
	}
}

// showWaiting periodically tells the operator that the requested switchover is still waiting for the node to catch up.
func (i *importCommand) showWaiting(ctx context.Context, f *redisimport.Follower) {
	each := time.NewTicker(2 * time.Second)
	defer each.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-each.C:
		}
		if s := f.State(); !f.Fenced() {
			i.notify(fmt.Sprintf("Cutover is waiting for the node: %.1f MB behind, %d key comparisons. Redis still accepts writes. "+
				"Press Ctrl-C to cancel.", float64(s.Waiting)/1e6, s.Compared))
		}
	}
}

// awaitEnter returns a channel that is closed when the operator confirms on standard input, which may never happen.
func (i *importCommand) awaitEnter() <-chan struct{} {
	pressed := make(chan struct{})
	go func() {
		for in := bufio.NewReader(i.cmd.InOrStdin()); ; {
			line, err := in.ReadString('\n')
			switch answer := strings.ToLower(strings.TrimSpace(line)); {
			case err != nil:
				i.notify("Standard input is closed: request the cutover in the console, or run the import with --switch.")
				return
			case slices.Contains([]string{"n", "no", "q", "quit", "exit", "stop", "cancel", "abort"}, answer):
				i.notify("Replication continues. Press Enter to cut over, or Ctrl-C to stop the import.")
			default:
				close(pressed)
				return
			}
		}
	}()
	return pressed
}

func (i *importCommand) reportOutcome(o *redisimport.Outcome) error {
	i.notify(o.Warnings...)
	var text strings.Builder
	result := "Migration complete"
	if len(o.Skipped) > 0 {
		result = "Cutover complete, but some data was not imported"
	}
	fmt.Fprintf(&text, "%s: %d keys, %[2]d of them compared. The cutover took %.1f s.\n", result, o.Keys, o.Pause.Seconds())
	if o.Recopied.Count > 0 {
		fmt.Fprintf(&text, "Keys that differed and were copied again: %d, such as %.80q.\n", o.Recopied.Count, o.Recopied.Examples)
	}
	fmt.Fprintf(&text, "Point your clients to %s. Redis now rejects writes.\n", i.to.addr(i.cmd, i.settings))
	text.WriteString(sentinelAdvice(o.Sentinels))
	if len(o.Skipped) > 0 {
		fmt.Fprintf(&text, "Not imported:\n%s", o.Skipped)
	}
	_, err := fmt.Fprint(i.cmd.OutOrStdout(), text.String()+crossingWarning(o.CrossSlot))
	return err
}

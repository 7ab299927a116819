package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/millrace-io/millrace/internal/front/overview"
	"github.com/millrace-io/millrace/internal/moving"
	"github.com/millrace-io/millrace/server/config"
)

// oldServer says how to reach the Redis that --from names by an address.
type oldServer struct {
	passwordFile string
	tls          connection // only its files
	atOnce       bool
	undo         bool
}

func (o *oldServer) flags() config.FlagGroup {
	group := newFlagGroup("A running Redis")
	group.Flags.BoolVar(&o.atOnce, "switch", false, "as soon as the node is in step with the Redis, have the Redis refuse writes, and end; without it a question is asked")
	group.Flags.BoolVar(&o.undo, "undo-fence", false, "only have the Redis in --from take writes again")
	group.Flags.StringVar(&o.passwordFile, "from-password-file", "", "file whose first line is the password for the Redis")
	group.Flags.StringVar(&o.tls.authority, "from-ca-cert", "", "file with the authorities that may have signed the certificate of the Redis; without it those of the system")
	group.Flags.StringVar(&o.tls.cert, "from-cert", "", "file with the certificate to show to the Redis")
	group.Flags.StringVar(&o.tls.key, "from-key", "", "file with the private key of --from-cert")
	return group
}

// isAddress reports whether --from names a running Redis.
func isAddress(from string) bool {
	scheme, _, found := strings.Cut(from, "://")
	return found && slices.Contains([]string{"redis", "rediss", "valkey", "valkeys", "unix"}, strings.ToLower(scheme))
}

// at returns the Redis at an address like redis://user:password@host:6379, rediss:// for TLS, or unix:///path.
func (o *oldServer) at(from string) (*moving.Old, error) {
	u, err := url.Parse(from)
	if err != nil {
		return nil, usageError{errors.New("--from is not a valid URL: percent-encode special characters in a password, or use --from-password-file")} // err may show the password
	}
	user := u.User.Username()
	password, hasPassword := u.User.Password()
	if u.Query().Has("password") {
		password, hasPassword = u.Query().Get("password"), true
	}
	if o.passwordFile != "" {
		if password, err = firstLine(o.passwordFile); err != nil {
			return nil, usageError{fmt.Errorf("--from-password-file: %w", err)}
		}
	}
	_, shown := shownAddress(from, hasPassword || o.passwordFile != "")
	old := &moving.Old{Name: shown, User: user, Password: password}
	dialer := &net.Dialer{Timeout: 5 * time.Second}
	if u.Scheme == "unix" {
		old.Dial = func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "unix", u.Path) }
		return old, nil
	}
	host, port := u.Hostname(), u.Port()
	if strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") && u.User == nil && !u.Query().Has("password") { // the host may be a password's beginning
		return nil, usageError{errors.New("--from: write /, ? and # in a password as %2F, %3F and %23, or use --from-password-file")}
	}
	if host == "" || strings.Trim(u.Path, "/") != "" {
		return nil, usageError{errors.New("--from must be like redis://host:6379, without a database: all come along")}
	}
	if port == "" {
		port = "6379"
	}
	addr := net.JoinHostPort(host, port)
	old.Dial = func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", addr) }
	if u.Scheme == "rediss" || u.Scheme == "valkeys" {
		t, err := o.tls.tlsConfig()
		if err != nil {
			return nil, err
		}
		secure := &tls.Dialer{NetDialer: dialer, Config: t}
		old.Dial = func(ctx context.Context) (net.Conn, error) { return secure.DialContext(ctx, "tcp", addr) }
	}
	return old, nil
}

// live follows a running Redis until the clients can change over.
func (i *importing) live() error {
	old, err := i.old.at(i.from)
	if err != nil {
		return err
	}
	if i.match != "*" || i.replace {
		return usageError{errors.New("a running Redis is imported whole: without --match and --replace")}
	}
	defer untilInterrupt(i.cmd)()
	switch {
	case i.old.undo:
		if err := moving.Unfence(i.cmd.Context(), old); err != nil {
			return fmt.Errorf("%s: %w", old.Name, err)
		}
		_, err := fmt.Fprintf(i.cmd.OutOrStdout(), "%s takes writes.\n", old.Name)
		return err
	case i.dryRun:
		progress := func(from io.ReadCloser) io.ReadCloser { return watch(from, i.cmd.ErrOrStderr()) }
		return i.redis([]string{old.Name}, []moving.Part{old.Snapshot(i.cmd.Context(), progress)})
	}
	return i.withLoader(func(l *moving.Loader) error {
		f, err := moving.Follow(i.cmd.Context(), old, l, i.leaveOut, i.say)
		if err != nil {
			return fmt.Errorf("%s: %w", old.Name, err)
		}
		defer f.Close()
		return i.reported(f, old)
	})
}

// reported follows the Redis, and tells the node's console of it until the end. Reports have a connection of their own, so they do
// not wait behind keys.
func (i *importing) reported(f *moving.Follower, old *moving.Old) error {
	to := i.to
	to.wait = maxReportWait
	name, from := shownAddress(i.from, old.Password != "")
	first := overview.MoveReport{Name: overview.Text(name), From: overview.Text(from), To: overview.Text(to.addr(i.cmd, i.settings)), AtOnce: i.old.atOnce}
	r := moving.NewReporter(f, first, func() (redis.Conn, error) { return to.connect(i.cmd, i.settings) })
	reporting, end := context.WithCancel(context.WithoutCancel(i.cmd.Context())) // an interrupt is reported, too
	var running sync.WaitGroup
	defer running.Wait()
	defer end()
	running.Go(func() { r.Run(reporting) })
	err := i.follow(f, r)
	switch {
	case err == nil:
	case errors.Is(err, moving.ErrStopped), i.cmd.Context().Err() != nil:
		r.Stopped()
	default:
		r.Failed(err.Error())
	}
	return err
}

// maxReportWait is how long a node may take to answer a report. The last one delays the end of the import.
const maxReportWait = 3 * time.Second

// shownAddress returns a short name for the Redis at a valid address, and the address without anything that may be a password.
// Without a password of its own the user's name may be one: redis-cli reads redis://secret@host so.
func shownAddress(address string, hasPassword bool) (name, from string) {
	u, err := url.Parse(address)
	if err != nil {
		return "", ""
	}
	shown := url.URL{Scheme: u.Scheme, Host: u.Host}
	if user := u.User.Username(); user != "" && hasPassword {
		shown.User = url.User(user)
	}
	if u.Scheme == "unix" {
		shown.Path = u.Path
		return u.Path, shown.String()
	}
	return strings.TrimSuffix(u.Host, ":6379"), shown.String()
}

func (i *importing) say(text string) { fmt.Fprintln(i.cmd.ErrOrStderr(), text) }

// follow has the node follow the Redis, and changes over when it is told to.
func (i *importing) follow(f *moving.Follower, r *moving.Reporter) error {
	ctx, stop := context.WithCancelCause(i.cmd.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop(nil)
	ended := make(chan error, 1)
	running.Go(func() { ended <- f.Run(ctx) })
	running.Go(func() {
		select {
		case <-r.Stop():
			stop(moving.ErrStopped)
		case <-ctx.Done():
		}
	})
	if err := i.untilInStep(f, ended); err != nil {
		return err
	}
	if !i.old.atOnce {
		i.say("The node is in step with the Redis. Press Enter to change over: the Redis then refuses writes.")
		select {
		case err := <-ended:
			return err
		case <-i.enter():
		case <-r.Switch():
			i.say("The switch was ordered in the console.")
		}
	}
	f.Prepare()
	if err := i.untilInStep(f, ended); err != nil {
		return err
	}
	r.Switching()
	began := time.Now()
	err := f.Fence()
	if err == nil {
		err = <-ended
	}
	var outcome *moving.Outcome
	if err == nil {
		outcome, err = f.Finish()
	}
	if err != nil {
		return i.takeBack(f, r, err)
	}
	took := time.Since(began)
	r.Moved(outcome, took)
	_, err = fmt.Fprintf(i.cmd.OutOrStdout(), "Everything has moved: %d keys, %d of them compared. The change took %.1f s.\nPoint your clients to %s. The Redis refuses writes.\n%s",
		outcome.Keys, outcome.Compared, took.Seconds(), i.to.addr(i.cmd, i.settings), outcome.Behind)
	return err
}

// untilInStep waits until the node has nearly all that the Redis has sent, and shows how far it is.
func (i *importing) untilInStep(f *moving.Follower, ended <-chan error) error {
	p := newProgress(i.cmd.ErrOrStderr(), 0)
	defer p.end()
	each := time.NewTicker(20 * time.Millisecond)
	defer each.Stop()
	for {
		select {
		case err := <-ended:
			return err
		case <-each.C:
			s := f.State()
			if s.Near() {
				return nil
			}
			p.bytes = s.Sent
			p.show(func() string {
				return fmt.Sprintf("%s, %.1f MB of it wait on this disk", p.total(), float64(s.Waiting)/1e6)
			})
		}
	}
}

// takeBack has the Redis take writes again, as the clients stay there.
func (i *importing) takeBack(f *moving.Follower, r *moving.Reporter, cause error) error {
	if err := f.Unfence(); err != nil {
		return fmt.Errorf("%w; the Redis may still refuse writes: end that with --undo-fence", cause)
	}
	r.Unfenced()
	return fmt.Errorf("%w; the Redis takes writes as before: nothing has changed for its clients", cause)
}

// enter returns a channel that is closed when a line comes on the standard input. It may never be.
func (i *importing) enter() <-chan struct{} {
	pressed := make(chan struct{})
	go func() {
		if _, err := bufio.NewReader(i.cmd.InOrStdin()).ReadString('\n'); err == nil {
			close(pressed)
		}
	}()
	return pressed
}

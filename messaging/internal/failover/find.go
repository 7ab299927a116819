package failover

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
)

// How long an address may be silent before the next one is asked too. A node gets longer, because
// the answer of another moves all connections.
const (
	sentinelPatience = 250 * time.Millisecond
	nodePatience     = time.Second
)

// answer is the address of a node, with the open connection on which it arrived, or else an error.
type answer struct {
	addr   string
	source *source
	err    error
}

// find asks the addresses in order, and returns the first answer. It takes ownership of kept, the
// source of an earlier answer, which may be nil.
func (d *Dialer) find(ctx context.Context, kept *source) (answer, error) {
	sources := d.sources(kept)
	patience := nodePatience
	if d.options.Master != "" {
		patience = sentinelPatience
	}
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer) // never closed
	pending := 0
	defer func() {
		cancel()
		for range pending {
			late := <-answers
			late.source.close()
		}
	}()
	var failures []error
	for len(sources) > 0 || pending > 0 {
		if len(sources) > 0 {
			next := sources[0]
			sources = sources[1:]
			pending++
			go func() { answers <- d.ask(ctx, next) }()
		}
		select {
		case a := <-answers:
			pending--
			if a.err == nil {
				return a, nil
			}
			failures = append(failures, a.err)
		case <-time.After(patience):
		}
	}
	return answer{}, d.notFound(failures)
}

// sources returns the addresses to ask. It reuses kept if that is the first, and otherwise closes it.
func (d *Dialer) sources(kept *source) (all []*source) {
	d.mu.Lock()
	for _, addr := range d.order {
		all = append(all, &source{addr: addr})
	}
	d.mu.Unlock()
	if kept != nil && kept.addr == all[0].addr {
		all[0] = kept
	} else {
		kept.close()
	}
	return all
}

// notFound combines the failures of a search. The result wraps no error reply: go-redis would take
// that for a reply on a healthy connection, and keep the failed dial in its pool.
func (d *Dialer) notFound(failures []error) error {
	summary := "no node is available"
	if d.options.Master != "" {
		summary = fmt.Sprintf("no Sentinel returned the master %q", d.options.Master)
	}
	var texts []string
	for _, err := range failures {
		texts = append(texts, err.Error())
	}
	slices.Sort(texts)
	err := &searchError{text: summary + ": " + strings.Join(texts, "; ")}
	switch {
	case every(failures, isMisconfigured):
		err.cause = ErrMisconfigured
		return messaging.Permanent(err)
	case every(failures, isUnverified):
		err.cause = failures[0]
	}
	return &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

// ErrMisconfigured is wrapped by the permanent error of Dial.
var ErrMisconfigured = errors.New("all addresses reject the login or the name of the master")

// searchError has the text of all failures. It has a cause only if that is the same for all.
type searchError struct {
	text  string
	cause error
}

func (e *searchError) Error() string { return e.text }
func (e *searchError) Unwrap() error { return e.cause }

func isMisconfigured(err error) bool {
	return errors.Is(err, errUnknownMaster) || errcode.IsUnknown(err) ||
		errcode.Is(err, errcode.NoAuth, errcode.WrongPass, errcode.NoPerm)
}

func isUnverified(err error) bool {
	_, is := errors.AsType[*tls.CertificateVerificationError](err)
	return is
}

func every(failures []error, holds func(error) bool) bool {
	return !slices.ContainsFunc(failures, func(err error) bool { return !holds(err) })
}

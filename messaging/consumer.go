package messaging

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"
)

// Consumer processes messages. Only Broker, Topics and Handler are required.
//
// While handlers are slow, or retries wait in the process, a Consumer holds no more than Prefetch messages; other members of the group
// receive the rest. The messages of a crashed member are redelivered to the others after Lease.
//
// On Millrace, the consumer's name in its group is <host>-<pid>-<random suffix>. In its log, the
// attribute id is the ID for "millrace job show", message_id is the publisher's Message.ID, and
// type is the header of that name. messaging/README.md describes which settings of the group it
// changes.
//
// # Messages that crash the process
//
// A crash uses up an attempt of every message that the process holds. So that only the message at
// fault becomes a dead letter, a message's last attempt runs alone if the previous one may have
// ended in a crash:
//
//  1. All consumers in the process release their waiting messages, and pause.
//  2. The consumer waits up to 30 s for running handlers to finish, and then starts the last
//     attempt.
//  3. The other consumers resume at most 30 s after that attempt has started.
//
// This protection works on Millrace and Redis, and needs a limit of at least two attempts.
type Consumer struct {
	Broker      Broker
	Topics      []string
	Group       string // members share the messages; if empty, every consumer gets all new messages, without acknowledgement
	Handler     Handler
	Concurrency int                   // maximum concurrent handlers; default 16
	Prefetch    int                   // maximum messages held, running or waiting; default 4 x Concurrency; set it to Concurrency if handlers take minutes
	Retry       Retry                 // retry policy for messages whose handler fails
	DeadLetter  string                // dead-letter topic; default the group's, or <topic>.dead, or {<topic>}.dead in Millrace and Redis
	Lease       time.Duration         // time without a renewal after which messages are redelivered; default the group's, or 30 s
	Drain       time.Duration         // how long shutdown waits for running handlers; default 25 s, within Kubernetes' grace period of 30 s
	FromNow     bool                  // a new group skips existing messages
	Rules       Rules                 // filters, fairness, priorities, rate limits and one active member
	Classify    func(err error) Class // default messaging.Classify
	Logger      *slog.Logger          // nil disables logging

	// Timeout cancels the context of a handler, and context.Cause then wraps ErrTimeout; 0 means
	// never. If the handler has not returned 5 s later, the attempt fails anyway.
	//
	// Go cannot stop a goroutine, so such a handler counts toward Concurrency until it returns, and
	// its result is ignored. It may run at the same time as the retry of its message, or as the
	// next message with the same key. If such handlers occupy all slots for a minute, Run returns
	// ErrStuck. The program should then exit, so that a supervisor restarts it.
	Timeout time.Duration
	// History is how long the status and result of a finished message are kept for Queue, and
	// HistoryBytes limits their memory. They need Millrace; 0 keeps the group's setting.
	History      time.Duration
	HistoryBytes int64
	// ConsumerIdle is the time, of at least a minute, after which Millrace forgets a member that was
	// killed. 0 keeps the group's setting, and means an hour for a new group. Negative means never.
	ConsumerIdle time.Duration

	// Policy, if set, overrides Retry and Timeout for each message, for example by its type. Millrace
	// dead-letters a message after Retry.Attempts in any case, so set that to the largest number.
	// Policy must be fast, and safe for concurrent use.
	Policy func(m Message) Policy
	// OnRetry, if set, is called for each failed attempt after which the message will be retried. The
	// consumer waits for it.
	OnRetry func(m Message, err error)
	// RetryLevel is the level at which Logger records those attempts; default slog.LevelDebug.
	RetryLevel slog.Leveler
	// Defaults, if not nil, leaves the group to its operator. The consumer then raises the group's limit
	// of attempts to Retry.Attempts, but never lowers it. It keeps the group's filter, and fails if the
	// group has another order than its own. Even brief retries wait in the server, under its rules.
	Defaults *GroupDefaults
	// Types, if not empty, leaves a message to other members unless its header "type" is one of these,
	// or is missing. It needs Millrace and a Group.
	//
	// From feature level 10, the server delivers no other messages, for up to 1,024 types and unless
	// the group is EXCLUSIVE. If one arrives, the consumer logs it, and returns it without using an
	// attempt. Its delay is random, up to 2 s or a quarter of its age, and at most 5 minutes.
	Types []string
}

const (
	defaultConcurrency = 16
	defaultAttempts    = 10
	defaultLease       = 30 * time.Second
	defaultDrain       = 25 * time.Second
)

// Run processes messages until ctx is done, then waits for running handlers and returns nil. It returns earlier only for errors that
// an operator must fix, such as missing permissions. It reconnects after a lost connection.
func (c *Consumer) Run(ctx context.Context) error {
	w, err := c.withDefaults()
	if err != nil {
		return err
	}
	operated := c.Defaults != nil
	var group GroupSource
	subscription := w.subscription()
	subscription.KeepLease = c.Lease == 0
	subscription.Joined = func(g GroupSource) { group = g }
	if operated {
		subscription.Lease = c.Lease
	}
	source, err := w.subscribe(ctx, subscription)
	if source == nil {
		return err
	}
	if g, is := source.(GroupSource); is {
		group = g
	}
	s := newSession(w, source)
	s.group, s.operated = group, operated
	s.filter, err = w.Rules.localFilter(source)
	if s.jobs == nil && (w.History != 0 || w.HistoryBytes != 0) {
		err = fmt.Errorf("%w: History needs Millrace and a Group", errors.ErrUnsupported)
	}
	if operated && group == nil {
		err = fmt.Errorf("%w: Defaults need Millrace and a Group", errors.ErrUnsupported)
	}
	if len(w.Types) > 0 && group == nil {
		err = fmt.Errorf("%w: Types need Millrace and a Group", errors.ErrUnsupported)
	}
	if err != nil {
		return errors.Join(err, source.Close())
	}
	return s.run(ctx)
}

func (c *Consumer) withDefaults() (*Consumer, error) {
	w := *c
	switch {
	case w.Broker == nil:
		return nil, errors.New("the consumer has no Broker")
	case w.Handler == nil:
		return nil, errors.New("the consumer has no Handler")
	case len(w.Topics) == 0:
		return nil, errors.New("the consumer has no Topics")
	case w.Concurrency < 0:
		return nil, errors.New("the consumer has a negative Concurrency")
	}
	w.Concurrency = cmp.Or(w.Concurrency, defaultConcurrency)
	w.Prefetch = max(cmp.Or(w.Prefetch, 4*w.Concurrency), w.Concurrency)
	w.Retry = w.Retry.or(Retry{Attempts: defaultAttempts, Min: time.Second, Max: time.Minute})
	w.Lease, w.Drain = cmp.Or(w.Lease, defaultLease), cmp.Or(w.Drain, defaultDrain)
	if w.Classify == nil {
		w.Classify = Classify
	}
	if w.RetryLevel == nil {
		w.RetryLevel = slog.LevelDebug
	}
	if w.Logger == nil {
		w.Logger = slog.New(slog.DiscardHandler)
	}
	return &w, nil
}

func (c *Consumer) subscription() Subscription {
	s := Subscription{
		Topics: c.Topics, Group: c.Group, DeadLetter: c.DeadLetter, FromNow: c.FromNow,
		Lease: c.Lease, Attempts: c.Retry.Attempts, Prefetch: c.Prefetch, Rules: c.Rules, Defaults: c.Defaults,
		Types:   c.Types,
		History: c.History, HistoryBytes: c.HistoryBytes, ConsumerIdle: c.ConsumerIdle, Logger: c.Logger,
	}
	if c.Policy != nil {
		s.AttemptsOf = func(m Message) int { return c.policyOf(&m).Retry.Attempts }
	}
	return s
}

// subscribe retries until it succeeds or fails permanently. If ctx is done first, it returns neither a source nor an error.
func (c *Consumer) subscribe(ctx context.Context, s Subscription) (Source, error) {
	var lost outage
	for try := 1; ; try++ {
		source, err := c.Broker.Subscribe(ctx, s)
		if err == nil {
			lost.ended(c.Logger, receiving)
			return source, nil
		}
		if Classify(err) == Hopeless {
			return nil, fmt.Errorf("subscribe to %v: %w", c.Topics, err)
		}
		lost.began(c.Logger, receiving, err)
		select {
		case <-ctx.Done():
			return nil, nil
		case <-time.After(reconnectDelay(try)):
		}
	}
}

// reconnectDelay returns the backoff before the next attempt to reach the broker.
func reconnectDelay(try int) time.Duration { return Retry{Min: firstPause, Max: maxPause}.backoff(try) }

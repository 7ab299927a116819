package messaging

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"time"
)

// Retry specifies how often a message is attempted, and the backoff between attempts. The zero value
// is 10 attempts, with a backoff that doubles from 1 s to 1 min, about 4 minutes in total.
//
// On Millrace, a message waits in the server once its backoff is a second or more. It then occupies
// none of Consumer.Prefetch, and keeps its backoff when the consumer stops. docs/reference/go.md
// lists the exceptions.
type Retry struct {
	Attempts  int // negative for unlimited
	Min, Max  time.Duration
	InProcess bool // every retry waits in the consumer, as it does with other systems
}

// or returns r with the zero fields taken from defaults.
func (r Retry) or(defaults Retry) Retry {
	r.Attempts = cmp.Or(r.Attempts, defaults.Attempts)
	r.Min = cmp.Or(r.Min, defaults.Min)
	r.Max = max(cmp.Or(r.Max, defaults.Max), r.Min)
	r.InProcess = r.InProcess || defaults.InProcess
	return r
}

// nominal returns the delay after a message's n-th consecutive failure, without jitter.
func (r Retry) nominal(n int) time.Duration {
	d := r.Min
	for ; n > 1 && d < r.Max; n-- {
		d += min(d, r.Max-d)
	}
	return min(d, r.Max)
}

// backoff is nominal with up to 25% jitter, so that messages that failed together are not retried
// together.
func (r Retry) backoff(n int) time.Duration {
	d := r.nominal(n)
	return d - time.Duration(rand.Int64N(int64(d)/4+1))
}

// Policy is what Consumer.Policy sets for one message. A zero field uses the Consumer's value.
type Policy struct {
	Retry   Retry
	Timeout time.Duration
}

// policyOf returns the complete policy for a message.
func (c *Consumer) policyOf(m *Message) Policy {
	if c.Policy == nil {
		return Policy{c.Retry, c.Timeout}
	}
	p := c.Policy(*m)
	return Policy{p.Retry.or(c.Retry), cmp.Or(p.Timeout, c.Timeout)}
}

// RetryAfter makes the next attempt start after delay, instead of the backoff. The failed attempt
// counts, unless err is Unavailable. The delay is limited to 30 days. Like Permanent, RetryAfter
// returns nil if err is nil.
func RetryAfter(err error, delay time.Duration) error {
	if err == nil {
		return nil
	}
	return &delayedError{err, min(max(delay, 0), maxDelay)}
}

type delayedError struct {
	error
	delay time.Duration
}

func (d *delayedError) Unwrap() error { return d.error }

// requestedDelay returns the delay of the outermost RetryAfter in err's chain.
func requestedDelay(err error) (delay time.Duration, requested bool) {
	if d, is := errors.AsType[*delayedError](err); is {
		return d.delay, true
	}
	return 0, false
}

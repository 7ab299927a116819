package messaging

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"time"
)

// Retry specifies how often a message is attempted, and the backoff between attempts. The zero
// value is 10 attempts, with a backoff that doubles from 1 s to 1 min, about 4 minutes in total.
//
// # Where a retry waits
//
// On Millrace, a retry waits in the server once its backoff, before jitter, is a second or more,
// and after RetryAfter. The job is then JobRetrying, blocks only the messages with the same key,
// and occupies none of Consumer.Prefetch. It keeps its backoff when the consumer stops, and
// "millrace job retry" ends the backoff. The consumer sends the delay with each failure, and does
// not use the group's BACKOFF.
//
// Other retries wait in the process. Each occupies one of Consumer.Prefetch, ignores a pause of the
// group, and runs at once if the consumer is restarted. Even with a long backoff, a retry waits in
// the process:
//
//   - after an Unavailable error or a refused connection, without RetryAfter, because the consumer
//     would otherwise keep fetching messages during the outage;
//   - for a message with a key, if the group is not ordered by that key, because later messages of
//     the key would overtake it. That is so with FAIRBY, PRIORITYBY or another ORDERBY, and in a
//     sharded topic with another KEY value or none;
//   - in a group with EXCLUSIVE and no ORDERBY, where it would hold back all messages;
//   - in a group with EXPIRE, where the message could expire between its attempts;
//   - in a group with RATE or KEYRATE, where retries would count toward the rate;
//   - without Consumer.Group, because the message would not be redelivered;
//   - for a user without XQ.JOB, because each last attempt would seem to follow a crash (see
//     Consumer);
//   - for a user without XQ.NACK, on other systems, and for a backoff above 30 days;
//   - with InProcess, or through a Source that does not implement RetrySource.
//
// With Consumer.Defaults, as in a worker of typed jobs, brief retries wait in the server too, and
// the group's EXPIRE, RATE and KEYRATE do not keep a retry in the process.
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

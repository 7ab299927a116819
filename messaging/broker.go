package messaging

import (
	"context"
	"log/slog"
	"time"
)

// Broker is a connection to a messaging system. Programs pass it to a Producer or a Consumer, and do not call its methods directly.
type Broker interface {
	// Publish makes a single attempt. It returns nil once the system has acknowledged all messages, if the system sends
	// acknowledgements. The caller has set IDs and times. Messages of one topic are stored in order, at least for each key. If Classify
	// returns Hopeless for the error, the failure is permanent and must not be retried.
	Publish(ctx context.Context, msgs ...Message) error
	// Subscribe joins the group of s, and creates the group if it does not exist.
	Subscribe(ctx context.Context, s Subscription) (Source, error)
	Close() error
}

// Subscription specifies what a Consumer receives.
type Subscription struct {
	Topics     []string
	Group      string // if empty, receive all messages published from now on, without acknowledgement
	DeadLetter string // dead-letter topic; if empty, the provider's default
	FromNow    bool   // a new group starts at the next message instead of the oldest
	Lease      time.Duration
	Attempts   int   // maximum deliveries of a message; negative for unlimited
	Prefetch   int   // maximum number of messages that the consumer holds at a time; 0 if unknown
	Rules      Rules // see RuleSource

	// These are the Consumer's fields. Only a JobSource applies them.
	History, ConsumerIdle time.Duration
	HistoryBytes          int64
	Logger                *slog.Logger // for failures that a Source does not return; may be nil

	// AttemptsOf, if not nil, returns the limit that the consumer applies to a message in place of Attempts.
	AttemptsOf func(m Message) int

	// The remaining fields apply only to a GroupSource.
	Defaults *GroupDefaults
	Types    []string
	// KeepLease keeps the group's lease, if it has one. So does a Lease of 0.
	KeepLease bool
	// Joined, if not nil, is called by Subscribe with the source, so that a wrapper cannot hide its settings.
	Joined func(GroupSource)
}

// Delivery is a message that a group member holds until it acknowledges, dead-letters (Bury) or releases it.
type Delivery struct {
	Message
	// Receipt is the broker implementation's handle for the message. Two deliveries of one message have equal receipts if the system
	// can recognize the redelivery; different messages never do. A receipt can be used as a map key.
	Receipt any
	// Skipped is set by a RuleSource for a message that does not match Rules.Filter. It is acknowledged without being processed.
	Skipped bool
	// Foreign is set by a GroupSource for a message that another member must process, and explains
	// why. The message is returned after a delay, without using an attempt.
	Foreign error
	// Batch is not empty if the system delivers several messages with this value at once. They must run
	// in order, and after one is postponed or dead-lettered, the system redelivers the later ones.
	Batch string

	// The remaining fields apply only to a JobSource.
	JobID     string // the ID for the methods of Queue
	Suspect   bool   // set by Receive: this is the last attempt, and the previous one may have crashed
	Cancelled bool   // set by Renew for a lost message: it was aborted, and must still be acknowledged
	Result    []byte // for Ack to store, unless it is nil
	ResultErr error  // if not nil, Ack records that the result was dropped
	// Postponable is set by the Receive of a RetrySource if a retry in the system would have the same
	// order and limits as one in the consumer.
	Postponable bool
}

// Source receives and acknowledges messages as one member of a consumer group. Receive runs concurrently with the other methods, which
// are called one at a time.
type Source interface {
	// Receive returns at most max messages. It waits up to a second for the first one. An empty result is not an error.
	Receive(ctx context.Context, max int) ([]*Delivery, error)
	Ack(ctx context.Context, ds ...*Delivery) error
	// Renew extends the leases of messages that the member is still processing. lost are the messages that have meanwhile been
	// delivered to other members.
	Renew(ctx context.Context, ds ...*Delivery) (lost []*Delivery, err error)
	// Bury moves a message to the dead-letter topic, and acknowledges it.
	Bury(ctx context.Context, d *Delivery, cause error) error
	// Release returns messages to the group for immediate redelivery, with the same Attempt.
	Release(ctx context.Context, ds ...*Delivery) error
	Close() error
}

// JobSource is a Source whose system keeps the status of each message. Its Ack must succeed even if
// a result cannot be stored, and its Release must not use up an attempt.
type JobSource interface {
	Source
	// Report updates the status of messages. It ignores those that the member no longer holds.
	Report(ctx context.Context, reports ...Report) error
}

// Report is a change in the status of an unfinished message.
type Report struct {
	Delivery *Delivery
	Err      error   // if not nil, an attempt has failed, which clears its progress
	Progress *string // if not nil, the progress of the current attempt; it is newer than Err
}

package systems

import (
	"errors"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/redis/go-redis/v9"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/failover"
)

// RefusesMessage reports whether an error of Publish is caused by the message itself, so that other messages would be accepted.
//
// Most permanent errors are not caused by the message: a missing permission, a sealed JetStream stream or a key of the wrong type
// affects every message until an operator fixes it. Among the errors that a server sends, only those listed here are therefore
// attributed to the message.
func RefusesMessage(err error) bool {
	if messaging.Classify(err) != messaging.Hopeless {
		return false
	}
	if e := new(kerr.Error); errors.As(err, &e) {
		return slices.Contains([]*kerr.Error{kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.InvalidTopicException}, e)
	}
	if e := new(jetstream.APIError); errors.As(err, &e) {
		return e.ErrorCode == jetStreamMessageTooLarge || e.ErrorCode == jetStreamHeaderTooLarge
	}
	if e := new(amqp.Error); errors.As(err, &e) {
		return e.Code == amqp.PreconditionFailed && strings.Contains(e.Reason, "message size")
	}
	if reply := redis.Error(nil); errors.As(err, &reply) {
		return errcode.Is(err, redisTooLarge...)
	}
	// All other permanent errors come from checks that a client makes before it sends a message.
	ofConnection := []error{
		nats.ErrAuthorization, nats.ErrPermissionViolation, nats.ErrConnectionClosed, kgo.ErrClientClosed,
		failover.ErrMisconfigured,
		errors.ErrUnsupported, // a setting or the version of the server
	}
	return !slices.ContainsFunc(ofConnection, func(target error) bool { return errors.Is(err, target) })
}

// JetStream error codes for which the client has no constants.
const (
	jetStreamMessageTooLarge jetstream.ErrorCode = 10054
	jetStreamHeaderTooLarge  jetstream.ErrorCode = 10097
)

// redisTooLarge has the errors with which Redis or Millrace rejects an oversized entry.
var redisTooLarge = []errcode.Code{errcode.BulkTooLong, errcode.TooManyArguments, errcode.EntryTooLarge, errcode.CommandTooLarge}

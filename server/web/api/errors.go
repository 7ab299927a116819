package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/protoadapt"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/server/web/loopback"
)

// The replies with which XQ.WORKFLOW FORGET rejects a workflow that is in use.
const (
	workflowUnfinished errcode.Code = "ERR workflow * has not ended*"
	workflowAwaited    errcode.Code = "ERR other jobs still wait for the steps*"
)

// codeOfReply returns the gRPC code of an error reply.
func codeOfReply(err error) codes.Code {
	switch rule := errcode.RuleOf(err); {
	case rule.MayHaveRun:
		return codes.Unknown
	case rule.Reconnect:
		return codes.Unavailable
	case rule.Retry == errcode.Later:
		return codes.ResourceExhausted
	case errcode.Is(err, errcode.ColdEntriesLost):
		return codes.DataLoss
	case errcode.Is(err, errcode.NoGroup, errcode.NoSuchKey, errcode.NoWorkflow):
		return codes.NotFound
	case errcode.Is(err, errcode.BusyGroup):
		return codes.AlreadyExists
	case errcode.Is(err, errcode.WrongType, workflowUnfinished, workflowAwaited):
		return codes.FailedPrecondition
	case errcode.Is(err, errcode.NoAuth):
		return codes.Unauthenticated
	case errcode.Is(err, errcode.Denied, errcode.NoPerm):
		return codes.PermissionDenied
	}
	return codes.InvalidArgument
}

// codeOfStatus maps the HTTP status of a rejected client to a gRPC code.
var codeOfStatus = map[int]codes.Code{
	http.StatusUnauthorized:       codes.Unauthenticated,
	http.StatusForbidden:          codes.PermissionDenied,
	http.StatusServiceUnavailable: codes.Unavailable,
}

// invalid returns an InvalidArgument error.
func invalid(text string) error { return status.Error(codes.InvalidArgument, text) }

var (
	// optionName matches what an error reply may say for a field of a request.
	optionName = regexp.MustCompile(`(the count of |the window \(ms\) of )?\b[A-Z]{2,}\b|dead-letter stream`)
	// quotedValue matches the end of an error reply from the first value that it quotes.
	quotedValue = regexp.MustCompile(`(?s) ['"].*`)
)

// withFieldNames replaces the options in an error reply with the fields of the request, as far as
// fields has them. It returns other errors unchanged.
func withFieldNames(err error, fields map[string]string) error {
	if !redisconn.IsReply(err) || code(err) != codes.InvalidArgument {
		return err
	}
	reply := redisconn.ReplyOf(err)
	quoted := quotedValue.FindString(reply)
	rename := func(option string) string { return cmp.Or(fields[option], option) }
	return redisconn.Error(optionName.ReplaceAllStringFunc(strings.TrimSuffix(reply, quoted), rename) + quoted)
}

// replyOf is like redisconn.ReplyOf, but returns the cause of an aborted transaction if that has a code.
func replyOf(err error) string {
	reply := redisconn.ReplyOf(err)
	cause := strings.TrimPrefix(reply, "EXECABORT Transaction discarded because of: ")
	if codeOfReply(redisconn.Error(cause)) != codes.InvalidArgument {
		return cause
	}
	return reply
}

// tooLarge is the error for a request that exceeds the node's size limit.
type tooLarge struct{ limit int }

func (l *tooLarge) Error() string {
	return fmt.Sprintf("request exceeds the limit of %d bytes: see proto-max-bulk-len and client-query-buffer-limit", l.limit)
}

// statusOf converts an error to a gRPC status with a Failure as its detail.
func statusOf(err error) error {
	if _, ok := status.FromError(err); ok {
		return err
	}
	f := failureOf(err)
	s, withDetail := status.New(code(err), f.Message).WithDetails(protoadapt.MessageV1Of(f))
	if withDetail != nil {
		return status.Error(code(err), f.Message)
	}
	return s.Err()
}

// code returns the gRPC code of an error.
func code(err error) codes.Code {
	var refused *loopback.Refused
	var large *tooLarge
	switch {
	case errors.As(err, &large):
		return codes.OutOfRange
	case errors.Is(err, context.Canceled):
		return codes.Canceled
	case errors.Is(err, context.DeadlineExceeded):
		return codes.DeadlineExceeded
	case errors.As(err, &refused):
		if c, ok := codeOfStatus[refused.Status]; ok {
			return c
		}
		return codes.FailedPrecondition
	case errors.Is(err, errUncertain):
		return codes.Unknown
	case errors.Is(err, errClosed), errors.Is(err, redisconn.ErrClosed):
		return codes.Unavailable
	case !redisconn.IsReply(err):
		return status.Code(err)
	}
	return codeOfReply(redisconn.Error(replyOf(err)))
}

// retryText is the advice appended to errors whose outcome is unknown.
const retryText = ": the request is safe to retry if it has a producer and an idempotency key"

// failureOf converts an error to the Failure message used in responses.
func failureOf(err error) *millracev1.Failure {
	f := &millracev1.Failure{Code: nameOf(code(err)), Message: err.Error()}
	if s, ok := status.FromError(err); ok {
		f.Message = s.Message()
	}
	reply := replyOf(err)
	if errors.Is(err, errUncertain) {
		reply = errUncertain.Error()
	}
	if reply != "" {
		var word string
		word, f.Message, _ = strings.Cut(reply, " ")
		f.Redis = &word
		if word == "UNCERTAIN" && !errors.Is(err, errSubscriptionClosed) {
			f.Message += retryText
		}
	}
	return f
}

// nameOf returns the canonical gRPC name of a code, such as NOT_FOUND.
func nameOf(c codes.Code) string {
	var b strings.Builder
	for i, r := range c.String() {
		if i > 0 && 'A' <= r && r <= 'Z' {
			b.WriteByte('_')
		}
		b.WriteRune(r)
	}
	return strings.ToUpper(b.String())
}

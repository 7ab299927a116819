package eventstore

import (
	"context"
	_ "embed" // for the script
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// script checks the version and adds the events atomically on the server. It can therefore be
// resent after a lost reply, and is harmless if the first attempt arrives late. MULTI is not used
// because it continues after a failed command, and would add only some of the events.
//
//go:embed append.lua
var script string

var scriptHash = redis.NewScript(script).Hash()

// The script's own errors.
const (
	codeUnique errcode.Code = "UNIQUE" // the topic has UNIQUEBY
	codeEmpty  errcode.Code = "EMPTY"  // the topic has no entries, and the mode is rejectEmpty
)

// The modes of the script, which determine whether it adds to a topic that has no entries.
const (
	acceptEmpty = "accept-empty"
	rejectEmpty = "reject-empty"
)

// The divisors of the topic's REFUSE and REFUSEBYTES.
const (
	wholeLimits  = 1
	halfOfLimits = 2
)

// A script that exceeds a limit of the interpreter ends at once, and its writes stay. These limits
// are therefore checked before it is sent.
const (
	// maxStrings limits the fields and values of an event: Lua passes at most 8,000 values to a call.
	maxStrings = 7990
	// maxScriptBytes limits the arguments, and leaves the script a part of its 256 MiB on Millrace.
	maxScriptBytes = 240 << 20
	// stringOverhead is an upper bound for the script's memory per argument, beyond the text.
	stringOverhead = 80
)

// scriptArgs returns the script's ARGV after the mode, for messages that follow the expected version.
func scriptArgs(expected int64, divisor int, msgs []messaging.Message) ([]any, error) {
	count := int64(len(msgs))
	args := []any{entryID(expected), entryID(expected + 1), entryID(expected + count), count, divisor}
	for i := range msgs {
		version := expected + int64(i) + 1
		fields := millrace.Fields(&msgs[i])
		if len(fields) > maxStrings {
			return nil, fmt.Errorf("event %d has %d fields, and the limit is %d: use fewer extensions",
				version, len(fields)/2, maxStrings/2)
		}
		args = append(args, entryID(version), len(fields))
		args = append(args, fields...)
	}
	if size := scriptBytes(args); size > maxScriptBytes {
		return nil, fmt.Errorf("the events need %d bytes, and the limit is %d MiB: append fewer at once",
			size, maxScriptBytes>>20)
	}
	return args, nil
}

func scriptBytes(args []any) (size int64) {
	for _, arg := range args {
		text, _ := arg.(string)
		data, _ := arg.([]byte)
		size += int64(len(text) + len(data) + stringOverhead)
	}
	return size
}

// run runs the script for an aggregate with EVALSHA, and falls back to EVAL if the server does not
// have it.
func (s *Store) run(ctx context.Context, id, mode string, args []any) ([]redis.XMessage, error) {
	first := []any{2, s.stream(id), s.TopicOf(id), mode}
	send := func(command, script string) ([]redis.XMessage, error) {
		c := redis.NewXMessageSliceCmd(ctx, slices.Concat([]any{command, script}, first, args)...)
		_ = s.Broker.Client().Process(ctx, c) // c holds the error
		return c.Result()
	}
	found, err := send("EVALSHA", scriptHash)
	if errcode.Is(err, errcode.NoScript) {
		return send("EVAL", script)
	}
	return found, err
}

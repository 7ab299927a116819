package redisconn

import (
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"
)

// Error is an error reply that go-redis did not read. Its own types for them are internal.
type Error string

func (e Error) Error() string { return string(e) }

// RedisError implements redis.Error.
func (Error) RedisError() {}

// ReplyOf returns the text of the error reply that err wraps, or "" if there is none. redis.Nil
// implements redis.Error, but is not an error reply.
func ReplyOf(err error) string {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok || reply == redis.Nil {
		return ""
	}
	return reply.Error()
}

// IsReply reports whether err wraps an error reply.
func IsReply(err error) bool { return ReplyOf(err) != "" }

// IsFailure reports whether a command's error means that it got no reply.
func IsFailure(err error) bool { return err != nil && err != redis.Nil && !IsReply(err) }

// Value gives an element of a reply the accessors of a command, such as Int64 and StringSlice. They
// return redis.Nil for a null, and the error for an error reply.
func Value(element any) *redis.Cmd {
	switch v := element.(type) {
	case nil:
		return redis.NewCmdResult(nil, redis.Nil)
	case error:
		return redis.NewCmdResult(nil, v)
	}
	return redis.NewCmdResult(element, nil)
}

// Scan stores the first elements of an array in targets, which are of the types *string, *int64,
// *[]string and *[]any. A null leaves its target unchanged.
func Scan(reply *redis.Cmd, targets ...any) error {
	elements, err := reply.Slice()
	if err != nil {
		return err
	}
	if len(elements) < len(targets) {
		return fmt.Errorf("reply has %d elements, expected %d", len(elements), len(targets))
	}
	for i, target := range targets {
		if elements[i] == nil {
			continue
		}
		value := Value(elements[i])
		switch target := target.(type) {
		case *string:
			*target, err = value.Text()
		case *int64:
			*target, err = value.Int64()
		case *[]string:
			*target, err = value.StringSlice()
		case *[]any:
			*target, err = value.Slice()
		default:
			err = errors.New("cannot scan a reply into a target of this type")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Entry splits a stream entry into its ID, and its alternating names and values, which are strings.
// The ID is empty if element is not an entry.
func Entry(element any) (id string, texts []any) {
	if parts, _ := element.([]any); len(parts) >= 2 {
		id, _ = parts[0].(string)
		texts, _ = parts[1].([]any)
	}
	return id, texts
}

// Fields is a reply of alternating names and values, for which go-redis has no type. Its methods
// return the zero value for a field that is missing or of another type.
type Fields map[string]any

// FieldsOf indexes such a reply, or a map of RESP3, by name. It returns no fields for any other reply.
func FieldsOf(reply any) Fields {
	if pairs, is := reply.(map[any]any); is {
		fields := make(Fields, len(pairs))
		for name, value := range pairs {
			fields[fmt.Sprint(name)] = value
		}
		return fields
	}
	list, _ := reply.([]any)
	fields := make(Fields, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		name, _ := list[i].(string)
		fields[name] = list[i+1]
	}
	return fields
}

// Int returns an integer field.
func (f Fields) Int(name string) int64 {
	n, _ := Value(f[name]).Int64()
	return n
}

// Text returns a string field.
func (f Fields) Text(name string) string {
	text, _ := f[name].(string)
	return text
}

// Slice returns an array field.
func (f Fields) Slice(name string) []any {
	list, _ := f[name].([]any)
	return list
}

// Strings returns a field that is an array of strings.
func (f Fields) Strings(name string) []string {
	texts, _ := Value(f[name]).StringSlice()
	return texts
}

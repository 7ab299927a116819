package xq

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// Client sends commands for one request or operation.
type Client struct {
	// Do runs a command.
	Do func(args ...any) *redis.Cmd
	// Once runs a command that must not be applied twice. It is needed only if Do retries.
	Once func(args ...any) *redis.Cmd
	// Pipeline runs reads together. Without it, Do runs each.
	Pipeline func(commands [][]any) []*redis.Cmd
}

// On returns a client for a single connection.
func On(ctx context.Context, conn *redisconn.Conn) Client {
	return Client{Do: func(args ...any) *redis.Cmd { return conn.Do(ctx, args...) }}
}

// Change runs a command that must not be applied twice.
func (c Client) Change(args ...any) *redis.Cmd {
	if c.Once == nil {
		return c.Do(args...)
	}
	return c.Once(args...)
}

// ChangeAll is like Change for several commands. Unless Do retries, it sends them together. Otherwise
// it stops at the first error, which is also the reply to the rest.
func (c Client) ChangeAll(commands [][]any) (replies []*redis.Cmd) {
	if c.Once == nil {
		return c.ReadAll(commands)
	}
	var last *redis.Cmd
	for _, args := range commands {
		if last == nil || last.Err() == nil {
			last = c.Once(args...)
		}
		replies = append(replies, last)
	}
	return replies
}

// ReadAll runs several reads, together if the client has a Pipeline.
func (c Client) ReadAll(commands [][]any) (replies []*redis.Cmd) {
	if c.Pipeline != nil {
		return c.Pipeline(commands)
	}
	for _, args := range commands {
		replies = append(replies, c.Do(args...))
	}
	return replies
}

// Report runs a MILLRACE subcommand, and decodes its JSON reply.
func (c Client) Report(into any, subcommand string, args ...any) error {
	text, err := c.Do(append([]any{"MILLRACE", subcommand}, args...)...).Text()
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("parse the reply to MILLRACE %s: %w", subcommand, err)
	}
	return nil
}

// Count returns the number of entries between two bounds, which are as in XRANGE.
func (c Client) Count(stream, from, to string) (int, error) {
	return c.Do("MILLRACE", "COUNT", stream, from, to).Int()
}

// NewestFields returns the alternating names and values of each of a stream's newest n entries.
func (c Client) NewestFields(stream string, n int) ([][][]byte, error) {
	entries, err := c.Do("XREVRANGE", stream, "+", "-", "COUNT", n).Slice()
	fields := make([][][]byte, len(entries))
	for i, e := range entries {
		fields[i] = FieldsOf(e)
	}
	return fields, err
}

// FieldsOf returns the alternating names and values of an entry in a reply.
func FieldsOf(entry any) [][]byte {
	_, texts := redisconn.Entry(entry)
	return bytesOf(texts)
}

func bytesOf(texts []any) (all [][]byte) {
	for _, text := range texts {
		word, _ := text.(string)
		all = append(all, []byte(word))
	}
	return all
}

// Range runs XQ.RANGE. next is empty at the end of the range.
func (c Client) Range(args ...any) (entries []any, next string, err error) {
	next, err = xqreply.ScanPage(c.Do(append([]any{"XQ.RANGE"}, args...)...), &entries)
	return entries, next, err
}

// Redrive runs XQ.REDRIVE for up to count dead letters. next is empty at the end of the range.
func (c Client) Redrive(dead, stream, group, from, to string, count int) (moved int64, next string, err error) {
	return xqreply.RedriveOf(c.Change("XQ.REDRIVE", dead, stream, group, from, to, "COUNT", count))
}

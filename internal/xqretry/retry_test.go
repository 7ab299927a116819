package xqretry_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/xqretry"
)

// script is a server with a reply or an error for each command. It records the commands.
type script struct {
	replies map[string]any
	sent    []string
}

func (s *script) read(args ...any) *redis.Cmd {
	command := strings.TrimSpace(fmt.Sprintln(args...))
	s.sent = append(s.sent, command)

	reply := redis.NewCmd(context.Background(), args...)
	switch value := s.replies[command].(type) {
	case nil:
		reply.SetErr(fmt.Errorf("unexpected command %s", command))
	case error:
		reply.SetErr(value)
	default:
		reply.SetVal(value)
	}
	return reply
}

func (s *script) send(commands [][]any) (replies []*redis.Cmd) {
	for _, args := range commands {
		replies = append(replies, s.read(args...))
	}
	return replies
}

func step(state, id, deadID string) any { return []any{"state", state, "id", id, "dead-id", deadID} }

func TestRetryListsAllPagesAndRevivesOldestFirst(t *testing.T) {
	const list = "XQ.WORKFLOW STEPS jobs w FAILED COUNT 1000 CURSOR "
	errFull := errors.New("FULL")
	s := script{replies: map[string]any{
		"XQ.WORKFLOW INFO jobs w": []any{"group", "g", "dead-letter-queue", nil},

		list + "0": []any{"a", []any{step("dead", "10-0", "1-0"), step("parked", "9-10", "")}},
		list + "a": []any{"b", []any{}},
		list + "b": []any{"0", []any{step("dead", "9-0", "2-0"), step("parked", "9-2", ""), step("dead", "8-0", "3-0")}},

		"XQ.RETRY jobs g 9-2 9-10":              []any{int64(1), int64(0)},
		"XQ.REDRIVE {jobs}.dead jobs g 3-0 3-0": errFull,
		"XQ.REDRIVE {jobs}.dead jobs g 2-0 2-0": []any{"0-0", int64(0)},
		"XQ.REDRIVE {jobs}.dead jobs g 1-0 1-0": []any{"0-0", int64(1)},
	}}

	failures := must.Get(xqretry.Find(s.read, "jobs", "w"))(t)
	s.sent = nil
	revived, err := failures.Retry(s.send)
	if revived != 2 || !errors.Is(err, errFull) {
		t.Errorf("Retry returns %d and %v, want 2 and %v", revived, err, errFull)
	}

	want := []string{
		"XQ.RETRY jobs g 9-2 9-10",
		"XQ.REDRIVE {jobs}.dead jobs g 3-0 3-0",
		"XQ.REDRIVE {jobs}.dead jobs g 2-0 2-0",
		"XQ.REDRIVE {jobs}.dead jobs g 1-0 1-0",
	}
	if !slices.Equal(s.sent, want) {
		t.Errorf("Retry has sent %q, want %q", s.sent, want)
	}
}

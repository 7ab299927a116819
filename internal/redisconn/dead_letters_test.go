package redisconn_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/redisconn"
)

func TestOnlyErrorsWithoutAKeyAreExplained(t *testing.T) {
	for reply, want := range map[string]string{
		"WRONGTYPE Operation against a key holding the wrong kind of value":      "is not a stream",
		"WRONGTYPE key 'd' holds a stream that is not a topic: use another name": "use another name",
	} {
		err := redisconn.ExplainDeadLetterKey(redisconn.Error(reply), "s", "d", "write")
		if !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %q, want it to end with %q", err, want)
		}
	}
}

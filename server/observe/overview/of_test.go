package overview_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestWorkerIsActiveWithinAckWait(t *testing.T) {
	for idle, inactive := range map[time.Duration]bool{70 * time.Second: false, 61 * time.Minute: true} {
		f := stats.Stream{Shown: []stats.Group{{
			Queue:     stats.Queue{Settings: []string{"ACKWAIT", "3600000"}, Blocker: stats.Blocker{ID: "2-0", Consumer: "ann"}},
			Consumers: 1, Shown: []stats.Consumer{{Name: "ann", Pending: 1, Idle: idle}},
		}}}
		g := overview.StreamOf(&f, func(string) time.Duration { return time.Minute }).Groups[0]
		cause := g.Cause(noon)
		if g.Consumers[0].Silent != inactive || strings.Contains(cause, "redelivered") != inactive {
			t.Errorf("after %s: %+v: %s", idle, g.Consumers[0], cause)
		}
		if !strings.Contains(cause, "2-0, in flight at ann") {
			t.Errorf("the blocking job is not named: %s", cause)
		}
	}
}

func TestDeadLetterTimeIsSignedInJSON(t *testing.T) {
	const want = `{"database":0,"stream":"s","length":0,"last":-9223372036854775808}`
	sent := stats.DeadLetterStream{Stream: "s", Last: 1 << 63}
	if got, err := json.Marshal(sent); string(got) != want {
		t.Errorf("encoded as %s, error %v", got, err)
	}
	var got stats.DeadLetterStream
	if err := json.Unmarshal([]byte(want), &got); got != sent {
		t.Errorf("decoded as %+v, error %v", got, err)
	}
}

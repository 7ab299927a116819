package messaging_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

func TestPolicyAndRetryAfterOverrideTheConsumersRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, messaging.Message{ID: "once"}, messaging.Message{ID: "later"})
		b.Concurrency, b.Consumer.Retry.Attempts = 1, 2
		b.Policy = func(m messaging.Message) (p messaging.Policy) {
			if m.ID == "once" {
				p.Retry.Attempts = 1
			}
			return p
		}
		began := time.Now()
		b.run(func(m messaging.Message) error {
			if m.ID == "later" && m.Attempt == 2 {
				if waited := time.Since(began); waited != 90*time.Second {
					t.Errorf("the retry came after %v", waited)
				}
				return nil
			}
			return messaging.RetryAfter(errors.New("no"), 90*time.Second)
		})
		time.Sleep(2 * time.Minute)
		b.end()
		b.saw("once 1, later 1, later 2")
	})
}

package diagnostics

import (
	"log/slog"
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

const (
	// crossSlotShownFor is how long the overview warns after the last CROSSSLOT error.
	crossSlotShownFor = 5 * time.Minute
	// crossSlotMessage is not kept among the recent log lines, whose readers may have no right to see key names.
	crossSlotMessage = "command rejected with CROSSSLOT; further ones in this database are not logged"
)

// CrossSlotErrors records the commands that fail with CROSSSLOT, whose reply names neither the keys nor a remedy.
type CrossSlotErrors struct {
	mu     sync.Mutex
	last   overview.CrossSlotError
	logged map[int]bool // by database
}

// Record keeps an error, and logs it if it is the first in its database.
func (c *CrossSlotErrors) Record(logger *slog.Logger, e overview.CrossSlotError) {
	if c.keep(e) {
		logger.Warn(crossSlotMessage, "code", "client-cross-slot", "command", e.Command, "db", e.Database, "keys", e.Keys, "remedy", e.Remedy)
	}
}

func (c *CrossSlotErrors) keep(e overview.CrossSlotError) (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logged == nil {
		c.logged = map[int]bool{}
	}
	first = !c.logged[e.Database]
	c.last, c.logged[e.Database] = e, true
	return first
}

// Recent returns the last error, or the zero value if there was none recently.
func (c *CrossSlotErrors) Recent() overview.CrossSlotError {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.last.At) > crossSlotShownFor {
		return overview.CrossSlotError{}
	}
	return c.last
}

package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/tracking"
)

// clientTracking is a client's CLIENT TRACKING state. It decides which reads are tracked.
type clientTracking struct {
	// status is protected by the session's lock. Other goroutines write only Broken, so the owner may
	// read the options without the lock.
	status tracking.Status
	// caching is set if CLIENT CACHING was the last command, or immediately preceded the transaction.
	// Only the owner uses it.
	caching bool
}

func (t *clientTracking) startLocked(o tracking.Options) { t.status.Start(o) }

func (t *clientTracking) stopLocked() { *t = clientTracking{} }

func (t *clientTracking) breakRedirectLocked() { t.status.Broken = true }

func (t *clientTracking) setCaching(on bool) { t.caching = on }

// statusLocked returns the status, including Caching.
func (t *clientTracking) statusLocked() tracking.Status {
	status := t.status
	status.Caching = t.caching
	return status
}

// endCaching ends the effect of CLIENT CACHING, which applies to the next command, or to the transaction that the next command begins.
// CLIENT subcommands do not count.
func (t *clientTracking) endCaching(cmd *commands.Command, inMulti bool) {
	if t.caching && !inMulti && !cmd.In("client") {
		t.caching = false
	}
}

// tracks reports whether the client may cache what a command reads. In broadcasting mode the table does not record the keys, but
// invalidations still must not overtake the reply.
func (t *clientTracking) tracks(cmd *commands.Command, caching bool) bool {
	return (cmd.Flags&commands.ReadOnly != 0 || cmd.Scripts) && (!t.status.OptIn || caching) && (!t.status.OptOut || !caching)
}

// bytesLocked returns the approximate memory of the prefixes.
func (t *clientTracking) bytesLocked() (n int) {
	for _, prefix := range t.status.Prefixes {
		n += len(prefix) + perPrefix
	}
	return n
}

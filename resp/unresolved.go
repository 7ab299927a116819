package resp

import (
	"math"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/replication"
)

// A router caches the definitions of topics. A request that was routed with an outdated cache returns to its session without having
// run. The session keeps the order of its requests by two rules, and a third in overtaken.go:
//
//   - It retries a request only when all earlier ones are answered.
//   - After the cache has changed, it submits nothing until all earlier requests are answered, because they may yet return.

// Resolver is a Router that runs commands on topics. Its Route may return commands.ErrTopicUnknown.
type Resolver interface {
	// Retry looks up the topics of a request that has not run, and then runs it. reply is the error with which it has returned.
	Retry(r *replication.Request, reply []byte)
}

// noCatalog differs from every Request.CatalogVersion.
const noCatalog = math.MaxUint64

// returns reports whether a reply means that the request must be retried. A script can return any error.
func (sl *slot) returns(reply []byte) bool {
	return commands.IsUnresolved(reply) && !sl.command.Scripts && sl.session.server.resolver != nil
}

// mustAwaitEarlier reports whether a newly routed request could overtake an earlier one that returns.
func (sl *slot) mustAwaitEarlier() bool {
	s := sl.session
	if sl.req.CatalogVersion == s.catalogVersion {
		return false
	}
	s.catalogVersion = sl.req.CatalogVersion
	return len(s.reads) > 0 || !s.nothingBefore()
}

// retry runs a returned request at the head of the queue.
func (sl *slot) retry(reply []byte) {
	s := sl.session
	s.catalogVersion = noCatalog
	s.server.resolver.Retry(&sl.req, reply)
	if s.hungUp || sl.dismissed {
		s.cancelWait()
	}
}

package resp

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// The read of a group with delivery rules may take several log entries, although it does not block.
// The connection's next command waits for it, and begins a sequence, so that a pipeline of such reads
// needs only one more round.

// stepwiseReads describes the requests since a connection last had none in flight.
type stepwiseReads struct {
	streams map[keyspace.StreamName]bool // of the reads that may take several steps
	// mayAddRules is set if any stream may have delivery rules by the time that the next read runs.
	mayAddRules bool
}

// maxStepwise bounds stepwiseReads.streams.
const maxStepwise = 1024

// mayTakeSteps reports whether a command is a read that may take several log entries.
func (s *Session) mayTakeSteps(sl *slot) bool {
	if !sl.command.Has(commands.Delivers) {
		return false
	}
	for _, k := range sl.keys.Of(sl.command, sl.args) {
		if s.stepwise.mayAddRules || s.server.router.Stepwise(s.info.db, sl.args[k.Index]) {
			return true
		}
	}
	return false
}

// awaitsSteps reports whether a command for a partition must wait for earlier reads. The reads and
// acknowledgments of other streams need not: no reply depends on their order.
func (s *Session) awaitsSteps(cmd *commands.Command, sl *slot) bool {
	streams := s.stepwise.streams
	switch {
	case len(streams) == 0:
		return false
	case len(streams) >= maxStepwise, cmd.Entries.Depends != commands.OnGroups, sl.req.Exec != nil:
		return true
	}
	for _, k := range sl.keys.Of(cmd, sl.args) {
		if streams[keyspace.StreamName{DB: s.info.db, Name: string(sl.args[k.Index])}] {
			return true
		}
	}
	return false
}

// followsSteps records a request that is being submitted. It returns false if the request must wait
// for all earlier ones.
func (s *Session) followsSteps(sl *slot, scripts bool) bool {
	cmd, r := sl.command, &s.stepwise
	if (r.mayAddRules || len(r.streams) > 0) && s.nothingBefore() {
		*r = stepwiseReads{}
	}
	waits := s.awaitsSteps(cmd, sl)
	if waits {
		r.streams = nil
	}
	r.mayAddRules = r.mayAddRules || scripts || cmd.Has(commands.Rearranges) && !cmd.KeepsEntries(sl.args)
	if s.wait == sl || sl.req.Exec != nil || !s.mayTakeSteps(sl) {
		return !waits
	}
	if r.streams == nil {
		r.streams = map[keyspace.StreamName]bool{}
	}
	for _, k := range sl.keys.Of(cmd, sl.args) {
		r.streams[keyspace.StreamName{DB: s.info.db, Name: string(sl.args[k.Index])}] = true
	}
	return !waits
}

package resp

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
)

// Four kinds of commands cannot block, but may have effects in later log entries. The connection's next
// commands must not run before those:
//
//   - A write whose data the partition cannot predict. Blocked clients are served after its entry, so it
//     holds back its connection if one of them waits for its keys.
//   - A script. Pipelined scripts share their syncs, so only another command waits for it, and only if
//     a client is blocked on that command's keys.
//   - A write that may add nothing, such as XADD with an explicit ID. Its entry serves one blocked client, but
//     the next only once that outcome is known. So after it and one more add, a write that could take their data waits.
//   - A read of a group with delivery rules, which may take several steps. The next command waits for
//     it, and begins a sequence, so that a pipeline of such reads needs only one more round.
//
// When such a command or a transaction is answered, the retries of the blocked clients that it serves may still be in
// flight. Their outcome is not known either, so they count as a write that may add nothing.

// feedsWaiters reports whether a command may serve or fail blocked clients after its log entry.
func (s *Session) feedsWaiters(sl *slot) bool {
	cmd := sl.command
	if !cmd.Has(commands.Rearranges) {
		return false
	}
	if s.concernsWaiters(&sl.req) {
		return true
	}
	if cmd.Entries.Transfer != commands.WholeValue {
		return false
	}
	to := cmd.Entries.Destination(s.info.db, sl.args)
	return to.DB != s.info.db && s.server.router.Awaited(to.DB, []byte(to.Name))
}

// concernsWaiters reports whether a request, other than a script, uses a key on which a client is blocked,
// and may change what that client gets.
func (s *Session) concernsWaiters(r *replication.Request) bool {
	cmd, single := r.Op.(*commands.Command)
	if !single {
		return slices.ContainsFunc(r.Exec, s.concernsWaiters)
	}
	if cmd.Scripts || cmd.KeepsEntries(r.Args, nil) {
		return false
	}
	return slices.ContainsFunc(r.Keys.(*commands.Keys).Of(cmd, r.Args), func(k commands.Key) bool {
		return s.server.router.Awaited(r.DB, r.Args[k.Index])
	})
}

// lateEffects describes the requests since a connection last had none in flight.
type lateEffects struct {
	streams  map[keyspace.StreamName]bool // of the reads that may take several steps
	scripted bool
	// unsure counts the writes that may add nothing, and the adds after them.
	unsure int
	// unpredicted is set by a request whose blocked clients may be served after its log entry.
	unpredicted bool
	// retrying is set if earlier requests may have left retries in flight.
	retrying bool
	// behindRetries is set once a write that could take their data follows those retries. Its reply proves that they have run.
	behindRetries bool
	// mayAddRules is set if any stream may have delivery rules by the time that the next read runs.
	mayAddRules bool
}

// answered returns what remains once all requests are answered.
func (r *lateEffects) answered() lateEffects {
	if r.scripted || r.unpredicted || r.unsure > 1 {
		return lateEffects{retrying: true, unsure: 1}
	}
	return lateEffects{}
}

// maxStepwise bounds lateEffects.streams.
const maxStepwise = 1024

// mayTakeSteps reports whether a command is a read that may take several log entries.
func (s *Session) mayTakeSteps(sl *slot) bool {
	if !sl.command.Has(commands.Delivers) {
		return false
	}
	for _, k := range sl.keys.Of(sl.command, sl.args) {
		if s.late.mayAddRules || s.server.router.Stepwise(s.info.db, sl.args[k.Index]) {
			return true
		}
	}
	return false
}

// awaitsSteps reports whether a command for a partition must wait for earlier reads. The reads and
// acknowledgments of other streams need not: no reply depends on their order.
func (s *Session) awaitsSteps(cmd *commands.Command, sl *slot) bool {
	streams := s.late.streams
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

// followsLateEffects records a request that is being submitted. It returns false if the request must wait
// for all earlier ones.
func (s *Session) followsLateEffects(sl *slot, scripts bool) bool {
	cmd, r := sl.command, &s.late
	if (r.mayAddRules || len(r.streams) > 0 || r.unsure > 0 || r.unpredicted) && s.nothingBefore() {
		*r = r.answered()
	}
	adds := sl.req.Exec == nil && cmd.Wakes != nil
	mayTake := sl.req.Exec != nil || cmd.Class == commands.Log && !adds
	mayOvertake := r.scripted || r.unsure > 1 && mayTake || r.behindRetries && adds
	waits := s.awaitsSteps(cmd, sl) || mayOvertake && s.concernsWaiters(&sl.req)
	if waits {
		mayAddRules := r.mayAddRules
		*r = r.answered()
		r.mayAddRules = mayAddRules
	}
	if adds && (r.unsure > 0 || !cmd.Wakes(sl.args).Certain) {
		r.unsure++
	}
	r.behindRetries = r.behindRetries || r.retrying && mayTake && s.concernsWaiters(&sl.req)
	r.unpredicted = r.unpredicted || sl.req.Unpredicted || sl.req.Exec != nil
	r.scripted = r.scripted || scripts
	r.mayAddRules = r.mayAddRules || scripts || cmd.Has(commands.Rearranges) && !cmd.KeepsEntries(sl.args, nil)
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

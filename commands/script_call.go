//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/lua"
)

// Errors of commands in scripts. The messages match Redis.
var (
	errScriptUnknown   = errors.New("ERR Unknown Redis command called from script")
	errScriptArity     = errors.New("ERR Wrong number of args calling Redis command from script")
	errScriptForbidden = errors.New("ERR This Redis command is not allowed from script")
	errScriptReadOnly  = errors.New("ERR Write commands are not allowed from read-only scripts.")
	errScriptElsewhere = errors.New("ERR Script attempted to access a non local key in a cluster node")
)

// processStart is the reference for timing commands: time.Since reads one clock, and time.Now two.
var processStart = time.Now()

// do runs a command for the script and returns its reply, which may be an error reply. A non-nil fatal error aborts the script.
func (r *scriptRun) do(args [][]byte) (reply []byte, fatal error) {
	cmd, err := r.find(args)
	if err != nil {
		return AppendError(nil, err), nil
	}
	if listener := r.call.Inner; listener != nil {
		began := time.Since(processStart)
		defer func() { listener.RanInScript(cmd, len(reply) > 0 && reply[0] == '-', time.Since(processStart)-began) }()
	}
	reply, fatal = r.perform(cmd, args)
	if r.call.Monitored && cmd.Monitored() {
		r.monitor(cmd, args)
	}
	return reply, fatal
}

// maxMonitored limits how many commands of one script run are sent to MONITOR clients.
const maxMonitored = 10_000

// monitor queues a command for MONITOR clients, which receive it after the script ends.
func (r *scriptRun) monitor(cmd *Command, args [][]byte) {
	r.monitored++
	if r.monitored <= maxMonitored {
		r.call.collect(Effect{Kind: RanInScript, Event: string(AppendMonitorLine(nil, time.UnixMilli(r.call.Now), r.db, "lua", cmd, args))})
	}
}

func (r *scriptRun) perform(cmd *Command, args [][]byte) (reply []byte, fatal error) {
	if a := cmd.toScripts; a != nil {
		reply, err := a.append(r, args, nil)
		if err != nil {
			return AppendError(nil, err), nil
		}
		return reply, nil
	}
	if cmd.FormerCheck != nil {
		if err := cmd.FormerCheck(r.call, args); err != nil {
			return r.errorReply(err), nil
		}
	}
	if cmd.Check != nil {
		if err := cmd.Check(args); err != nil {
			return r.errorReply(err), nil
		}
	}
	if r.full != nil && cmd.Shorten != nil && !r.call.BelowLevel(feature.JobRecords) {
		args = cmd.Shorten(args)
	}
	return r.apply(cmd, args)
}

// named returns the command that args name, or nil. A replicated script cannot see commands that need a higher feature level than the
// log has, because older replicas lack them.
func (r *scriptRun) named(args [][]byte) *Command {
	cmd := r.call.scripts.table.Named(args)
	if cmd == nil || cmd.Level > r.call.Level && r.call.Applying || r.call.predates(cmd) {
		return nil
	}
	return cmd
}

// find returns the command if the script may call it.
func (r *scriptRun) find(args [][]byte) (*Command, error) {
	cmd := r.named(args)
	switch {
	case cmd == nil:
		return nil, errScriptUnknown
	case !cmd.arityFits(len(args)):
		return nil, errScriptArity
	case !r.mayCall(cmd):
		return nil, errScriptForbidden
	case r.readOnly && (cmd.Class == Log || cmd.Class == Deferred): // class Deferred covers PUBLISH
		return nil, errScriptReadOnly
	case r.full != nil && !r.changes && !r.script.allowOOM && r.needsMemory(cmd, args):
		return nil, cmd.WithSpaceAdvice(r.full)
	}
	if r.isUnknownForm(cmd, args) {
		return nil, errScriptUnknown
	}
	keys := Keys{byKeyword: r.call.BelowLevel(feature.ExactScriptKeys)}
	if d := r.denied(cmd, args, &keys); d != nil {
		r.logDenial(d)
		return nil, errors.New("ERR ACL failure in script: " + strings.TrimPrefix(d.Error(), "NOPERM "))
	}
	mode := r.call.sharding.Of(r.db)
	if local := r.call.slots; local != hashslot.All && !isLocal(local, mode, cmd, keys.Of(cmd, args), args) {
		return nil, errScriptElsewhere
	}
	if r.countsSlots() {
		r.used.addKeys(mode, keys.Of(cmd, args), args)
		switch {
		case cmd.CoversDatabase:
			noteAllSlots(r.call, "a script that needs all keys for "+cmd.Title(), r.db)
		case len(cmd.Keys) == 0 && cmd.Class == Log && cmd.Spread != nil:
			noteAllSlots(r.call, "a script with "+cmd.Title(), AllDatabases)
		}
	}
	r.changes = r.changes || cmd.Flags&Write != 0
	return cmd, nil
}

// isUnknownForm reports whether the script must get an "unknown command" error for an option that needs feature level 3, as it did in
// version 0.3.0 with a level 2 log. In all other cases the command itself rejects an option that is too new, with the older version's
// error.
func (r *scriptRun) isUnknownForm(cmd *Command, args [][]byte) bool {
	if !r.call.BelowLevel(feature.Commands030) || r.call.Emulates020() {
		return false
	}
	return slices.ContainsFunc(cmd.Forms, func(f Form) bool { return f.Level == feature.Commands030 && f.Is(args) })
}

// mayCall reports whether the command is allowed in scripts at all, regardless of the user's permissions.
func (r *scriptRun) mayCall(cmd *Command) bool {
	if a := cmd.toScripts; a != nil {
		return !r.call.BelowLevel(a.level)
	}
	return cmd.Flags&NoScript == 0 && cmd.NeedsPartition()
}

// denied returns the ACL denial for the command, or nil if the user may call it.
func (r *scriptRun) denied(cmd *Command, args [][]byte, keys *Keys) *Denial {
	if r.user == nil {
		return nil
	}
	level := uint32(math.MaxUint32)
	if r.call.Applying {
		level = r.call.Level
	}
	return checkACL(r.user, r.name, cmd, args, keys, level, func(name []byte) *keyspace.Key {
		k, _ := r.database(r.db).Get(name, r.call.Now)
		return k
	})
}

// maxLoggedDenials limits how many denials of one script run are added to the ACL log, because a script may be denied a million times.
const maxLoggedDenials = 100

// logDenial adds a denial to the ACL log of the node that the client is connected to.
func (r *scriptRun) logDenial(d *Denial) {
	r.denials++
	if r.denials <= maxLoggedDenials && !r.call.DiscardReply {
		r.call.collect(Effect{Kind: DeniedInScript, Denial: d})
	}
}

// isLocal reports whether the script's partition owns everything that the command modifies, and the keys that it reads.
func isLocal(local hashslot.Range, mode keyspace.Mode, cmd *Command, keys []Key, args [][]byte) bool {
	if mode.Unsharded && cmd.CoversDatabase {
		return local.Has(keyspace.UnshardedSlot)
	}
	if len(keys) == 0 {
		return cmd.Class != Log || cmd.Spread == nil // FLUSHALL affects all partitions
	}
	return !slices.ContainsFunc(keys, func(k Key) bool { return !k.spec.routedOnly && !local.Has(mode.Slot(args[k.Index])) })
}

// database returns database i, or nil if it does not exist.
func (r *scriptRun) database(i int) *keyspace.DB {
	if r.call.State == nil {
		return r.call.view.DB(i)
	}
	return r.call.State.DB(i)
}

// apply runs a command on the state, at the script's own log position.
func (r *scriptRun) apply(cmd *Command, args [][]byte) (reply []byte, fatal error) {
	c := r.call
	if c.Applying {
		c.State.End(c.Now + retainEvery)
	}
	r.drawn++
	if c.Reads != nil && cmd.Flags&ReadOnly != 0 {
		c.Reads(Names(new(Keys).Of(cmd, args), args))
	}
	n := &r.inner
	*n = Call{} // as in Machine.reset, a literal with the fields would be built in a temporary and copied
	n.Command, n.Args, n.DBIndex, n.Proto, n.InExec = cmd, args, r.db, r.proto, true
	n.Now, n.Level, n.Limits = c.Now, c.Level, c.Limits
	n.LeaderSince, n.tenureEnded = c.LeaderSince, c.tenureEnded
	n.State, n.DB, n.slots, n.sharding = c.State, r.database(r.db), c.slots, c.sharding
	n.Applying, n.skipsExpired, n.standalone, n.rules020 = c.Applying, c.skipsExpired, c.standalone, c.rules020
	n.effects, n.interest, n.draws, n.drawn, n.scripts = c.effects, c.interest, c.draws, r.drawn, c.scripts
	n.packs.mayWait, n.packs.waits = c.packs.mayWait, c.packs.waits
	n.packs.lost, n.packs.scriptRead = c.packs.lost, c.packs.scriptRead
	n.Out, n.inScript, n.unbounded = r.reply[:0], true, true // the script's step limit bounds its reads
	if !c.Applying {
		n.seen = c.seen
	}
	err := runGuarded(n)
	r.reply = n.Out
	c.hits, c.misses = c.hits+n.hits, c.misses+n.misses
	c.redelivered, c.added, c.acknowledged = c.redelivered+n.redelivered, c.added+n.added, c.acknowledged+n.acknowledged
	c.readEffects = append(c.readEffects, n.readEffects...)
	switch {
	case errors.Is(err, ErrExpired), errors.Is(err, ErrLong):
		return nil, err
	case err == errColdReply, err == errColdDump, n.packs.replyBytes >= maxColdReply && !c.BelowLevel(feature.ColdLimits):
		return nil, lua.ErrMemory // the script must not continue as if it had the entries
	case err != nil:
		return r.errorReply(err), nil
	}
	return n.Out, r.run.Spend(n.Cost + r.packCost(n.packs.steps))
}

// errorReply returns the reply for an error. A replicated script may store the message, so at an older feature level it gets the
// shorter message of that level. Below level 3, messages name neither limits nor values.
func (r *scriptRun) errorReply(err error) []byte {
	for _, short := range []error{ErrNotInteger, errNackNumIDs, errNackMode} {
		if errors.Is(err, short) && r.call.BelowLevel(feature.DetailedErrors) {
			err = short
		}
	}
	if errors.Is(err, ErrCrossSlot) && r.call.BelowLevel(feature.RewordedErrors) {
		err = ErrCrossSlot
	}
	if e, ok := errors.AsType[*rewordedError](err); ok && r.call.BelowLevel(feature.RewordedErrors) {
		err = errors.New(e.before)
	}
	return AppendError(nil, err)
}

// rewordedError is an error whose message changed at feature level 4.
type rewordedError struct {
	error
	before string // the message for replicated scripts below that level
}

func reworded(err error, before string) error { return &rewordedError{err, before} }

func (e *rewordedError) Unwrap() error { return e.error }

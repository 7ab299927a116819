//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"fmt"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/resp/wire"
)

const (
	// maxSteps is how many interpreter steps a script may take. maxReadSteps is the limit for a read-only script while it holds the
	// partition lock. Beyond that, the script is retried without the lock, on a snapshot view.
	maxSteps     = 1_000_000_000
	maxReadSteps = 1_000_000
	// maxMemory is the memory limit of a script, in bytes.
	maxMemory = 256 << 20
)

var errNoScript = errors.New("NOSCRIPT No matching script. Please use EVAL.")

// scriptRun holds the state and the permissions of a running script.
type scriptRun struct {
	used slotRange // slots of the keys that the script has used, if slot reporting is enabled

	call      *Call // the EVAL or FCALL call
	script    *compiled
	readOnly  bool
	full      error     // rejects growth, if memory or the disk was full when the client sent the script
	changes   bool      // the script has called a write command, so OOM no longer aborts it halfway
	user      *acl.User // nil if the script is unrestricted
	name      string    // the user's name
	db        int
	proto     wire.Proto // protocol of replies within the script
	drawn     uint64
	packSteps int64         // see packCost
	denials   int           // number of ACL denials
	monitored int           // number of commands sent to MONITOR clients
	loading   *registration // nil once the library is loaded, and for a script
	run       *lua.Run
	replyErr  error // set if building the reply exceeded the script's limits
	lines     []scriptLine
	scriptBuffers
}

// scriptBuffers holds the buffers for a command that a script runs. They are reused across commands and scripts.
type scriptBuffers struct {
	inner Call
	args  [][]byte
	text  []byte // backing storage of args
	reply []byte
}

// end clears r. It keeps the buffers if they are small.
func (r *scriptRun) end() {
	args, text, reply := r.args, r.text, r.reply
	*r = scriptRun{}
	if 24*cap(args)+cap(text)+cap(reply) <= 64<<10 {
		r.args, r.text, r.reply = args, text, reply
	}
}

// quietEval reports whether an EVAL can bypass the log, because its script is read-only and already cached, or because the call fails.
func quietEval(c *Call) bool {
	if c.Command.Check(c.Args) != nil {
		return true
	}
	s, err := findScript(c)
	if err != nil {
		return true
	}
	_, cached := c.State.Script(s.hash)
	return cached && (s.noWrites || c.Command.Flags&ReadOnly != 0)
}

// findScript returns the script that a call names by hash or passes as source.
func findScript(c *Call) (*compiled, error) {
	if !strings.HasPrefix(c.Command.Name, "evalsha") {
		return compileScript(c, hashOf(c.Args[1]), string(c.Args[1]))
	}
	hash := c.scripts.lowerHash(c.Args[1])
	cache := c.State.Script
	if c.State == nil {
		cache = c.view.Script
	}
	text, ok := cache(hash)
	if !ok {
		return nil, errNoScript
	}
	return c.scripts.compile(hash, text)
}

func runScript(c *Call) error {
	if err := c.Command.Check(c.Args); err != nil {
		return err
	}
	s, err := findScript(c)
	if err != nil {
		return err
	}
	err = runCompiled(c, s)
	if c.Applying {
		// Cache the script only after it has run. Caching changes the state, and a panic in a command stops the node if the state has
		// already changed.
		c.State.UseScript(s.hash, c.Args[1]) // for EVALSHA, the script is already cached
	}
	return err
}

// runCompiled runs a script or a function, subject to the client's permissions and the script's own flags.
func runCompiled(c *Call, s *compiled) error {
	if c.script == nil {
		c.script = new(scriptRun)
	}
	r := c.script
	defer r.end()
	r.call, r.script, r.db, r.proto = c, s, c.DBIndex, wire.RESP2
	r.readOnly = s.noWrites || c.Command.Flags&ReadOnly != 0
	if err := r.parseNote(c.Note); err != nil {
		return err
	}
	if err := r.checkFlags(); err != nil {
		return err
	}
	err := r.runLua()
	r.writeLines(err)
	r.reportSlots()
	return err
}

// runLua runs the script and appends what it returns.
func (r *scriptRun) runLua() error {
	c := r.call
	limits := lua.Limits{
		Steps: maxSteps, Memory: maxMemory, Legacy: c.BelowLevel(feature.Lua030),
		StrictRawget: !c.BelowLevel(feature.StrictRawget), IpairsIndexFirst: !c.BelowLevel(feature.IpairsIndexFirst),
	}
	if c.HoldsPartition() {
		limits.Steps = maxReadSteps
	}
	if c.Applying {
		v := c.State.Version()
		limits.Seed = v.Index<<20 + uint64(v.Ordinal)
		c.scripts.logged.Add(1)
		defer c.scripts.logged.Add(-1)
	}
	if c.view != nil {
		limits.Watch = c.scripts.killable()
		defer c.scripts.viewing.Add(-1)
	}
	run := lua.NewRun(scriptLibrary(), limits)
	defer run.End()
	run.Host, r.run = r, run
	n, _ := ParseInt(c.Args[2])
	results, err := r.start(run, run.NewTexts(c.Args[3:3+n]), run.NewTexts(c.Args[3+n:]))
	if err != nil {
		return r.failed(err)
	}
	var v lua.Value
	if len(results) > 0 {
		v = results[0]
	}
	c.Out = r.appendValue(c.Out, v, 0)
	if r.replyErr != nil {
		return r.failed(r.replyErr)
	}
	return nil
}

// failed returns the reply for a script that ended with an error.
func (r *scriptRun) failed(err error) error {
	var limit *lua.LimitError
	var raised *lua.Error
	switch {
	case errors.As(err, &limit):
		if r.call.HoldsPartition() && limit.Steps {
			return ErrLong // retry on a snapshot view, with the full step limit
		}
		return errors.New("ERR " + limit.Message + " script: " + r.script.hash)
	case !errors.As(err, &raised):
		return err // ErrExpired or ErrLong from a command, which makes the partition retry the script
	}
	text := messageOf(raised.Value)
	if raised.Line > 0 {
		text += fmt.Sprintf(" script: %s, on @%s:%d.", r.script.hash, raised.Chunk, raised.Line)
	}
	return errors.New(text)
}

// ScriptNote encodes a script's restrictions for Request.Note: the user's permissions, and whether this node is out of memory (full).
// They travel with the request, because all replicas must compute the same result. The note is nil if the script is unrestricted.
func ScriptNote(u *User, full bool) []byte {
	rights := u.rights.Load()
	if rights.Unlimited() && !full {
		return nil
	}
	note := []byte{byte(Yes(full))}
	if rights.Unlimited() {
		return note
	}
	note = append(append(note, u.name...), 0)
	return append(note, rights.Rights()...)
}

// The first byte of a ScriptNote, if the script must not add data.
const (
	noteNoMemory = 1
	noteNoDisk   = 2 // from feature.ScriptDiskFull on
)

var errScriptDiskFull = errors.New("MISCONF Millrace rejects writes that add data because a disk is full: " +
	"trim streams, acknowledge pending entries, delete keys, or free disk space")

// NoteFullDisk returns a copy of a ScriptNote that forbids adding data, for a log at the given level.
func NoteFullDisk(note []byte, level uint32) []byte {
	reason := byte(noteNoDisk)
	if level < feature.ScriptDiskFull {
		reason = noteNoMemory
	}
	return append([]byte{reason}, note[min(len(note), 1):]...)
}

// parseNote applies the restrictions in a ScriptNote.
func (r *scriptRun) parseNote(note []byte) error {
	if len(note) == 0 {
		return nil
	}
	switch note[0] {
	case noteNoMemory:
		r.full = ErrOOM
	case noteNoDisk:
		r.full = errScriptDiskFull
	}
	name, rules, limited := strings.Cut(string(note[1:]), "\x00")
	if !limited {
		return nil
	}
	rights, err := r.call.scripts.rightsOf(rules)
	if err != nil {
		return errors.New("ERR the rights of the user can't be read: " + err.Error())
	}
	r.user, r.name = rights, name
	return nil
}

// rightsOf parses the ACL rules in a ScriptNote. It caches the result, because consecutive scripts usually have the same rules.
func (s *scripts) rightsOf(rules string) (*acl.User, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rights == nil || s.rules != rules {
		rights, err := acl.Parse(catalog{s.table}, rules)
		if err != nil {
			return nil, err
		}
		s.rules, s.rights = rules, rights
	}
	return s.rights, nil
}

// The overhead that MEMORY USAGE assumes in scripts, in bytes per key, per element and per pending entry.
const (
	scriptKeyBytes     = 192
	scriptElementBytes = 8
	scriptPendingBytes = 64
	// maxSamples is how many elements of a collection are sampled. The rest are assumed to have the average size.
	maxSamples = 100
)

// memoryUsage implements MEMORY USAGE for scripts. Actual memory usage may differ between replicas, so scripts get an estimate based
// on the key's name and elements.
func (r *scriptRun) memoryUsage(args [][]byte, out []byte) ([]byte, error) {
	if err := checkMemoryUsage(args); err != nil {
		return out, err
	}
	k, _ := r.database(r.db).Get(args[2], r.call.Now)
	if k == nil {
		return wire.AppendNull(out, r.proto), nil
	}
	return wire.AppendInt(out, scriptKeyBytes+int64(len(k.Name()))+r.valueBytes(k)), nil
}

func (r *scriptRun) valueBytes(k *keyspace.Key) int64 {
	var s samples
	switch k.Kind() {
	case keyspace.StringKind:
		text, _ := k.String()
		return int64(len(text))
	case keyspace.StreamKind:
		return streamBytes(streamOf(k))
	case keyspace.ListKind:
		l, _ := k.List()
		s.of = l.Len()
		for element := range l.From(0) {
			if !s.add(len(element)) {
				break
			}
		}
	case keyspace.HashKind:
		h, _ := k.Hash()
		s.of = h.Len(r.call.Now)
		for field, value := range h.All(r.call.Now) {
			if !s.add(len(field) + len(value)) {
				break
			}
		}
	case keyspace.SetKind:
		set, _ := k.Set()
		s.of = set.Len()
		for member := range set.All() {
			if !s.add(len(member)) {
				break
			}
		}
	case keyspace.SortedSetKind:
		z, _ := k.SortedSet()
		s.of = z.Len()
		for member := range z.From(0) {
			if !s.add(len(member) + 8) {
				break
			}
		}
	}
	return s.all()
}

func streamBytes(s *keyspace.StreamValue) int64 {
	n := s.Stream.EntryBytes()
	s.EachGroup(func(name string, g *groups.Group) bool {
		n += int64(len(name)) + scriptPendingBytes*int64(g.Len())
		return true
	})
	return n
}

// samples estimates the bytes of a collection from its first elements.
type samples struct{ of, seen, bytes int }

func (s *samples) add(bytes int) (more bool) {
	s.seen, s.bytes = s.seen+1, s.bytes+bytes+scriptElementBytes
	return s.seen < maxSamples
}

func (s *samples) all() int64 { return int64(s.bytes) * int64(s.of) / int64(max(s.seen, 1)) }

// ScriptSlots is notified of the hash slots that a script accesses if they go beyond those of its declared keys. It must be safe for
// concurrent use.
type ScriptSlots interface {
	CountsScripts() bool
	// NoteScript receives the lowest and the highest slot that one run of a script used. name is its SHA-1, or the function.
	NoteScript(name string, db int, low, high uint16)
	// NoteAllSlots receives a command, in a script or not, that works only while one partition has all keys
	// of a database. db may be AllDatabases.
	NoteAllSlots(what string, db int)
}

// ReportScriptSlots sets the receiver of slot reports. It must be called before anything is applied.
func (m *Machine) ReportScriptSlots(to ScriptSlots) { m.scripts.slots = to }

// slotRange is the smallest range that covers a set of slots. The zero value is empty.
type slotRange struct{ first, end uint16 }

func (s *slotRange) add(slot uint16) {
	if s.end == 0 {
		s.first = slot
	}
	s.first, s.end = min(s.first, slot), max(s.end, slot+1)
}

func (s *slotRange) addKeys(mode keyspace.Mode, keys []Key, args [][]byte) {
	for _, k := range keys {
		if !k.spec.routedOnly {
			s.add(mode.Slot(args[k.Index]))
		}
	}
}

func (r *scriptRun) countsSlots() bool {
	to := r.call.scripts.slots
	return to != nil && to.CountsScripts()
}

// reportSlots reports the slots of a script that has used a key outside the range of its declared keys.
func (r *scriptRun) reportSlots() {
	if r.used.end == 0 {
		return
	}
	var declared slotRange
	declared.addKeys(modeOf(r.call), new(Keys).Of(r.call.Command, r.call.Args), r.call.Args)
	if declared.end == 0 {
		declared.add(0) // a script without keys runs in the partition of slot 0
	}
	all := declared
	all.add(r.used.first)
	all.add(r.used.end - 1)
	if all != declared {
		r.call.scripts.slots.NoteScript(r.script.hash, r.db, all.first, all.end-1)
	}
}

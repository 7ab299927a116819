//lint:file-ignore ST1005 These error strings are sent to clients, and start with an error code.

package commands

import (
	"errors"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// internal is a command that only the server itself appends to the log. Clients cannot send it.
type internal struct {
	name  string
	level uint32 // minimum feature level that the log must have to accept the command, or 0 for any level
	// run must leave the state unchanged if it returns an error.
	run func(m *Machine, args [][]byte) error
	// unknown returns an argument that this binary does not support, or "". It is nil if all arguments are supported.
	unknown func(args [][]byte) string
}

// internals returns all internal commands.
func internals() []internal {
	return []internal{
		{name: InternalExpire, run: infallible(applyExpire)},
		{name: internalCron, run: applyCron, level: feature.Cron},
		{name: "forget", run: infallible(func(m *Machine, args [][]byte) { applyForget(m.state, args, m.time) })},
		{name: internalExport, run: applyExport, level: feature.SlotMigration},
		{name: internalImport, run: applyImport, level: feature.SlotMigration},
		{name: internalMarkDurable, run: applyMarkDurable, level: feature.SlotMigration},
		{name: internalPack, run: applyPack, level: feature.Packs},
		{name: internalUnpack, run: applyUnpack, level: feature.Packs},
		{name: internalOffload, run: applyRanges((*streams.PackBuilder).Add), level: feature.SharedPacks},
		{name: internalRepack, run: applyRanges((*streams.PackBuilder).Rewrite), level: feature.SharedPacks},
		{name: internalLost, run: applyLosses, level: feature.PackLosses},
		{name: internalDropLost, run: applyDropLost, level: feature.LostJobs},
		{name: internalScarce, run: infallible(applyScarce), level: feature.ScarceMemory},
		{name: internalSeen, run: infallible(applySeen)},
		{name: "setting", run: infallible(func(m *Machine, args [][]byte) { applySettings(m.state, args) }), unknown: unknownSetting},
		{name: "tend", run: infallible(func(m *Machine, args [][]byte) { maintainStreams(m, args, nil) }), level: feature.Queues},
		{name: internalUser, run: applyUsers, level: feature.Users},
		{name: internalOwnPassword, run: applyOwnPassword, level: feature.UserHistory},
	}
}

// infallible adapts a function that never fails to the signature of internal.run.
func infallible(run func(m *Machine, args [][]byte)) func(*Machine, [][]byte) error {
	return func(m *Machine, args [][]byte) error {
		run(m, args)
		return nil
	}
}

// internal returns the internal command with that name, or nil.
func (t *Table) internal(name []byte) *internal {
	for i := range t.internals {
		if t.internals[i].name == string(name) {
			return &t.internals[i]
		}
	}
	return nil
}

// InternalLevel returns the minimum feature level that the log must have to accept an internal command.
func (t *Table) InternalLevel(args [][]byte) uint32 { return t.internal(args[0]).level }

// ResolveInternal returns an error if this binary does not support an internal command from the log, or one of its arguments.
func (t *Table) ResolveInternal(args [][]byte) error {
	c := t.internal(args[0])
	if c == nil {
		return unknownInLog("internal command '" + Quoted(args[0]) + "'")
	}
	if c.unknown == nil {
		return nil
	}
	if name := c.unknown(args[1:]); name != "" {
		return unknownInLog(c.name + " '" + name + "'")
	}
	return nil
}

// ApplyInternal applies an internal command from the log. On error, the state is unchanged.
func (m *Machine) ApplyInternal(r Request, ordinal uint32) error {
	m.beginCommand(ordinal)
	m.effects.Emitted = nil
	m.silent, m.leftover = r.DiscardReply, Leftover{}
	err := m.table.internal(r.Args[0]).run(m, r.Args[1:])
	m.state.End(m.time + retainEvery)
	r.returnEffects(m.effects.Emitted)
	return err
}

// allowed returns the internal command args, or nil if the log's feature level does not allow it yet.
func (m *Machine) allowed(args [][]byte) [][]byte {
	if args == nil || m.table.InternalLevel(args) > m.level {
		return nil
	}
	return args
}

// numericCommand returns the arguments of an internal command that takes only numbers.
func numericCommand(name string, numbers ...uint64) [][]byte {
	args := [][]byte{[]byte(name)}
	for _, n := range numbers {
		args = append(args, strconv.AppendUint(nil, n, 10))
	}
	return args
}

// PartitionSetting is a new value for one of the replicated settings:
// stream-node-max-bytes, stream-node-max-entries, stream-idmp-duration (in seconds) or
// stream-idmp-maxsize.
type PartitionSetting struct {
	Name  string
	Value int64
}

// ChangeSettings returns the internal command that changes these settings together.
func ChangeSettings(settings ...PartitionSetting) [][]byte {
	args := [][]byte{[]byte("setting")}
	for _, s := range settings {
		args = append(args, []byte(s.Name), strconv.AppendInt(nil, s.Value, 10))
	}
	return args
}

// applySettings applies the internal command from ChangeSettings.
func applySettings(state *keyspace.State, args [][]byte) {
	s := state.Settings()
	for ; len(args) >= 2; args = args[2:] {
		v, err := strconv.Atoi(string(args[1]))
		if field := settingNamed(&s, args[0]); err == nil && field != nil {
			*field = v
		}
	}
	state.SetSettings(s)
}

// unknownSetting returns the first setting name in args that this binary does not support, or "".
func unknownSetting(args [][]byte) string {
	for ; len(args) >= 2; args = args[2:] {
		if settingNamed(new(Settings), args[0]) == nil {
			return Quoted(args[0])
		}
	}
	return ""
}

// settingNamed returns the field of the setting with that name, or nil.
func settingNamed(s *Settings, name []byte) *int {
	switch string(name) {
	case "stream-node-max-bytes":
		return &s.StreamNodeMaxBytes
	case "stream-node-max-entries":
		return &s.StreamNodeMaxEntries
	case "stream-idmp-duration":
		return &s.IDMP.Duration
	case "stream-idmp-maxsize":
		return &s.IDMP.MaxSize
	}
	return nil
}

const internalUser = "user"

// UserChange is a compare-and-swap of a user's rules: it replaces Was with Rules. An empty Was or Rules means that the user does not
// exist before or after the change.
type UserChange struct{ Name, Was, Rules string }

// Errors of the ChangeUsers command, which leave all users unchanged.
var (
	// ErrUserChanged is returned if the user's current rules differ from Was. Nodes recognize it by its text, which must not change.
	ErrUserChanged  = errors.New("ERR another client has changed the same user at this moment")
	errTooManyUsers = errors.New("ERR user limit reached (100000)")
	errUserTooLong  = errors.New("ERR user definition is too large: rules are limited to 64 KB, and the name to 4 KB")
)

// ChangeUsers returns the internal command that applies the changes atomically.
func ChangeUsers(changes ...UserChange) [][]byte {
	args := [][]byte{[]byte(internalUser)}
	for _, c := range changes {
		args = append(args, []byte(c.Name), []byte(c.Was), []byte(c.Rules))
	}
	return args
}

// changedUsers returns the names of the users that an internal command may change.
func changedUsers(args [][]byte) (names []string) {
	switch string(args[0]) {
	case internalOwnPassword:
		return []string{DefaultUser}
	case internalUser:
		for args = args[1:]; len(args) >= 3; args = args[3:] {
			names = append(names, string(args[0]))
		}
	}
	return names
}

func applyUsers(m *Machine, args [][]byte) error {
	state := m.state
	more := 0
	for rest := args; len(rest) >= 3; rest = rest[3:] {
		was := state.User(string(rest[0]))
		switch {
		case was != string(rest[1]):
			return ErrUserChanged
		case len(rest[0]) > keyspace.MaxUserName || len(rest[2]) > keyspace.MaxUserRules:
			return errUserTooLong
		case was == "" && len(rest[2]) > 0:
			more++
		case was != "" && len(rest[2]) == 0:
			more--
		}
	}
	if more > 0 && state.Users()+more > keyspace.MaxUsers {
		return errTooManyUsers
	}

	if m.level >= feature.UserHistory {
		stamp := m.nextStamp()
		for rest := args; len(rest) >= 3; rest = rest[3:] {
			m.recordLosses(UserChange{string(rest[0]), string(rest[1]), string(rest[2])}, stamp)
		}
		m.trimUserHistory()
	}
	for ; len(args) >= 3; args = args[3:] {
		state.SetUser(string(args[0]), string(args[2]))
	}
	return nil
}

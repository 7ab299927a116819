package commands

import (
	"strconv"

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
		{name: InternalExpire, run: infallible(func(m *Machine, _ [][]byte) { m.state.ExpireDue(m.time, maxExpired, m.expired) })},
		{name: "forget", run: infallible(func(m *Machine, args [][]byte) { applyForget(m.state, args, m.time) })},
		{name: internalExport, run: applyExport, level: LevelMigration},
		{name: internalImport, run: applyImport, level: LevelMigration},
		{name: internalMarkDurable, run: applyMarkDurable, level: LevelMigration},
		{name: internalPack, run: applyPack, level: LevelPacks},
		{name: internalUnpack, run: applyUnpack, level: LevelPacks},
		{name: internalOffload, run: applyRanges((*streams.PackBuilder).Add), level: LevelSharedPacks},
		{name: internalRepack, run: applyRanges((*streams.PackBuilder).Rewrite), level: LevelSharedPacks},
		{name: "seen", run: infallible(func(m *Machine, args [][]byte) { applySeen(m.state, args, m.time) })},
		{name: "setting", run: infallible(func(m *Machine, args [][]byte) { applySettings(m.state, args) }), unknown: unknownSetting},
		{name: "tend", run: infallible(applyStreamMaintenance), level: 2},
		{name: "user", run: func(m *Machine, args [][]byte) error { return applyUsers(m.state, args) }, level: 2},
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
	m.state.Begin(m.index, ordinal)
	m.effects.Emitted = nil
	m.silent = r.DiscardReply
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

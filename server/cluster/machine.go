package cluster

import (
	"fmt"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// machine adapts the meta group's state to replication.StateMachine. The partition's lock guards it.
type machine struct {
	state   *meta.State
	changed bool // the last command has changed the state
	// publish receives a copy of the state after each command that changes it, before the reply, and after a snapshot is restored.
	publish func(*meta.State)
}

var (
	_ replication.StateMachine = (*machine)(nil)
	_ replication.Versioned    = (*machine)(nil)
)

func newMachine(publish func(*meta.State)) *machine {
	return &machine{state: &meta.State{}, publish: publish}
}

func (m *machine) AtLevel(uint32) {}

func (m *machine) Resolve(r *replication.Request) error {
	if !meta.Knows(r.Args[0]) {
		return fmt.Errorf("meta group command %.40q is not supported by this version", r.Args[0])
	}
	return nil
}

func (m *machine) Apply(r *replication.Request, _ uint32, out []byte) ([]byte, *blocking.Wait) {
	r.Caused = nil
	before := m.state.Version()
	m.changed = false
	n, err := m.state.Apply(r.Args)
	m.changed = m.state.Version() != before
	if m.changed {
		m.publish(m.state.Clone()) // before the reply, so that the caller sees its change in Meta.State
	}
	if err != nil {
		return wire.AppendError(out, "ERR "+err.Error()), nil
	}
	return wire.AppendInt(out, int64(n)), nil
}

func (m *machine) Changed() bool { return m.changed }

// Read replies with the version of the state. Callers read the state itself with Meta.State; a linearizable read only ensures that it
// is up to date.
func (m *machine) Read(r *replication.Request, _ int64, _ bool, out []byte) ([]byte, *blocking.Wait, replication.ReadOutcome) {
	r.Caused = nil
	return strconv.AppendUint(append(out, ':'), m.state.Version(), 10), nil, replication.ReadDone
}

func (m *machine) View() replication.View { return metaView{m.state.Clone()} }

func (m *machine) Restore(r replication.SectionReader) error {
	s, err := meta.Restore(r)
	if err != nil {
		return err
	}
	m.state = s
	m.publish(s.Clone())
	return nil
}

func (m *machine) Clear() { m.state = &meta.State{} }

type metaView struct{ state *meta.State }

func (v metaView) Snapshot(w replication.SectionWriter) error { return v.state.Snapshot(w) }

func (v metaView) Read(_ *replication.Request, _ int64, _ func([]byte) bool) []byte {
	return strconv.AppendUint([]byte(":"), v.state.Version(), 10)
}

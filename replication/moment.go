package replication

import "context"

// Moment is the state of a partition at one moment. It can be written while the state goes on changing.
type Moment struct {
	s  *snapshot
	of PartitionID
}

// Index returns the index of the last log entry in the state.
func (m Moment) Index() uint64 { return m.s.index }

// View returns the state as the state machine has given it.
func (m Moment) View() View { return m.s.view }

// Write writes the state as a snapshot of the partition has it. It returns ErrStopped when the partition ends meanwhile,
// unless the state is that of a cut.
func (m Moment) Write(w SectionWriter) error { return m.s.write(w) }

// Moments returns the states of a node's partitions, all of the same moment: if a client has seen one of two changes before
// it made the other, the second one is not there without the first. solo is that of a node on its own, else nil.
func Moments(ctx context.Context, of []*Partition, solo *Solo) ([]Moment, error) {
	if solo == nil && len(of) > 1 {
		return of[0].Cuts.moments(ctx, of)
	}
	var err error
	all := make([]Moment, len(of))
	view := func(i int) {
		s, failed := of[i].takeView()
		if failed != nil {
			err = failed
		}
		all[i] = Moment{s, of[i].ID}
	}
	if solo != nil {
		solo.atRest(of, view)
	} else {
		view(0)
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}

// Partition returns the partition of the state.
func (m Moment) Partition() PartitionID { return m.of }

package sentinel

import (
	"cmp"
	"slices"
	"time"
)

// observation is what a node knows about the Sentinels at one time.
type observation struct {
	now     time.Time
	self    uint64
	reports reports
	// conclusive is set if a missing report indicates a failure of that node, and not of this node's network.
	conclusive bool
}

// reports holds the reports of this node and of the Sentinels that it reaches, sorted by ID.
type reports []report

func (all reports) of(node uint64) (report, bool) {
	at := slices.IndexFunc(all, func(r report) bool { return r.ID == node })
	if at < 0 {
		return report{}, false
	}
	return all[at], true
}

// in returns the reports of the nodes that are in one of the given states.
func (all reports) in(states ...Health) reports {
	return slices.DeleteFunc(slices.Clone(all), func(r report) bool { return !slices.Contains(states, r.Health) })
}

// vouchFor reports whether an available node reaches the master. Without this check, two nodes with a broken link between them would
// replace each other forever.
func (all reports) vouchFor(c choice) bool {
	return slices.ContainsFunc(all, func(r report) bool { return r.Vouches && r.Choice == c && r.Health.available() })
}

// selector selects the master (invariants 2 and 3). It does no I/O and reads no clock.
type selector struct {
	downAfter time.Duration
	choice    choice
	// degradedSince is since when the master has rejected writes while another node accepted them, or zero. Conditions that affect
	// all nodes, such as an election, do not count.
	degradedSince time.Time
}

// update adopts the latest choice, and makes a new one if that is necessary and this node's task.
func (s *selector) update(o observation) {
	for _, r := range o.reports {
		if r.Choice.supersedes(s.choice) {
			s.adopt(r.Choice)
		}
	}
	master, _ := o.reports.of(s.choice.Master.ID)
	writable := o.reports.in(Writable)
	if master.Health != Degraded || len(writable) == 0 {
		s.degradedSince = time.Time{}
	} else if s.degradedSince.IsZero() {
		s.degradedSince = o.now
	}

	candidates := o.reports.in(Writable, Degraded)
	if len(candidates) == 0 || candidates[0].ID != o.self || !s.mustReplace(o) {
		return
	}
	if len(writable) > 0 {
		candidates = writable
	}
	best := slices.MaxFunc(candidates, func(a, b report) int { return cmp.Compare(a.Leads, b.Leads) })
	s.adopt(choice{Epoch: s.choice.Epoch + 1, Master: best.Instance})
}

func (s *selector) adopt(c choice) {
	s.choice = c
	s.degradedSince = time.Time{}
}

func (s *selector) mustReplace(o observation) bool {
	master, reached := o.reports.of(s.choice.Master.ID)
	switch {
	case !reached:
		return o.conclusive && !o.reports.vouchFor(s.choice)
	case !master.Health.available(), master.Instance != s.choice.Master:
		return true
	}
	return !s.degradedSince.IsZero() && o.now.Sub(s.degradedSince) >= s.downAfter
}

// view returns what this node announces, except for the other Sentinels.
func (s *selector) view(o observation) View {
	own, _ := o.reports.of(o.self)
	switch {
	case own.Health == Starting:
		return View{NoMaster: whyStarting}
	case own.Health == Standby:
		return View{NoMaster: whyStandby}
	case own.Health == isolated:
		return View{NoMaster: whyIsolated}
	case s.choice.Epoch == 0:
		return View{NoMaster: whyUnselected}
	}
	master, _ := o.reports.of(s.choice.Master.ID)
	serves := master.Health.available() || master.Health == Stopping || o.reports.vouchFor(s.choice)
	v := View{Master: s.choice.Master, Epoch: s.choice.Epoch, Down: !serves}
	for _, r := range o.reports.in(Writable, Degraded) {
		if r.ID != v.Master.ID {
			v.Replicas = append(v.Replicas, r.Instance)
		}
	}
	return v
}

package tiered

// hasSpace reports whether the disk has free space for packs. The log has priority.
func (p *Packer) hasSpace() bool {
	free, err := p.o.Disk.Free()
	return err != nil || free >= p.reserve()
}

// reserve returns the disk space that packs must leave free for the log.
func (p *Packer) reserve() int64 { return p.o.Disk.LogReserve(p.o.Live.Config()) }

// Needs returns the free disk space that is required to write packs, or 0 if no packs are expected soon.
func (p *Packer) Needs() int64 {
	if budget, sums := p.budget.Load(), p.sums(); budget == 0 || sums.Packs == 0 && p.movable(sums) < budget/2 {
		return 0
	}
	return p.reserve()
}

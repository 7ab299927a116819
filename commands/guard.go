package commands

// runGuarded runs a command unless it must not touch one of its keys.
func runGuarded(c *Call) error {
	if err := guard(c); err != nil {
		return err
	}
	switch {
	case c.packs.lost == nil:
		return c.Command.Run(c)
	case c.packs.lost.gaps != nil:
		return c.packs.lost.gaps.run(c)
	}
	return runUnlessLost(c)
}

// guard rejects a command whose router did not know the mode of its database, or a topic among its keys. It also
// rejects writes in a fenced partition.
func guard(c *Call) error {
	if c.fenced {
		if err := checkFence(c); err != nil {
			return err
		}
	}
	if c.sharding != nil {
		if err := checkMode(c); err != nil {
			return err
		}
	}
	if c.Note == nil && !c.DB.HasTopics() {
		return nil
	}
	return checkTopicKeys(c)
}

// Misrouted returns the reply with which a whole transaction is rejected because of one of its commands, or nil. It has the same
// concurrency rules as Read.
func (m *Machine) Misrouted(r Request) []byte {
	if r.Command == nil || r.Note == nil && !m.state.HasTopics() && m.state.Sharding() == nil && !m.fenced() {
		return nil
	}
	c := m.readers.Get().(*Call)
	defer m.readers.Put(c)
	m.prepare(c, &r, m.time, nil)
	if err := guard(c); err == ErrTopicUnknown || err == ErrShardMissing || err == ErrModeChanging || err == ErrBroadcastPending {
		return AppendError(nil, err)
	}
	return nil
}

package messaging

import "time"

// GroupDefaults are the settings that a Consumer gives to a group that lacks them and has delivered
// nothing, together with a dead-letter topic. They need Millrace.
type GroupDefaults struct {
	History time.Duration // see Consumer.History
	// DeleteAcked makes the topic delete each message once it is acknowledged. It is set only if the
	// group has no settings and has skipped no messages, and if the topic has no other group, no limits
	// and no compaction.
	DeleteAcked bool
}

// GroupSource is a Source whose group has settings of its own, which an operator can change.
type GroupSource interface {
	Source
	// Settings returns the latest known settings. It does not block, and is safe for concurrent use.
	Settings() GroupSettings
}

// GroupSettings are the settings of a group to which its members must adapt.
type GroupSettings struct {
	Lease time.Duration
	Batch int  // see Rules.Batch
	Rated bool // the group has a rate limit
}

func (s *session) settings() GroupSettings {
	if s.group != nil {
		return s.group.Settings()
	}
	return GroupSettings{Lease: s.Lease, Batch: s.Rules.Batch, Rated: s.Rules.rated()}
}

// renewedLease returns the lease by which renewals are timed. They also detect cancelled messages,
// so they are frequent in a program that follows its jobs.
func (s *session) renewedLease() time.Duration {
	lease := s.settings().Lease
	if s.History > 0 || s.operated {
		return min(lease, 6*time.Second)
	}
	return lease
}

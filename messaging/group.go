package messaging

import "time"

// GroupDefaults are the settings that a Consumer applies only when it sets up a new group, together
// with a dead-letter topic. They need Millrace.
type GroupDefaults struct {
	History time.Duration // see Consumer.History
	// DeleteAcked makes the topic delete each message once it is acknowledged. It is set only if the
	// topic has no other group, no limits and no compaction.
	DeleteAcked bool
}

// GroupSource is a Source that supports Subscription.Defaults, and so follows settings of the group
// that the subscription has not named.
type GroupSource interface {
	Source
	// Settings returns the latest known settings. It does not block, and is safe for concurrent use.
	Settings() GroupSettings
}

// GroupSettings are the settings of a group to which its members must adapt.
type GroupSettings struct {
	Lease time.Duration
	Batch int // see Rules.Batch
}

func (s *session) settings() GroupSettings {
	if s.Defaults != nil {
		return s.source.(GroupSource).Settings()
	}
	return GroupSettings{Lease: s.Lease, Batch: s.Rules.Batch}
}

// batched reports whether the broker delivers several messages of a key at once.
func (s *session) batched() bool { return s.settings().Batch > 1 }

// renewedLease returns the lease by which renewals are timed. They also detect cancelled messages,
// so they are frequent in a program that follows its jobs.
func (s *session) renewedLease() time.Duration {
	lease := s.settings().Lease
	if s.History > 0 || s.Defaults != nil {
		return min(lease, 6*time.Second)
	}
	return lease
}

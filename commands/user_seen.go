package commands

import (
	"time"

	"github.com/millrace-io/millrace/internal/stats"
)

// RecordLastSeen records the client's last activity for its user. Sessions call it when they end or switch users, not for every command. A client
// that sent no command is ignored, because it may just be a port check.
func (i *ClientInfo) RecordLastSeen() {
	if i.User != nil && i.Commands > 0 {
		i.User.saw(stats.Sighting{User: i.User.name, At: time.UnixMilli(i.LastUsed), Addr: i.Addr, Name: i.Name})
	}
}

func (u *User) saw(s stats.Sighting) {
	for {
		last := u.seen.Load()
		if last != nil && !s.At.After(last.At) || u.seen.CompareAndSwap(last, &s) {
			return
		}
	}
}

// Seen returns the last activity of each user. Clients that are still connected are included only if ClientInfo.RecordLastSeen was
// called first.
func (u *Users) Seen() stats.Seen {
	u.mu.RLock()
	seen := stats.Seen{Since: u.seenSince}
	u.mu.RUnlock()
	for _, user := range u.All() {
		if last := user.seen.Load(); last != nil {
			seen.Users = append(seen.Users, *last)
		}
	}
	return seen
}

// RestoreSeen restores the last-activity records of an earlier process.
func (u *Users) RestoreSeen(seen stats.Seen) {
	u.mu.Lock()
	u.seenSince = seen.Since
	u.mu.Unlock()
	for _, s := range seen.Users {
		if user := u.Named(s.User); user != nil {
			user.saw(s)
		}
	}
}

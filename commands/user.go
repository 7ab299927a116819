//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/clients/acl"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
)

// User is an ACL user. All connections of a user share one User value, so that permission changes take effect immediately.
type User struct {
	name    string
	rules   string                   // as stored in the state; guarded by Users.mu
	rights  atomic.Pointer[acl.User] // never nil
	deleted atomic.Bool
	seen    atomic.Pointer[stats.Sighting] // last activity, or nil if there was none
}

func newUser(name string, rights *acl.User) *User {
	u := &User{name: name}
	u.rights.Store(rights)
	return u
}

// String returns the name, or "" for nil.
func (u *User) String() string {
	if u == nil {
		return ""
	}
	return u.name
}

// Deleted reports whether the user was deleted, in which case its connections must be closed.
func (u *User) Deleted() bool { return u.deleted.Load() }

// MayRead reports whether the user may read a key with any command.
func (u *User) MayRead(key string) bool { return u.rights.Load().MayRead([]byte(key)) }

// MaySubscribe reports whether the user may subscribe to a channel, or to a pattern of channels.
func (u *User) MaySubscribe(name string, isPattern bool) bool {
	return u.rights.Load().MaySubscribe([]byte(name), isPattern)
}

// Rights returns the user's permissions.
func (u *User) Rights() *acl.User { return u.rights.Load() }

// MayCall reports whether the user may call the command, ignoring keys and channels.
func (u *User) MayCall(c *Command) bool {
	why, _ := u.rights.Load().Check(&acl.Call{Command: c.number})
	return why == acl.Allowed
}

// maxStackKeys is the number of keys up to which a permission check does not allocate.
const maxStackKeys = 4

// Refuses returns the ACL denial for calling the command in database db, or nil if the call is allowed. args must match the command's
// arity.
func (u *User) Refuses(c *Command, args [][]byte, keys *Keys, node Node, db int) *Denial {
	rights := u.rights.Load()
	if rights.Unlimited() {
		return nil
	}
	return checkACL(rights, u.name, c, args, keys, math.MaxUint32, func(name []byte) *keyspace.Key { return node.View().Key(db, name) })
}

// checkACL returns the ACL denial for a user with the given rights, or nil if the call is allowed. find looks up a key in the state.
// A replicated script passes the feature level of its log: Command.Names is checked from level 3, and KeySpec.Returns and
// Command.DeadLetterSource from level 4.
func checkACL(rights *acl.User, user string, c *Command, args [][]byte, keys *Keys, level uint32, find func(name []byte) *keyspace.Key) *Denial {
	var own [maxStackKeys]acl.Key
	call := acl.Call{Command: c.number, Args: args, Public: c.Flags&NoAuth != 0, Keys: own[:0], Channels: c.channels(args)}
	if len(c.Keys) > 0 {
		for _, k := range keys.Of(c, args) {
			if !k.spec.routedOnly {
				needs := k.access(args)
				if level >= feature.ACLIndirectReads && k.spec.Returns != nil && k.spec.Returns(args) {
					needs |= acl.Read
				}
				call.Keys = append(call.Keys, acl.Key{Index: k.Index, Needs: needs})
			}
		}
	}
	if c.DeadLetterSource != nil && level >= feature.ACLIndirectReads {
		if i := c.DeadLetterSource(args, find); i > 0 {
			call.Keys = append(call.Keys, acl.Key{Index: i, Needs: acl.Read})
		}
	}
	if c.Names != nil && level >= feature.ACLIndirectKeys {
		for _, name := range c.Names(args, find) {
			call.Keys = append(call.Keys, acl.Key{Index: len(call.Args), Needs: acl.Write})
			call.Args = append(slices.Clip(call.Args), name)
		}
	}
	var patterns []int
	if c.Patterns != nil {
		patterns = c.Patterns(args)
	}
	for _, i := range patterns {
		call.Keys = append(call.Keys, acl.Key{Index: i, Needs: acl.Read, IsPattern: true})
	}
	why, index := rights.Check(&call)
	if why == acl.Allowed && c.implied != nil {
		if c.container != nil { // without the container, its key has the position of the implied command's
			args, keys = args[1:], new(Keys)
		}
		return checkACL(rights, user, c.implied, args, keys, level, find)
	}
	if why == acl.Allowed {
		return nil
	}
	d := &Denial{User: user, Command: c.FullName(), Reason: why, argument: string(call.Args[index])}
	if slices.Contains(patterns, index) {
		d.option = args[index-1]
	}
	return d
}

// channels returns the channels among the arguments.
func (c *Command) channels(args [][]byte) []acl.Channel {
	last := 1
	switch c.Channels {
	case NoChannels:
		return nil
	case AllChannels, AllPatterns:
		last = len(args) - 1
	}
	found := make([]acl.Channel, last)
	for i := range found {
		found[i] = acl.Channel{Index: i + 1, IsPattern: c.Channels == AllPatterns}
	}
	return found
}

// access returns the permissions that the command needs for the key.
func (k Key) access(args [][]byte) acl.Access {
	if k.spec.Varies != nil {
		return accessOf(k.flags(args))
	}
	return k.spec.access
}

// Writes reports whether the command may change the key.
func (k Key) Writes(args [][]byte) bool { return k.access(args)&acl.Write != 0 }

// flags returns the key's flags in a call with these arguments.
func (k Key) flags(args [][]byte) []string {
	if k.spec.Varies != nil {
		return k.spec.Varies(args)
	}
	return k.spec.Flags
}

// accessOf converts COMMAND INFO key flags to ACL permissions.
func accessOf(flags []string) (a acl.Access) {
	for _, f := range flags {
		switch f {
		case "access":
			a |= acl.Read
		case "insert", "update", "delete":
			a |= acl.Write
		}
	}
	return a
}

// Denial is the error for a command that the user has no permission to run.
type Denial struct {
	User, Command string
	Reason        acl.Reason
	argument      string // the key or channel
	option        []byte // the option that precedes a key pattern; nil if argument is not a pattern
}

// Error returns the reply. It does not reveal which keys exist.
func (d *Denial) Error() string {
	switch {
	case d.option != nil:
		return deniedOption(d.option, "due to insufficient ACL permissions.").Error()
	case d.Reason == acl.NoKey:
		return "NOPERM No permissions to access a key"
	case d.Reason == acl.NoChannel:
		return "NOPERM No permissions to access a channel"
	}
	return "NOPERM " + d.Explain()
}

// Explain returns the text of ACL DRYRUN.
func (d *Denial) Explain() string {
	switch d.Reason {
	case acl.NoKey:
		return "User " + d.User + " has no permissions to access the '" + d.argument + "' key"
	case acl.NoChannel:
		return "User " + d.User + " has no permissions to access the '" + d.argument + "' channel"
	}
	return "User " + d.User + " has no permissions to run the '" + d.Command + "' command"
}

// InExec returns the error for a queued command whose permission was revoked before EXEC.
func (d *Denial) InExec() error {
	reason := "no permission to execute the command or subcommand"
	switch d.Reason {
	case acl.NoKey:
		reason = "no permission to touch the specified keys"
	case acl.NoChannel:
		reason = "no permission to access one of the channels used as arguments"
	}
	return errors.New("NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: " + reason)
}

// logged returns the reason and the object for ACL LOG.
func (d *Denial) logged() (reason, object string) {
	switch d.Reason {
	case acl.NoKey:
		return "key", d.argument
	case acl.NoChannel:
		return "channel", d.argument
	}
	return "command", d.Command
}

// RecordLastSeen records the client's last activity for its user. Sessions call it when they end or switch users, not for every command. A client
// that sent no command is ignored, because it may just be a port check.
func (i *ClientInfo) RecordLastSeen() {
	if i.User != nil && i.Commands > 0 {
		i.User.saw(stats.Sighting{
			User: display.Text(i.User.name), At: time.UnixMilli(i.LastUsed), Addr: display.Text(i.Addr), Name: display.Text(i.Name),
		})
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
		if user := u.Named(string(s.User)); user != nil {
			user.saw(s)
		}
	}
}

package commands

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/clients/acl"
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
	return checkACL(rights, u.name, c, args, keys, math.MaxUint32, func(name []byte) *keyspace.Key { return node.View().key(db, name) })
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
				if level >= 4 && k.spec.Returns != nil && k.spec.Returns(args) {
					needs |= acl.Read
				}
				call.Keys = append(call.Keys, acl.Key{Index: k.Index, Needs: needs})
			}
		}
	}
	if c.DeadLetterSource != nil && level >= 4 {
		if i := c.DeadLetterSource(args, find); i > 0 {
			call.Keys = append(call.Keys, acl.Key{Index: i, Needs: acl.Read})
		}
	}
	if c.Names != nil && level >= 3 {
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

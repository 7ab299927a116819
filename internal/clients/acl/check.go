package acl

// Call describes a command invocation for a permission check.
type Call struct {
	Command int      // the command's number in the Catalog
	Args    [][]byte // including the command name
	// Public is true if every user may call the command, for example to authenticate. Its keys are still checked.
	Public   bool
	Keys     []Key
	Channels []Channel
}

// Key is a key argument, or a pattern of keys that the command resolves only when it runs. A pattern requires access to all keys.
type Key struct {
	Index     int
	Needs     Access
	IsPattern bool
}

// Channel is a channel or channel pattern argument.
type Channel struct {
	Index     int
	IsPattern bool
}

// Reason identifies which part of a call was denied. With several selectors, the highest Reason wins, because its selector came
// closest to allowing the call.
type Reason uint8

// The results of Check.
const (
	Allowed Reason = iota
	NoCommand
	NoKey
	NoChannel
)

// Check returns Allowed, or the reason for denying the call and the index of the denied argument.
func (u *User) Check(c *Call) (why Reason, index int) {
	for i := range u.selectors {
		reason, at := u.selectors[i].check(c)
		if reason == Allowed {
			return Allowed, 0
		}
		if reason > why || reason == why && at > index {
			why, index = reason, at
		}
	}
	return why, index
}

func (s *selector) check(c *Call) (Reason, int) {
	if !c.Public && !s.commands.allows(c.Command, c.Args) {
		return NoCommand, 0
	}
	for _, k := range c.Keys {
		if !s.allowsKey(c.Args[k.Index], k) {
			return NoKey, k.Index
		}
	}
	for _, ch := range c.Channels {
		if !s.allowsChannel(c.Args[ch.Index], ch.IsPattern) {
			return NoChannel, ch.Index
		}
	}
	return Allowed, 0
}

// MayRead reports whether the user has read access to a key, regardless of the command.
func (u *User) MayRead(key []byte) bool {
	for i := range u.selectors {
		if u.selectors[i].allowsKey(key, Key{Needs: Read}) {
			return true
		}
	}
	return false
}

// MaySubscribe reports whether the user may subscribe to a channel or channel pattern.
func (u *User) MaySubscribe(name []byte, isPattern bool) bool {
	for i := range u.selectors {
		if u.selectors[i].allowsChannel(name, isPattern) {
			return true
		}
	}
	return false
}

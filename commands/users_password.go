package commands

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// ownPassword is the default user's password on this node only: the setting requirepass. It overrides
// the passwords that the state had when a node first started with it, and no later ones.
type ownPassword struct {
	hash      string     // empty if there is none
	overrides Overridden // empty until the node has caught up with the log
}

// Overridden identifies the passwords in the state that a node-local password overrides. Nodes store
// it across restarts.
type Overridden string

// revoked matches no state, so the log cannot revive a password by returning to an earlier one.
const revoked Overridden = "revoked"

func passwordsOf(stored *acl.User) Overridden {
	if stored.AnyPassword() {
		return "nopass"
	}
	return Overridden("#" + strings.Join(slices.Sorted(slices.Values(stored.Passwords())), " #"))
}

// mayOverrideLocked reports whether a node-local password overrides those of the default user in the
// state. It always overrides nopass. Below feature.UserHistory, only the node's own record decides.
func (u *Users) mayOverrideLocked(stored *acl.User) bool {
	if stored.AnyPassword() {
		return true
	}
	unchanged := u.own.overrides == "" || u.own.overrides == passwordsOf(stored)
	return unchanged && !u.history.revokes(u.own.hash)
}

// ownLocked returns the hash of the node-local password if it is in effect, and otherwise "".
func (u *Users) ownLocked(stored *acl.User) string {
	if !u.mayOverrideLocked(stored) {
		return ""
	}
	return u.own.hash
}

// overrideLocked returns the hash of the password that this node accepts in place of the default user's
// stored ones, or "".
func (u *Users) overrideLocked(stored *acl.User) string {
	return cmp.Or(u.ownLocked(stored), u.history.password(keySubstitute))
}

// ResumeOwnPassword sets a node-local password for the default user, which overrides the passwords in the
// state. An empty password removes the override. overrides is from PinOwnPassword at an earlier start, or empty.
func (u *Users) ResumeOwnPassword(password string, overrides Overridden) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.own = ownPassword{overrides: overrides}
	if password != "" {
		u.own.hash = fmt.Sprintf("%x", sha256.Sum256([]byte(password)))
	}
	u.putLocked(DefaultUser, u.byName[DefaultUser].rules)
}

// PinOwnPassword makes the next change of the default user's passwords in the state revoke the
// node-local password. The state must be up to date. It returns the value for ResumeOwnPassword.
func (u *Users) PinOwnPassword() Overridden {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch now := passwordsOf(u.stored(u.byName[DefaultUser].rules)); {
	case u.history.revokes(u.own.hash):
		u.own.overrides = revoked
	case u.own.overrides == "":
		u.own.overrides = now
	case u.own.overrides != now:
		u.own.overrides = revoked
	}
	return u.own.overrides
}

const internalOwnPassword = "requirepass"

// PasswordReport describes a node that reports its node-local password to the cluster.
//
// The reports serve two purposes. A later change of the default user's passwords revokes the reported
// password also for new nodes. And once every member overrides the stored passwords, one of the
// reported passwords becomes their substitute: a node without its own, such as a restored one, accepts
// only that. Writing it into the user's rules instead would revoke the passwords of the other nodes.
type PasswordReport struct {
	Node    string
	Members []string // the IDs of all nodes of the cluster; empty for a standalone node
	// File has the users of the node's ACL file. If it lists the stored passwords, they lose their
	// substitute when Loaded is set, or when the node's own password has been removed.
	File   FileUsers
	Loaded bool // the node has just loaded the whole file
}

// ownPasswordChange has the arguments of the internal command that logs a PasswordReport.
type ownPasswordChange struct {
	was     string // the default user's rules, as in UserChange
	node    string
	hash    string // empty if the node has no password in effect
	reset   bool   // the stored passwords lose their substitute, unless all members still override them
	members []string
}

// ReportOwnPassword logs an internal command with the node-local password, unless the history already
// agrees with it. The log must have feature.UserHistory.
func (u *Users) ReportOwnPassword(r PasswordReport, log func(args [][]byte) error) error {
	return retryOnConflict(func() error {
		c, needed := u.ownPasswordChange(r)
		if !needed {
			return nil
		}

		args := [][]byte{[]byte(internalOwnPassword), []byte(c.was), []byte(c.node), []byte(c.hash), strconv.AppendBool(nil, c.reset)}
		for _, member := range c.members {
			args = append(args, []byte(member))
		}
		return log(args)
	})
}

func (u *Users) ownPasswordChange(r PasswordReport) (c ownPasswordChange, needed bool) {
	u.mu.RLock()
	defer u.mu.RUnlock()
	c = ownPasswordChange{was: u.byName[DefaultUser].rules, node: r.Node, members: r.Members}
	c.hash = u.ownLocked(u.stored(c.was))
	if u.history.revokes(c.hash) { // it applies only because the user has nopass
		c.hash = ""
	}

	reported := u.history.password(keyNode + r.Node)
	removed := reported != "" && c.hash == ""
	listed := slices.Equal(grantsOf(DefaultUser, r.File[DefaultUser]).passwords, grantsOf(DefaultUser, c.was).passwords)
	c.reset = listed && (r.Loaded || removed)
	return c, c.hash != reported || c.substitute(u.history) != u.history.password(keySubstitute)
}

// substitute returns the substitute of the stored passwords after the change, or "".
func (c ownPasswordChange) substitute(h userHistory) string {
	var inUse []string
	if c.hash != "" {
		inUse = append(inUse, c.hash)
	}
	others := without(c.members, []string{c.node})
	for _, member := range others {
		if hash := h.password(keyNode + member); hash != "" {
			inUse = append(inUse, hash)
		}
	}

	current := h.password(keySubstitute)
	overriddenEverywhere := len(inUse) == len(others)+1
	switch {
	case !grantsOf(DefaultUser, c.was).needsPassword():
		return ""
	case (current == "" || c.reset) && !overriddenEverywhere:
		return ""
	case len(inUse) == 0 || slices.Contains(inUse, current):
		return current
	}
	return slices.Min(inUse) // the same choice, whichever node reports
}

func applyOwnPassword(m *Machine, args [][]byte) error {
	if len(args) < 4 {
		return ErrSyntax
	}
	c := ownPasswordChange{was: string(args[0]), node: string(args[1]), hash: string(args[2]), reset: string(args[3]) == "true"}
	for _, member := range args[4:] {
		c.members = append(c.members, string(member))
	}

	h := userHistory{m.state.UserHistory()}
	if m.state.User(DefaultUser) != c.was || h.revokes(c.hash) {
		return ErrUserChanged
	}

	if c.hash != "" && h.Get(keyFirstUse+c.hash) == "" {
		m.state.SetUserHistory(keyFirstUse+c.hash, m.nextStamp())
	}
	m.state.SetUserHistory(keyNode+c.node, c.hash)
	m.state.SetUserHistory(keySubstitute, c.substitute(h))
	return nil
}

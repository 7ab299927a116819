package commands

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/internal/clients/acl"
)

// ownPassword is the default user's password on this node only: the setting requirepass. It overrides
// the passwords that the state had when the node first started with it, and no later ones.
type ownPassword struct {
	rules     []string   // the ACL rules that set the password; nil if there is none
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

// appliesTo reports whether the password overrides those of the default user in the state. It always
// overrides nopass.
func (p ownPassword) appliesTo(stored *acl.User) bool {
	return p.overrides == "" || p.overrides == passwordsOf(stored) || stored.AnyPassword()
}

// ResumeOwnPassword sets a node-local password for the default user, which overrides the passwords in the
// state. An empty password removes the override. overrides is from PinOwnPassword at an earlier start, or empty.
func (u *Users) ResumeOwnPassword(password string, overrides Overridden) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.own = ownPassword{overrides: overrides}
	if password != "" {
		u.own.rules = passwordRules(password)
	}
	u.putLocked(DefaultUser, u.byName[DefaultUser].rules)
}

// PinOwnPassword makes the next change of the default user's passwords in the state revoke the
// node-local password. The state must be up to date. It returns the value for ResumeOwnPassword.
func (u *Users) PinOwnPassword() Overridden {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch now := passwordsOf(u.stored(u.byName[DefaultUser].rules)); {
	case u.own.overrides == "":
		u.own.overrides = now
	case u.own.overrides != now:
		u.own.overrides = revoked
	}
	return u.own.overrides
}
